// The part of `database_administrator` that makes a store continue from the database's states.
#include "runtime/base/random.hpp"
#include "runtime/durable/database/administration.hpp"
#include "runtime/durable/database/attacher.hpp"
#include "runtime/durable/database/marks.hpp"
#include "runtime/durable/group_commit.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <array>

namespace quorate::durable {

namespace {

/// An entity is handled with the first of these folders in which it has a key. A folder precedes
/// those that an adoption may empty without it, so no entity is handled twice.
constexpr std::array adopted_folders{folder::state, folder::open, folder::inbox,
                                     folder::dead,  folder::rows, folder::reminders};

error unconfirmed_adoption_error(const adoption_report& planned) {
  const auto behind = "The database also lacks evicted states of "
                      + std::to_string(planned.lossy_partitions) + " of the set's 64 partitions. ";
  return make_error(
    errc::precondition_failed,
    "The adoption would take over " + std::to_string(planned.states) + " states from the database, "
      + std::to_string(planned.replaced_states) + " of which replace other states in the store. "
      + (planned.lossy_partitions != 0 ? behind : "") + planned.losses
      + " Earlier backups no longer fit the database afterwards. To continue, dump the database, and accept the loss.");
}

} // namespace

result<adoption_report> database_administrator::adopt(bool accepts_loss) const {
  auto compared = compare();
  if (!compared)
    return compared.error();
  if (compared->fit == database_fit::matching || compared->fit == database_fit::unused)
    return adoption_report{};
  if (compared->fit == database_fit::missing || compared->fit == database_fit::outdated)
    return make_error(errc::precondition_failed, fit_error(compared->fit, set_).message);
  if (const auto own = check_own_database(compared->found); !own)
    return own.error();
  const auto& current = compared->store;
  const auto attached = current.editor.database();
  const auto binding = compared->found.binding.value_or(set_binding{});
  const bool is_repetition = binding.owner.cluster == io_.cluster
                             && binding.owner.generation > attached.generation
                             && !binding.former_cluster && !binding.newest_revision;
  if (const auto idle = check_idle(binding); !idle && compared->found.binding && !is_repetition)
    return idle.error();
  const auto rows = io_.database(audit_request{current.marks});
  if (!rows)
    return rows.error();
  const bool has_reminders = attached.has_reminders || rows->states_with_header != 0;
  const auto restriction = restrict_for_adoption(current, has_reminders);
  const auto tables = restriction ? recorded_tables() : restriction.error();
  if (!tables)
    return tables.error();
  const bool is_related = attached.uses_database()
                          && (binding.id == attached.id
                              || (!compared->found.binding && !rows->marks.empty()));
  if (!is_related && !is_repetition && !current.marks.empty())
    return make_error(
      errc::precondition_failed,
      "The store has evicted states to another database, or before an earlier adoption. Check the URL, or adopt this database's states into a new store.");
  const auto common = is_repetition ? adopted_revision
                      : is_related  ? common_revision(current)
                                    : revision{};
  adoption_run run{current, common, accepts_loss, {true, rows->states}};
  auto& out = run.counts;
  out.lossy_partitions = static_cast<std::uint32_t>(
    partitions_of(missing_marks(current.marks, rows->marks)).size());
  out.entities_without_rows = rows->states_with_rows;
  auto done = accepts_loss && has_reminders ? create_reminder_index() : result<void>{};
  for (const auto kind : adopted_folders)
    done = done ? adopt_folder(kind, run) : done;
  out.losses = describe_losses(out, *tables);
  if (done)
    done = accepts_loss ? take_over(run.current, binding, has_reminders)
                        : unconfirmed_adoption_error(out);
  if (done)
    return out;
  auto failure = done.error();
  if (accepts_loss && out.mixed_entities != 0) // A repeated command skips the adopted entities.
    failure.message += " So far: " + out.losses;
  return failure;
}

result<kv::txn_block> database_administrator::restrict_for_adoption(const snapshot& current,
                                                                    bool has_reminders) const {
  if (const auto& attached = current.editor.database();
      attached.uses_database() && attached.has_reminders == has_reminders)
    return kv::txn_block{};
  auto out = attachment_steps(set_, current.records, has_reminders);
  if (!out)
    return make_error(out.error().code,
                      out.error().message + " Start the set's hosts with the database first.");
  return out;
}

result<std::vector<std::string>> database_administrator::recorded_tables() const {
  const auto records = read_records({txns::keys_only_query(kv::prefix_range(keys_.table({})))});
  if (!records)
    return records.error();
  std::vector<std::string> out;
  for (const auto& record : *records)
    if (auto name = keys_.table_of(record.key))
      out.push_back(std::move(*name));
  return out;
}

// -- the entities in the store --------------------------------------------------------------------

/// Compares each entity that has a key in the folder with its row.
result<void> database_administrator::adopt_folder(folder kind, adoption_run& run) const {
  constexpr std::uint64_t page_keys_max = 100;
  auto query = txns::keys_only_query(range_of(keys_, kind, {}));
  query.limit = page_keys_max;
  for (;;) {
    const auto page = read_range(query);
    if (!page || page->range.records.empty())
      return page ? result<void>{} : page.error();
    load_request request;
    for (const auto& record : page->range.records) {
      query.keys.from = record.key + '\0';
      const auto key = keys_.entity_of(kind, record.key);
      if (!key)
        continue;
      query.keys.from = range_of(keys_, kind, *key).to;
      if (request.keys.empty() || request.keys.back() != *key)
        request.keys.push_back(*key);
    }
    const auto found = io_.database(std::move(request));
    if (!found)
      return found.error();
    for (const auto& row : found->rows)
      if (auto adopted = adopt_entity(kind, row, run); !adopted)
        return adopted;
    if (auto written = write_adopted(run); !written)
      return written;
  }
}

result<stored_entity> database_administrator::read_stored_entity(const std::string& key) const {
  const auto own = reminder_queries(keys_, key);
  kv::txn_block reads{{}, {own.begin(), own.end()}, {}};
  reads.then.emplace_back(txns::keys_only_query(kv::single_key(keys_.asker(key))));
  const auto first_count = reads.then.size();
  for (const auto kind : adopted_folders) {
    auto query = txns::keys_only_query(range_of(keys_, kind, key));
    query.count_only = true;
    reads.then.emplace_back(std::move(query));
  }
  const auto reply = io_.store(
    {kv::store_request{kv::txn_read_request{txns::single_block_txn(std::move(reads))}}});
  const auto records = sharding::records_in(reply);
  if (!records)
    return records.error();
  const auto stored = reminders_among(*records, keys_, key);
  const auto& found = std::get<kv::txn_read_reply>(*reply);
  const auto& steps = found.results.blocks.at(0).steps;
  stored_entity out{key, stored.state.value, stored.list.value,
                    sharding::first_record_of(steps.at(first_count - 1)) != nullptr};
  out.read_at = found.store_revision;
  for (std::size_t index = 0; index < adopted_folders.size(); ++index)
    if (const auto count = std::get<kv::range_result>(steps.at(first_count + index)).count)
      out.key_counts[adopted_folders.at(index)] = count;
  return out;
}

result<void> database_administrator::adopt_entity(folder kind, const state_row& row,
                                                  adoption_run& run) const {
  constexpr std::size_t batch_steps_target = 100; // A transaction has at most 128 steps.
  const auto header = read_row_header(row.state.view());
  const bool has_rows = header && header->has_rows;
  const bool is_newer = row.modified > run.common;
  if (!is_newer && !has_rows)
    return {};
  const auto stored = read_stored_entity(row.key);
  const auto newer = stored ? read_row_value(row.state) : stored.error();
  if (!newer)
    return newer.error();
  if (kind != *std::find_if(adopted_folders.begin(), adopted_folders.end(), [&](folder x) {
        return x == kind || stored->count(x) != 0;
      }))
    return {};
  if (has_rows && stored->count(folder::rows) != 0 && run.counts.entities_without_rows != 0)
    --run.counts.entities_without_rows;
  const auto plan = is_newer ? plan_adoption(keys_, *stored, *newer, run.counts)
                             : entity_adoption{};
  if (!run.writes)
    return {};
  const auto erase_messages = [&](const kv::key_range& keys) {
    run.batch.then.emplace_back(kv::erase_step{keys});
    return write_adopted(run);
  };
  for (const auto& range : plan.erased_first)
    if (auto erased = for_each_batch(range, erase_messages); !erased)
      return erased;
  run.batch.then.insert(run.batch.then.end(), plan.steps.begin(), plan.steps.end());
  run.batch_bytes += 8 * row.key.size() + row.state.size() + stored->record.size();
  if (!plan.erases_rows && run.batch.then.size() < batch_steps_target
      && run.batch_bytes < write_bytes_target)
    return {};
  if (auto written = write_adopted(run); !written || !plan.erases_rows)
    return written;
  // A running host that writes new rows has purged the old rows.
  return for_each_batch(range_of(keys_, folder::rows, row.key), [&](const kv::key_range& keys) {
    return write_while_unchanged(
      run.current, {{{has_no_new_key(keys, stored->read_at)}, {kv::erase_step{keys}}, {}}});
  });
}

/// Writes the control record too, so that running hosts load the entities again.
result<void> database_administrator::write_adopted(adoption_run& run) const {
  run.batch_bytes = 0;
  if (run.batch.then.empty())
    return {};
  auto changed = change(
    run.current.editor.database(),
    [block = std::exchange(run.batch, {})](attachment&, const snapshot&) { return block; });
  if (!changed)
    return changed.error();
  run.current = std::move(*changed);
  return {};
}

/// Divides a range into parts that one transaction can delete.
result<void> database_administrator::for_each_batch(
  kv::key_range keys, const std::function<result<void>(const kv::key_range&)>& visit) const {
  auto query = txns::keys_only_query(std::move(keys));
  query.limit = batch_erased_rows_max;
  for (;;) {
    const auto page = read_range(query);
    if (!page || page->range.records.empty())
      return page ? result<void>{} : page.error();
    const auto end = page->range.records.back().key + '\0';
    if (auto visited = visit({std::exchange(query.keys.from, end), end}); !visited)
      return visited;
  }
}

// -- the attachment -------------------------------------------------------------------------------

/// Binds the database to a new timeline, and then attaches it with a mark in every partition.
result<void> database_administrator::take_over(const snapshot& current, const set_binding& former,
                                               bool has_reminders) const {
  const auto& attached = current.editor.database();
  const timeline owner{io_.cluster, std::max(former.owner.generation, attached.generation) + 1};
  base::random rng{former.id ^ io_.cluster.high ^ current.at.value};
  bind_request request{former.owner, {owner, rng.next()}, row_change::adopt, {}, current.marks};
  const auto session = rng.next();
  for (std::uint32_t partition = 0; partition < partition_count; ++partition)
    request.assumed[{partition, session}] = {1};
  const auto bound = bind(request);
  auto rows = bound ? io_.database(audit_request{request.assumed, adopted_revision})
                    : bound.error();
  if (!rows)
    return rows.error();
  if (const auto missing = missing_marks(request.assumed, rows->marks); !missing.empty())
    return database_behind_error(partitions_of(missing).size());
  const auto changed = change(attached, [&](attachment& next, const snapshot& before) {
    next = {attachment_phase::attached,
            owner.cluster,
            owner.generation,
            request.binding.id,
            0,
            has_reminders};
    auto block = restrict_for_adoption(before, has_reminders);
    for (std::uint32_t partition = 0; block && partition < partition_count; ++partition) {
      const auto added = rows->audits[partition].evicted - evicted_digest(before.marks, partition);
      block->then.push_back(
        txns::put(mark_key(keys_, {partition, session}), mark_value({1, true, added})));
    }
    if (block)
      block->then.push_back(txns::put(horizon_key(keys_), {}));
    return block;
  });
  return changed ? result<void>{} : changed.error();
}

} // namespace quorate::durable
