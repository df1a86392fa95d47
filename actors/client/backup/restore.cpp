// Restores a backup file into the data directory of a new cluster's first node.
#include "quorate/backup.hpp"
#include "actors/client/backup/backup_file.hpp"
#include "actors/client/backup/etcd_snapshot.hpp"
#include "actors/process/seed.hpp"
#include "runtime/backup/pauses.hpp"
#include "runtime/backup/restored.hpp"
#include "runtime/driver/snapshots/blocking_io.hpp"
#include "runtime/kv/internal_keys.hpp"

#ifdef QUORATE_ROCKSDB
#include "platform/rocksdb/store.hpp"
#endif

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

namespace quorate::backup {

result<bool> is_copy(client store) {
  const auto marker = store.get(std::string{kv::copy_marker_key});
  return marker ? result<bool>{marker->has_value()} : marker.error();
}

#ifdef QUORATE_ROCKSDB

namespace {

struct loaded_backup {
  file_header header;
  machine::machine state;
};

/// Decodes the file while reading it. The file's own errors take precedence, because they explain
/// why its content can't be decoded.
result<loaded_backup> load(const std::string& file, const restore_options& options) {
  if (is_etcd_snapshot(file)) {
    auto found = read_etcd_snapshot(file, options);
    if (!found)
      return found.error();
    return loaded_backup{std::move(found->header), std::move(found->state_machine)};
  }
  machine::snapshot_loader loader;
  result<void> decoded;
  const auto decode = [&](std::string_view part) {
    if (decoded)
      decoded = loader.load_piece(part);
  };
  auto header = read_backup(file, decode, false, options.progress);
  if (!header)
    return header.error();
  if (auto known = check_feature_level(*header); !known)
    return known.error();
  auto state = decoded ? finish_loading(*header, loader) : decoded.error();
  if (!state)
    return state.error();
  return loaded_backup{std::move(*header), std::move(*state)};
}

/// Returns the state in the directory's snapshot, or an empty state if there is no readable one.
machine::machine load_stored_state(storage::paged_disk& store, const storage::recovered& disk) {
  if (disk.image == nullptr)
    return {};
  auto state = driver::load_snapshot(disk.image, &store);
  return state ? std::move(*state) : machine::machine{};
}

error directory_not_empty_error(const std::string& directory, const storage::marker& owner) {
  return make_error(errc::storage_not_empty,
                    directory + " contains the data of node " + owner.name
                      + (owner.cluster ? " of cluster " + to_string(owner.cluster) : "")
                      + ". Use an empty directory, or move that directory away.");
}

/// Returns whether a restore may overwrite the directory: it is empty, or belongs to a node of the
/// same name that never joined a cluster and never had a log. A stored log floor proves that a log
/// once existed.
bool may_overwrite_directory(const storage::recovered& disk, const std::string& node_name) {
  const auto& owner = disk.identity;
  return !owner
         || (owner->name == node_name && !owner->id && !owner->cluster && disk.image == nullptr
             && disk.entries.empty() && !disk.lowest);
}

/// Handles a directory that already has data, without changing it. Succeeds only if it contains
/// this backup, restored for the same node and cluster.
result<outcome> check_already_restored(const loaded_backup& from, const std::string& directory,
                                       const restore_options& options,
                                       const storage::recovered& disk,
                                       const machine::machine& stored) {
  const auto earlier = find_earlier_restoration(from.header, disk, stored.nodes());
  if (!earlier)
    return directory_not_empty_error(directory, *disk.identity);
  const auto& owner = disk.identity->name;
  if (owner != options.name
      || (!options.cluster_name.empty() && options.cluster_name != earlier->cluster_name))
    return make_error(
      errc::storage_not_empty,
      directory + " already contains this backup, restored for node " + owner + " of cluster "
        + earlier->cluster_name + ", and not for " + options.name
        + (options.cluster_name.empty() ? "" : " of cluster " + options.cluster_name) + ". Start "
        + owner + " there, or use an empty directory.");
  if (earlier->as_copy != options.as_copy)
    return make_error(errc::storage_not_empty,
                      directory + " already contains this backup, but restored "
                        + (earlier->as_copy ? "as a copy" : "as a replacement")
                        + ". Use an empty directory.");
  outcome out;
  out.is_copy = has_copy_marker(stored.store());
  out.what = describe_header(from.header);
  out.cluster = disk.identity->cluster;
  out.cluster_name = earlier->cluster_name;
  out.has_begun = earlier->has_writes_since_restore;
  return out;
}

first_node_options make_first_node_options(const restore_options& options, const file_header& from,
                                           const storage::recovered& disk) {
  const auto random_id = [] { return api::draw_seed() | 1; };
  first_node_options out;
  out.name = options.name;
  out.address = options.address;
  out.cluster_name = options.cluster_name;
  out.storage = disk.identity ? disk.identity->storage : storage_id{random_id(), random_id()};
  out.boot_count = disk.identity ? disk.identity->boots + 1 : 1;
  out.cluster = new_cluster_fingerprint(from, random_id(), options.as_copy);
  out.boot_nonce = random_id();
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  out.now_ms = static_cast<std::uint64_t>(
    std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
  out.no_writes_since_backup = options.nothing_followed;
  out.initial_node_count = options.initial_node_count;
  out.is_copy = options.as_copy;
  return out;
}

/// Writes and syncs the batch, which takes effect only when the final sync completes.
result<void> write_sync_and_close(storage::rocksdb_store& store, storage::write_batch batch) {
  if (auto done = store.write(std::move(batch)); !done)
    return done;
  if (auto done = store.sync(); !done)
    return done.error();
  return store.close(); // Can also fail if the disk is full.
}

} // namespace

result<outcome> restore(const std::string& file, const std::string& directory,
                        const restore_options& requested) {
  auto from = load(file, requested);
  if (!from)
    return from.error();
  storage::rocksdb_store::options options;
  options.engine.directory = directory;
  options.reserve_bytes = 0; // A restore writes once, and that write checks for free space.
  storage::rocksdb_store store{std::move(options)};
  storage::paged_contents omitted;
  const auto disk = store.load_paged(driver::tool_paging, omitted);
  if (!disk)
    return disk.error();
  if (disk->damage.code != errc::none)
    return disk->damage;
  if (!may_overwrite_directory(*disk, requested.name)) {
    from->state = {}; // Hold only one store at a time.
    return check_already_restored(*from, directory, requested, *disk,
                                  load_stored_state(store, *disk));
  }
  auto pauses = plan_pauses(from->state.store(), requested.as_copy);
  auto first = make_first_node_options(requested, from->header, *disk);
  first.initial_writes = std::move(pauses.writes);
  auto batch = make_restore_batch(from->header, from->state, first, [&](raft::snapshot& out) {
    const auto written = driver::write_snapshot_file(from->state, store, omitted.last_file_number,
                                                     out);
    return written ? written : make_error(errc::storage_failed, written.error().message);
  });
  if (!batch)
    return batch.error();
  if (auto done = write_sync_and_close(store, std::move(*batch)); !done)
    return done.error();
  outcome out;
  out.changed = true;
  out.what = describe_header(from->header);
  out.cluster = first.cluster;
  out.cluster_name = requested.cluster_name.empty() ? from->header.source_metadata.cluster_name
                                                    : requested.cluster_name;
  out.store = from->state.store().current_revision();
  out.is_copy = has_copy_marker(from->state.store());
  out.paused_queues = std::move(pauses.queues);
  out.paused_sets = std::move(pauses.sets);
  return out;
}

#else

result<outcome> restore(const std::string&, const std::string&, const restore_options&) {
  return make_error(errc::invalid_argument, "this build of quorate has no disk storage.");
}

#endif

} // namespace quorate::backup
