#include "runtime/durable/database/administration.hpp"

#include "runtime/durable/database/attacher.hpp"
#include "runtime/durable/database/loader.hpp"
#include "runtime/durable/database/marks.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/restriction.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

error concurrent_change_error() {
  return make_error(errc::precondition_failed,
                    "Another operator is changing the set. Repeat the command.");
}

/// Returns the keys of the commit markers, which are shard numbers.
kv::key_range commit_marker_range(const set_keys& keys) {
  return {keys.markers_prefix() + '0', keys.markers_prefix() + char{'9' + 1}};
}

} // namespace

error database_administrator::not_attached_error() {
  return make_error(errc::key_absent, "No database is attached to that set.");
}

error database_administrator::database_changed_error() {
  return make_error(errc::precondition_failed,
                    "The database has changed meanwhile. Repeat the command.");
}

// -- the store ------------------------------------------------------------------------------------

result<std::vector<kv::record>> database_administrator::read_records(
  const std::vector<kv::txn_step>& queries) const {
  return sharding::records_in(io_.store(sharding::grouped_read(queries)));
}

result<kv::range_reply> database_administrator::read_range(kv::range_query query) const {
  return sharding::to_range_reply(
    io_.store({kv::store_request{kv::range_request{std::move(query)}}}));
}

result<database_administrator::snapshot> database_administrator::read() const {
  auto queries = set_editor::queries(set_);
  queries.emplace_back(txns::key_value_query(mark_range(keys_)));
  queries.emplace_back(txns::keys_only_query(commit_marker_range(keys_)));
  queries.emplace_back(txns::keys_only_query(kv::single_key(horizon_key(keys_))));
  for (auto& each : sharding::restriction_queries(sharding::shard_keys{set_}))
    queries.push_back(std::move(each));
  const auto reply = io_.store(sharding::grouped_read(queries));
  auto records = sharding::records_in(reply);
  auto editor = records ? set_editor::from(set_, *records) : records.error();
  if (!editor)
    return editor.error();
  return snapshot{std::move(*editor), read_marks(keys_, *records), std::move(*records),
                  std::get<kv::txn_read_reply>(*reply).store_revision};
}

/// Writes the planned transaction, provided that the attachment still has this epoch. The
/// transaction must require that the control record is unchanged.
result<void> database_administrator::write_in_epoch(
  std::uint64_t epoch, const std::function<result<kv::txn>(const snapshot&)>& plan) const {
  return client_side::retry_conflicts(io_.clock, concurrent_change_error(), [&]() -> result<bool> {
    const auto before = read();
    if (before && before->editor.database().epoch != epoch)
      return concurrent_change_error();
    auto transaction = before ? plan(*before) : before.error();
    return transaction ? sharding::has_succeeded(io_.store({kv::change{std::move(*transaction)}}))
                       : transaction.error();
  });
}

/// Replaces the attachment `expected`, and returns the store's state after that change.
result<database_administrator::snapshot> database_administrator::change(
  const attachment& expected, const transition& apply) const {
  attachment next;
  const auto written = write_in_epoch(expected.epoch, [&](const snapshot& before) {
    const auto steps = apply(next = before.editor.database(), before);
    return steps ? result<kv::txn>{before.editor.set_database(next, *steps)} : steps.error();
  });
  auto after = written ? read() : written.error();
  if (after && after->editor.database().epoch != expected.epoch + 1
      && next.phase != attachment_phase::none)
    return concurrent_change_error();
  return after;
}

/// Runs the blocks in one transaction, provided that the attachment is still that of `current`.
result<void> database_administrator::write_while_unchanged(
  const snapshot& current, const std::vector<kv::txn_block>& blocks) const {
  return write_in_epoch(current.editor.database().epoch, [&](const snapshot& before) {
    return txns::grouped_txn({{before.editor.is_control_unchanged()}, {}, {}}, blocks);
  });
}

/// Reads the resident states page by page. `page` has the options of each query.
result<void> database_administrator::visit_states(kv::range_query page,
                                                  const client_side::page_visitor& visit) const {
  page.keys = range_of(keys_, folder::state, {});
  return client_side::for_each_page(
    [this](const kv::range_request& request) { return read_range(request.query); }, std::move(page),
    visit);
}

/// Returns a revision up to which a restored store and the database have the same history. It is at
/// least the revision of each evicted state. Hosts neither export nor evict after a restore.
revision database_administrator::common_revision(const snapshot& current) const {
  auto out = read_horizon(keys_, current.records);
  bool has_old_hosts = !out;
  for (const auto& [id, mark] : current.marks) {
    out = std::max(out, mark.modified);
    has_old_hosts |= !mark.has_witness;
  }
  // Release 0.5.0 doesn't raise the horizon. No host has committed to a set of another cluster.
  if (has_old_hosts && current.editor.database().cluster != io_.cluster)
    for (const auto& record : current.records)
      if (kv::in_range(commit_marker_range(keys_), record.key))
        out = std::max(out, record.mod_revision);
  return out;
}

