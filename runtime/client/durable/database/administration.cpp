#include "runtime/client/durable/database/administration.hpp"

#include "runtime/client/durable/database/attacher.hpp"
#include "runtime/client/durable/database/loader.hpp"
#include "runtime/client/durable/database/marks.hpp"
#include "runtime/client/durable/database/transactions.hpp"
#include "runtime/client/sharding/restriction.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

constexpr int control_attempts_max = 20;
/// A detachment leaves the rest of the store's memory to running services.
constexpr std::uint32_t detach_memory_percent_max = 90;
constexpr std::size_t detach_bytes_target = std::size_t{1} << 20;

error concurrent_change_error() {
  return make_error(errc::precondition_failed,
                    "Another operator is changing the set. Repeat the command.");
}

error not_attached_error() {
  return make_error(errc::key_absent, "No database is attached to that set.");
}

/// Returns the keys of the commit markers, which are shard numbers.
kv::key_range commit_marker_range(const set_keys& keys) {
  return {keys.markers_prefix() + '0', keys.markers_prefix() + char{'9' + 1}};
}

/// Returns the revision of the last commit or eviction. No host has joined since a restore, so this
/// revision is at most that of the backup, and at least that of each evicted state.
revision last_host_write(const set_keys& keys, const std::vector<kv::record>& records) {
  revision out{};
  for (const auto& range : {commit_marker_range(keys), mark_range(keys)})
    for (const auto& record : records)
      if (kv::in_range(range, record.key))
        out = std::max(out, record.mod_revision);
  return out;
}

result<void> check_rollback(const set_binding& binding, const attachment& restored, revision target,
                            const reconcile_options& allowed) {
  const auto refuse = [](const std::string& message) {
    return make_error(errc::precondition_failed, message);
  };
  if (binding.cluster != restored.cluster
      && (binding.former_cluster != restored.cluster || binding.former_revision < target))
    return refuse("The database was rolled back for another restore, and lacks the rows of this "
                  "backup. Restore a copy of the database from before that rollback.");
  if (binding.idle_ms < database_administrator::quiet_ms)
    return refuse("The cluster " + to_string(binding.cluster)
                  + " has used this database within the last 12 seconds. If that cluster has "
                    "stopped, repeat the command. A copy for tests needs its own database.");
  if (binding.pruned_revision > target && !allowed.accept_loss)
    return refuse("The backup is older than the database's retention of superseded rows. Restore "
                  "an older copy of the database, or accept the loss of evicted states.");
  if (!allowed.roll_back)
    return refuse("The store has been restored or recovered. The database has to be rolled back to "
                  "revision "
                  + std::to_string(target.value) + ", which deletes all newer rows.");
  return {};
}

} // namespace

// -- the store ------------------------------------------------------------------------------------

result<database_administrator::snapshot> database_administrator::read() const {
  auto queries = set_editor::queries(set_);
  queries.emplace_back(txns::key_value_query(mark_range(keys_)));
  queries.emplace_back(txns::keys_only_query(commit_marker_range(keys_)));
  auto records = records_in(io_.store(grouped_read(queries)));
  auto editor = records ? set_editor::from(set_, *records) : records.error();
  if (!editor)
    return editor.error();
  return snapshot{std::move(*editor), read_marks(keys_, *records), std::move(*records)};
}

/// Replaces the attachment `expected`, and returns the store's state after that change.
result<database_administrator::snapshot> database_administrator::change(
  const attachment& expected, const transition& apply) const {
  for (int attempt = 0; attempt < control_attempts_max; ++attempt) {
    const auto before = read();
    if (!before)
      return before.error();
    auto next = before->editor.database();
    if (next.epoch != expected.epoch)
      break;
    const auto steps = apply(next, *before);
    const auto succeeded = has_succeeded(
      io_.store({kv::change{before->editor.set_database(next, steps)}}));
    if (!succeeded)
      return succeeded.error();
    if (!*succeeded)
      continue;
    auto after = read();
    if (after && after->editor.database().epoch != expected.epoch + 1
        && next.phase != attachment_phase::none)
      break;
    return after;
  }
  return concurrent_change_error();
}

