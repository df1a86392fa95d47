#include "runtime/backup/etcd/snapshot_import.hpp"

#include "runtime/backup/etcd/auth_import.hpp"
#include "runtime/backup/etcd/records.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/kv/validation.hpp"
#include "runtime/machine/memory.hpp"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

namespace quorate::backup::etcd {

namespace {

/// The highest revision accepted for import. Half of the int64 range remains for the restore's
/// revision jump and for later writes.
constexpr revision revision_max{std::uint64_t{1} << 62};

error error_at_revision(errc code, revision at, const std::string& problem) {
  return make_error(code, "Revision " + std::to_string(at.value) + ": " + problem);
}

struct snapshot_metadata {
  /// The compaction revision. An unfinished compaction counts, because etcd would finish it on
  /// startup.
  revision compacted_revision{};
  std::uint64_t saved_at_ms = 0;
  std::string source;
  std::string consistent_index;
};

result<snapshot_metadata> read_metadata(bolt::reader& from) {
  snapshot_metadata out;
  auto read = from.for_each(names::meta, [&out](auto name, auto value) -> result<void> {
    if (name == names::saved_at_ms_key)
      out.saved_at_ms = decode_big_endian(value).value_or(0);
    if (name == names::source_key)
      out.source = value;
    if (name == names::consistent_index)
      out.consistent_index = value;
    if (name == names::storage_version && !value.empty() && value.substr(0, 2) != "3.")
      return make_error(errc::storage_format_newer,
                        "The snapshot is from an etcd version newer than 3.");
    if (name != names::finished_compaction && name != names::scheduled_compaction)
      return {};
    const auto to = read_revision_key(value);
    if (!to || to->main_revision > revision_max)
      return make_error(errc::malformed, "The revision of its compaction is damaged.");
    out.compacted_revision = std::max(out.compacted_revision, to->main_revision);
    return {};
  });
  return read ? result<snapshot_metadata>{out} : read.error();
}

/// Replays key changes into a store, oldest first.
class key_change_replayer {
public:
  key_change_replayer(revision compacted, const import_options& options)
    : compacted_revision_(compacted),
      options_(options),
      history_bytes_max_(
        machine::cap_history_bytes(options.memory_limit_bytes, limits::history_bytes_default)) {
    // nop
  }

  result<void> apply_record(std::string_view name, std::string_view record) {
    const auto record_key = read_revision_key(name);
    if (!record_key || !record_key->main_revision || record_key->main_revision > revision_max)
      return error_at_revision(errc::malformed, store_.current_revision(),
                               "The next revision is damaged.");
    const auto rev = record_key->main_revision;
    // `etcdutl snapshot restore --bump-revision` leaves such empty records.
    if (record.empty() && rev <= compacted_revision_)
      return {};
    const auto parsed = read_key_value(record);
    if (!parsed || parsed->key.empty()
        || (!record_key->is_tombstone && !is_valid_put_record(rev, *parsed)))
      return error_at_revision(errc::malformed, rev, "A key is damaged.");
    kv::key_version content;
    if (!record_key->is_tombstone)
      content = {kv::stored_value::copy_of(parsed->value),
                 rev,
                 parsed->create_revision,
                 parsed->version,
                 parsed->lease,
                 0};
    auto fits = kv::check_key(parsed->key);
    if (fits)
      fits = kv::check_value(content.value.view());
    if (!fits)
      return error_at_revision(fits.error().code, rev, fits.error().message + compaction_advice);
    if (options_.with_history && rev > compacted_revision_)
      store_.enable_history_at(compacted_revision_);
    store_.replay_change(parsed->key, std::move(content), rev);
    return enforce_memory_limits();
  }

  kv::store finish() {
    store_.enable_history_at(std::max(compacted_revision_, store_.current_revision()));
    return std::move(store_);
  }

private:
  static constexpr const char*
    compaction_advice = " If etcd holds less data now, compact it and save a new snapshot.";

  static bool is_valid_put_record(revision at, const key_value& x) {
    return x.mod_revision == at && x.create_revision && x.create_revision <= at && x.version != 0;
  }

  result<void> enforce_memory_limits() {
    if (store_.has_history() && store_.history_bytes() > history_bytes_max_) {
      kv::housekeeping oldest;
      oldest.compact_to = store_.compaction_target(history_bytes_max_ / 8 * 7); // Compact in
                                                                                // batches.
      store_.execute(oldest);
      store_.free_compacted_events(std::numeric_limits<std::size_t>::max());
    }
    const auto limit = options_.memory_limit_bytes;
    if (limit == 0 || store_.allocated_bytes() <= limit)
      return {};
    return error_at_revision(errc::memory_full, store_.current_revision(),
                             "Its " + std::to_string(store_.size())
                               + " keys need more memory than the limit of " + std::to_string(limit)
                               + " bytes." + compaction_advice);
  }

  const revision compacted_revision_;
  const import_options& options_;
  const std::uint64_t history_bytes_max_;
  kv::store store_;
};

result<void> grant_lease(kv::store& store, std::string_view record) {
  const auto parsed = read_lease(record);
  if (!parsed || !parsed->id)
    return make_error(errc::malformed, "A lease is damaged.");
  kv::lease_grant grant;
  grant.lease = parsed->id;
  grant.ttl_ms = std::min(parsed->ttl_s, limits::lease_ttl_ms_max / 1'000) * 1'000;
  const auto outcome = store.execute(kv::change{grant}).outcome;
  if (outcome == errc::lease_exists)
    return make_error(errc::malformed, "The snapshot contains a lease twice.");
  return outcome == errc::none ? result<void>{} : make_error(outcome);
}

} // namespace

result<import_result> import_snapshot(bolt::reader& from, const import_options& options) {
  if (!from.has_bucket(names::keys) || !from.has_bucket(names::meta))
    return bolt::not_etcd_error();
  const auto metadata = read_metadata(from);
  if (!metadata)
    return metadata.error();
  auto users = import_auth(from);
  if (!users)
    return users.error();
  key_change_replayer keys{metadata->compacted_revision, options};
  auto read = from.for_each(
    names::keys, [&keys](auto name, auto record) { return keys.apply_record(name, record); });
  if (!read)
    return read.error();
  auto store = keys.finish();
  read = from.for_each(names::leases,
                       [&store](auto, auto record) { return grant_lease(store, record); });
  if (!read)
    return read.error();
  const auto without_lease = store.finish_replay();
  return import_result{machine::machine{std::move(store), std::move(*users)}, without_lease,
                       metadata->saved_at_ms};
}

fingerprint read_source_cluster(bolt::reader& from) {
  constexpr std::size_t number_bytes = 8;
  const auto metadata = read_metadata(from);
  if (!metadata || metadata->source.size() != 3 * number_bytes)
    return {};
  const auto part = [&](std::size_t i) {
    return std::string_view{metadata->source}.substr(i * number_bytes, number_bytes);
  };
  if (part(2) != metadata->consistent_index)
    return {};
  return {decode_big_endian(part(0)).value_or(0), decode_big_endian(part(1)).value_or(0)};
}

} // namespace quorate::backup::etcd