// -- the database ---------------------------------------------------------------------------------

result<database_administrator::comparison> database_administrator::compare() const {
  auto found = io_.database(binding_query{});
  auto current = found ? read() : found.error();
  if (!current)
    return current.error();
  const auto fit = fit_of(*found, io_.cluster, current->editor,
                          read_horizon(keys_, current->records));
  return comparison{std::move(*found), std::move(*current), fit};
}

result<database_administrator::snapshot> database_administrator::read_if_matching() const {
  auto compared = compare();
  if (!compared)
    return compared.error();
  if (!compared->store.editor.database().uses_database())
    return not_attached_error();
  if (compared->fit != database_fit::matching)
    return fit_error(compared->fit, set_);
  return std::move(compared->store);
}

result<void> database_administrator::check_idle(const set_binding& binding) {
  if (binding.idle_ms >= quiet_ms)
    return {};
  return make_error(errc::precondition_failed,
                    "The cluster " + to_string(binding.owner.cluster)
                      + " has used this database within the last 12 seconds. If that cluster has "
                        "stopped, repeat the command. A copy for tests needs its own database.");
}

/// A copy for tests looks like the original's replacement, so it may take over only a database
/// whose owner has declared it a copy.
result<void> database_administrator::check_own_database(const database_reply& found) const {
  if (found.is_copy)
    return {};
  const auto marker = read_records(
    {txns::keys_only_query(kv::single_key(std::string{kv::copy_marker_key}))});
  // The roles of earlier releases may lack access to the marker.
  if (!marker && marker.error().code != errc::permission_denied)
    return marker.error();
  if (!marker || marker->empty())
    return {};
  return make_error(
    errc::precondition_failed,
    "This cluster is a copy for tests, and the database may be the original's. Restore a dump into a new database, and declare that new database a copy: COMMENT ON DATABASE name IS 'quorate copy'.");
}

result<void> database_administrator::create_reminder_index() const {
  const auto reply = io_.database(index_request{});
  if (!reply)
    return reply.error();
  return reply->has_reminder_index ? result<void>{} : missing_index_error();
}

result<void> database_administrator::evict_reminders() const {
  const auto current = read_if_matching();
  if (!current)
    return current.error();
  const auto& attached = current->editor.database();
  auto done = create_reminder_index();
  if (!done || attached.has_reminders)
    return done;
  const auto changed = change(attached, [this](attachment& next, const snapshot& before) {
    next.has_reminders = true;
    return attachment_steps(set_, before.records, true);
  });
  return changed ? result<void>{} : changed.error();
}

result<void> database_administrator::bind(const bind_request& request) const {
  const auto reply = io_.database(request);
  if (!reply)
    return reply.error();
  const auto bound = reply->binding.value_or(set_binding{});
  if (bound.owner != request.binding.owner || bound.id != request.binding.id
      || (request.audited_witnesses && reply->foreign_witnesses != 0))
    return database_changed_error();
  return {};
}

result<database_reply> database_administrator::read_page(const std::string& cursor) const {
  const auto current = read_if_matching();
  if (!current)
    return current.error();
  auto page = io_.database(
    load_request{timeline_of(current->editor.database()), current->marks, {}, cursor});
  if (const auto missing = page ? missing_marks(current->marks, page->marks) : export_marks{};
      !missing.empty())
    return database_behind_error(partitions_of(missing).size());
  return page;
}

result<row_value> database_administrator::read_entity(const std::string& key) const {
  const auto own = reminder_queries(keys_, key);
  std::vector<kv::txn_step> queries{own.begin(), own.end()};
  queries.emplace_back(txns::key_value_query(mark_range(keys_, partition_of(key))));
  const auto records = read_records(queries);
  if (!records)
    return records.error();
  const auto stored = reminders_among(*records, keys_, key);
  auto record = read_entity_record(stored.list.value.view()).value_or(entity_record{});
  // A host may write and export a newer state meanwhile, which is as good.
  const state_load load{{}, {}, key, read_marks(keys_, *records), revision{sharding::never}};
  if (stored.state.mod_revision || load.marks.empty())
    return row_value{state_in(stored.state.value), std::move(record)};
  const auto current = read_if_matching();
  const auto reply = current ? io_.database(
                       load_request{timeline_of(current->editor.database()), load.marks, {key}})
                             : current.error();
  const auto row = reply ? loaded_state(load, *reply) : reply.error();
  if (!row)
    return row.error();
  add_evicted_reminders(*row, record);
  return row_value{row->state, std::move(record)};
}

} // namespace quorate::durable