/// Runs the blocks in one transaction, provided that the attachment is still that of `current`.
result<void> database_administrator::write_while_unchanged(
  snapshot& current, const std::vector<kv::txn_block>& blocks) const {
  const auto epoch = current.editor.database().epoch;
  for (int attempt = 0; attempt < control_attempts_max; ++attempt) {
    const auto succeeded = has_succeeded(
      io_.store(grouped_txn({{current.editor.is_control_unchanged()}, {}, {}}, blocks)));
    if (succeeded.value_or(false))
      return {};
    auto newer = succeeded ? read() : succeeded.error();
    if (!newer)
      return newer.error();
    if (newer->editor.database().epoch != epoch)
      break;
    current = std::move(*newer);
  }
  return concurrent_change_error();
}

result<shared_bytes> database_administrator::read_state(const std::string& key) const {
  const auto state_key = keys_.key(folder::state, key);
  const auto records = records_in(
    io_.store(grouped_read({txns::key_value_query(kv::single_key(state_key)),
                            txns::key_value_query(mark_range(keys_, partition_of(key)))})));
  if (!records)
    return records.error();
  if (records->empty() || records->front().key == state_key)
    return records->empty() || records->front().value.view() == tombstone ? shared_bytes{}
                                                                          : records->front().value;
  // A host may write and export a newer state meanwhile, which is as good.
  const state_load load{{}, {}, key, read_marks(keys_, *records), revision{sharding::never}};
  const auto reply = io_.database(load_request{io_.cluster, load.marks, {key}});
  return reply ? loaded_state(load, *reply) : reply.error();
}

// -- reconciling ----------------------------------------------------------------------------------

result<bind_request> database_administrator::plan_binding(const snapshot& current,
                                                          const database_reply& found,
                                                          const reconcile_options& allowed) const {
  const auto& attached = current.editor.database();
  bind_request out{{}, {io_.cluster, attached.generation, attached.id}};
  if (const auto& binding = found.binding) {
    if (binding->id != attached.id
        || (binding->cluster != io_.cluster && attached.cluster == io_.cluster))
      return make_error(errc::precondition_failed,
                        "The database has this set from another cluster or attachment. Check its "
                        "URL, or restore its newest data.");
    out.expected = binding->cluster;
    out.binding.former_cluster = binding->former_cluster;
    out.binding.former_revision = binding->former_revision;
    if (binding->cluster != io_.cluster) {
      const auto target = last_host_write(keys_, current.records);
      if (const auto possible = check_rollback(*binding, attached, target, allowed); !possible)
        return possible.error();
      out.binding.former_cluster = attached.cluster;
      out.rollback = out.binding.former_revision = target;
    }
  }
  out.assumed = missing_marks(current.marks, found.marks);
  if (!out.assumed.empty() && !allowed.accept_loss)
    return make_error(errc::precondition_failed,
                      "The database lacks evicted states of "
                        + std::to_string(partitions_of(out.assumed).size())
                        + " of the set's 64 partitions. Check its URL, restore a newer copy of the "
                          "database, or accept the loss.");
  return out;
}

result<reconcile_outcome> database_administrator::reconcile(
  const reconcile_options& allowed) const {
  const auto current = read();
  if (!current)
    return current.error();
  const auto& attached = current->editor.database();
  if (!attached.uses_database())
    return not_attached_error();
  const auto found = io_.database(binding_query{current->marks});
  const auto request = found ? plan_binding(*current, *found, allowed) : found.error();
  if (!request)
    return request.error();
  const auto adopt = [this](attachment& next, const snapshot&) {
    next.cluster = io_.cluster;
    return kv::txn_block{};
  };
  // Running hosts must end their sessions before the database assumes marks of those sessions.
  // After a restore no host runs, and none may join before the rollback.
  const bool is_restored = attached.cluster != io_.cluster;
  if (const auto changed = is_restored ? current : change(attached, adopt); !changed)
    return changed.error();
  const auto bound = io_.database(*request);
  if (!bound)
    return bound.error();
  if (!bound->binding || bound->binding->cluster != io_.cluster
      || bound->binding->id != attached.id)
    return make_error(errc::precondition_failed,
                      "The database has other rows of this set, or has changed meanwhile.");
  if (const auto changed = is_restored ? change(attached, adopt) : current; !changed)
    return changed.error();
  return reconcile_outcome{request->rollback,
                           static_cast<std::uint32_t>(partitions_of(request->assumed).size())};
}

// -- detaching ------------------------------------------------------------------------------------

