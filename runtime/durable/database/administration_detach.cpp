// The part of `database_administrator` that moves the evicted states back into the store.
#include "runtime/durable/database/administration.hpp"
#include "runtime/durable/database/marks.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/restriction.hpp"

namespace quorate::durable {

namespace {

/// A detachment leaves the rest of the store's memory to running services.
constexpr std::uint32_t detach_memory_percent_max = 90;
constexpr std::size_t copied_rows_max = txns::grouped_blocks_max / 2;

} // namespace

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
  if (const auto allowed = check_may_host(set_, attached, io_.cluster); !allowed)
    return allowed.error();
  if (attached.uses_database()) {
    if (current = change(attached, set_phase(attachment_phase::detaching)); !current)
      return current.error();
    attached = current->editor.database();
    if (auto copied = copy_into_store(*current); !copied) {
      static_cast<void>(change(attached, set_phase(attachment_phase::attached)));
      return copied;
    }
    current = change(attached, [this](attachment& next, const snapshot&) {
      next.phase = attachment_phase::cleaning;
      return kv::txn_block{
        {}, {kv::erase_step{mark_range(keys_)}, txns::erase(reminders_since_key(keys_))}, {}};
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
result<void> database_administrator::copy_into_store(const snapshot& current) const {
  const auto evicted_partitions = partitions_of(current.marks);
  if (evicted_partitions.empty())
    return {};
  // The detachment deletes the marks, after which no audit could find a loss.
  const auto matching = read_if_matching();
  const auto audited = matching ? audit(*matching, {timeline_of(current.editor.database()),
                                                    {},
                                                    row_change::none,
                                                    matching->at})
                                : matching.error();
  if (!audited)
    return audited.error();
  if (!audited->loss.empty())
    return make_error(errc::database_unavailable, audited->loss);
  for (std::string cursor;;) {
    auto page = read_page(cursor);
    if (!page)
      return page.error();
    for (auto next = page->rows.begin(); next != page->rows.end();) {
      std::vector<const state_row*> batch;
      for (std::size_t bytes = 0;
           next != page->rows.end() && batch.size() < copied_rows_max && bytes < write_bytes_target;
           ++next)
        if (!next->state.empty() && evicted_partitions.count(partition_of(next->key)) != 0) {
          bytes += 6 * next->key.size() + next->state.size(); // Two ranges and two puts have keys.
          batch.push_back(&*next);
        }
      const auto fits = check_free_memory();
      const auto plan = [&](const snapshot& before) { return plan_copy(before, batch); };
      if (const auto written = fits ? write_in_epoch(current.editor.database().epoch, plan) : fits;
          !written)
        return written.error();
    }
    if (cursor = std::move(page->cursor); cursor.empty())
      return {};
  }
}

/// The conditions also cover the reminders: a host writes them with the state, and an operator with
/// the control record.
result<kv::txn> database_administrator::plan_copy(const snapshot& current,
                                                  const std::vector<const state_row*>& rows) const {
  std::vector<kv::txn_step> queries;
  for (const auto* row : rows)
    if (read_row_header(row->state.view()))
      queries.emplace_back(txns::key_value_query(range_of(keys_, folder::reminders, row->key)));
  const auto lists = queries.empty() ? std::vector<kv::record>{} : read_records(queries);
  if (!lists)
    return lists.error();
  std::vector<kv::txn_block> blocks;
  for (const auto* row : rows) {
    const auto value = read_row_value(row->state);
    auto record = value
                    ? read_entity_record(reminders_among(*lists, keys_, row->key).list.value.view())
                    : value.error();
    if (!record)
      return record.error();
    const auto key = keys_.key(folder::state, row->key);
    blocks.push_back({{txns::key_absent(key)}, {txns::put(key, value->state)}, {}});
    if (add_evicted_reminders(*value, *record))
      blocks.back().then.push_back(txns::put(keys_.key(folder::reminders, row->key),
                                             write_entity_record(record->reminders, {})));
  }
  return txns::grouped_txn({{current.editor.is_control_unchanged()}, {}, {}}, std::move(blocks));
}

result<void> database_administrator::check_free_memory() const {
  const auto reply = io_.store({kv::store_request{kv::store_status_request{}}});
  const auto* status = sharding::reply_in<kv::store_state>(reply);
  if (status == nullptr)
    return sharding::failure_of(reply);
  if (status->memory_percent >= detach_memory_percent_max)
    return make_error(errc::memory_full, "The set's states need more than 90 % of the store's "
                                         "memory limit, so the set stays attached.");
  return {};
}

/// A host without a database would never delete a tombstone.
result<void> database_administrator::delete_tombstones(const snapshot& current) const {
  kv::range_query page;
  page.limit = txns::grouped_blocks_max;
  return visit_states(page, [&](const kv::range_reply& states) {
    std::vector<kv::txn_block> blocks;
    for (const auto& record : states.range.records)
      if (is_tombstone(record.value))
        blocks.push_back({{txns::mod_revision_equals(record.key, record.mod_revision)},
                          {txns::erase(record.key)},
                          {}});
    return blocks.empty() ? result<void>{} : write_while_unchanged(current, blocks);
  });
}

} // namespace quorate::durable