result<void> database_administrator::detach() const {
  const auto set_phase = [](attachment_phase phase) {
    return [phase](attachment& next, const snapshot&) {
      next.phase = phase;
      return kv::txn_block{};
    };
  };
  auto current = read();
  if (!current)
    return current.error();
  auto attached = current->editor.database();
  if (attached.phase == attachment_phase::none)
    return not_attached_error();
  if (const auto allowed = check_may_host(attached, io_.cluster); !allowed)
    return allowed.error();
  if (attached.uses_database()) {
    if (current = change(attached, set_phase(attachment_phase::detaching)); !current)
      return current.error();
    attached = current->editor.database();
    if (auto copied = copy_into_store(std::move(*current)); !copied) {
      static_cast<void>(change(attached, set_phase(attachment_phase::attached)));
      return copied;
    }
    current = change(attached, [this](attachment& next, const snapshot&) {
      next.phase = attachment_phase::cleaning;
      return kv::txn_block{{}, {kv::erase_step{mark_range(keys_)}}, {}};
    });
  }
  if (const auto cleaned = current ? delete_tombstones(*current) : current.error(); !cleaned)
    return cleaned.error();
  const auto ended = change(
    current->editor.database(), [this](attachment& next, const snapshot& before) {
      next = {attachment_phase::none, {}, next.generation + 1, 0, next.epoch};
      return sharding::lift_restriction(sharding::shard_keys{set_}, before.records);
    });
  return ended ? result<void>{} : ended.error();
}

/// No state is evicted in this phase, so the row of an absent key is current.
result<void> database_administrator::copy_into_store(snapshot current) const {
  const auto evicted_partitions = partitions_of(current.marks);
  for (std::string cursor; !evicted_partitions.empty();) {
    auto page = io_.database(load_request{io_.cluster, current.marks, {}, cursor});
    if (!page)
      return page.error();
    if (const auto missing = missing_marks(current.marks, page->marks); !missing.empty())
      return database_behind_error(partitions_of(missing).size());
    for (auto next = page->rows.begin(); next != page->rows.end();) {
      std::vector<kv::txn_block> blocks;
      for (std::size_t bytes = 0; next != page->rows.end() && blocks.size() < grouped_blocks_max
                                  && bytes < detach_bytes_target;
           ++next) {
        if (next->state.empty() || evicted_partitions.count(partition_of(next->key)) == 0)
          continue;
        const auto key = keys_.key(folder::state, next->key);
        bytes += key.size() + next->state.size();
        blocks.push_back({{txns::key_absent(key)}, {txns::put(key, next->state)}, {}});
      }
      const auto fits = check_free_memory();
      if (const auto written = fits ? write_while_unchanged(current, blocks) : fits; !written)
        return written.error();
    }
    if (cursor = std::move(page->cursor); cursor.empty())
      break;
  }
  return {};
}

result<void> database_administrator::check_free_memory() const {
  const auto reply = io_.store({kv::store_request{kv::store_status_request{}}});
  if (!reply)
    return reply.error();
  const auto* status = std::get_if<kv::store_state>(&*reply);
  if (status != nullptr && status->memory_percent >= detach_memory_percent_max)
    return make_error(errc::memory_full, "The set's states need more than 90 % of the store's "
                                         "memory limit, so the set stays attached.");
  return {};
}

/// A host without a database, and any host of release 0.4.0, would never delete a tombstone.
result<void> database_administrator::delete_tombstones(snapshot current) const {
  for (auto rest = kv::prefix_range(keys_.prefix(folder::state)); !kv::is_empty(rest);) {
    auto query = txns::key_value_query(rest);
    query.limit = grouped_blocks_max;
    const auto reply = io_.store({kv::store_request{kv::range_request{std::move(query)}}});
    const auto* page = reply ? std::get_if<kv::range_reply>(&*reply) : nullptr;
    if (page == nullptr)
      return reply ? make_error(errc::malformed) : reply.error();
    const auto& records = page->range.records;
    std::vector<kv::txn_block> blocks;
    for (const auto& record : records)
      if (record.value.view() == tombstone)
        blocks.push_back({{txns::mod_revision_equals(record.key, record.mod_revision)},
                          {txns::erase(record.key)},
                          {}});
    if (!blocks.empty())
      if (auto written = write_while_unchanged(current, blocks); !written)
        return written;
    rest.from = page->range.has_more && !records.empty() ? records.back().key + '\0' : rest.to;
  }
  return {};
}

} // namespace quorate::durable
