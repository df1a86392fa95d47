#include "tests/sim/workers/durable_operator.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <map>

namespace quorate::sim {

/// Every workload needs the final work, because kills alone can get a message held.
void durable_operator::start() {
  constexpr std::uint64_t final_pause_ms_max = 1'000;
  const bool edits = !is_quiescing_ && workload_.edit_pause_ms_max > 0;
  host_.post_after(rng_.between(1, edits ? workload_.edit_pause_ms_max : final_pause_ms_max),
                   [this, edits] {
                     if (is_quiescing_ ? has_final_work() : edits)
                       read();
                     start();
                   });
}

bool durable_operator::has_final_work() const {
  const auto& deliveries = checks_.deliveries;
  return checks_.is_paused() || checks_.has_held_deliveries()
         || (workload_.padding_bytes_max > 0 && deliveries.has_dead_letters()
             && !deliveries.has_waiting_messages());
}

void durable_operator::read() {
  using durable::folder;
  kv::txn_block all{{}, durable::set_editor::queries(workload_.engine.set), {}};
  for (const auto kind : {folder::state, folder::reminders, folder::dead, folder::inbox})
    all.then.emplace_back(txns::key_value_query(durable::range_of(keys_, kind, {})));
  const auto on_reply = [this](const durable::store_response& reply) {
    const auto* found = reply ? std::get_if<kv::txn_read_reply>(&*reply) : nullptr;
    if (found == nullptr)
      return;
    record_list records;
    for (const auto& step : found->results.blocks.at(0).steps)
      for (const auto& record : std::get<kv::range_result>(step).records)
        records.push_back(record);
    const auto delay_ms = rng_.chance(70) ? 0 : rng_.below(300);
    host_.post_after(delay_ms,
                     [this, change = checks_.sql ? choose_sql_edit(std::move(records))
                                                 : choose_edit(records)] { write(change); });
  };
  host_.submit({kv::store_request{kv::txn_read_request{txns::single_block_txn(std::move(all))}}},
               on_reply);
}

void durable_operator::write(const durable::edit& change) {
  if (change.transaction.blocks.empty())
    return;
  host_.submit({kv::change{change.transaction}}, [this, announcement = change.announcement](
                                                   durable::store_response reply) {
    const auto written = sharding::to_change_result(std::move(reply));
    if (!announcement.then.empty() && (!written || !written->results.blocks.at(0).succeeded))
      host_.submit({kv::change{txns::single_block_txn(announcement)}},
                   [](const durable::store_response&) {});
  });
}

/// The items are those of a database that has applied the whole journal.
durable::edit durable_operator::choose_sql_edit(record_list records) {
  checks_.check_log();
  const auto ends = checks_.sql->ends();
  if (ends.empty())
    return {};
  for (const auto& [key, value] : checks_.sql->items())
    records.push_back({key, value});
  auto out = choose_edit(records);
  out.transaction = durable::sql::journaled(std::move(out.transaction), keys_,
                                            workload_.engine.shard_count, ends);
  return out;
}

durable::edit durable_operator::choose_edit(const record_list& records) {
  using durable::folder;
  const auto editor = durable::set_editor::from(workload_.engine.set, records).value();
  if (checks_.is_paused() && (is_quiescing_ || rng_.chance(60)))
    return editor.set_paused(false);
  for (const auto& message : select(records, folder::inbox, {})) {
    if (!durable::read_delivery(message.value).is_held())
      continue;
    const auto entity = keys_.entity_of(folder::inbox, message.key).value();
    if (is_index_partition(entity) || (!is_quiescing_ && rng_.chance(50)))
      return editor.retry_in_place(message);
    return settle_before(editor.erase(entity, {kv::single_key(message.key)}), editor, records);
  }
  for (const auto& list : select(records, folder::reminders, {})) {
    const auto reminders = durable::read_entity_record(list.value.view()).value().reminders;
    if (!durable::has_held_reminder(reminders))
      continue;
    const auto entity = keys_.entity_of(folder::reminders, list.key).value();
    if (!is_quiescing_ && rng_.chance(50))
      return editor.retry_failing_reminders(entity,
                                            durable::reminders_among(records, keys_, entity), 1);
    return remove_reminder(editor, records, entity, reminders.back().reminder);
  }
  if (is_quiescing_)
    return has_final_work() && !checks_.has_held_deliveries()
             ? editor.erase({}, {durable::range_of(keys_, folder::dead, {})})
             : durable::edit{};
  const auto entity = workload_.draw_entity(rng_);
  const auto roll = rng_.below(100);
  if (roll < 12)
    return editor.set_paused(true);
  if (roll < 20) {
    for (const auto& message : select(records, folder::inbox, entity))
      if (durable::read_delivery(message.value).is_failing())
        return editor.retry_in_place(message);
    // An operator's clock may be arbitrarily far behind.
    return editor.retry_failing_reminders(entity, durable::reminders_among(records, keys_, entity),
                                          1);
  }
  if (roll < 55)
    return retry(editor, records, rng_.chance(50) ? entity : "");
  if (roll < 70)
    return remove_reminder(editor, records, entity, "r" + std::to_string(rng_.below(3)));
  if (roll < 85) {
    auto inbox = select(records, folder::inbox, entity);
    if (!inbox.empty() && durable::is_erasure_notice(inbox.back().key))
      inbox.pop_back();
    return inbox.empty()
             ? durable::edit{}
             : settle_before(
               editor.erase(entity, {kv::single_key(inbox[rng_.below(inbox.size())].key)}), editor,
               records);
  }
  if (roll < 98 || checks_.sql || workload_.question_percent + workload_.pools > 0)
    return remove_entity(editor, records, entity);
  return editor.erase({}, durable::entity_ranges(keys_, {}));
}

/// An indexed entity may be removed only while a handler has left it without an index key.
durable::edit durable_operator::remove_entity(const durable::set_editor& editor,
                                              const record_list& records,
                                              const std::string& entity) {
  auto removal = editor.remove_entity(entity,
                                      workload_.row_percent > 0 && !checks_.sql && rng_.chance(50));
  const auto states = select(records, durable::folder::state, entity);
  const auto state = states.empty() ? kv::record{} : states.front();
  if (!last_call_in(checks_.history, state.value.view()).index_key.empty())
    return {};
  if (workload_.has_index && !checks_.sql)
    removal.transaction.blocks.front().conditions.push_back(
      txns::mod_revision_equals(keys_.key(durable::folder::state, entity), state.mod_revision));
  return settle_before(std::move(removal), editor, records);
}

/// Returns the removal, or else the edit that has to precede it.
durable::edit durable_operator::settle_before(durable::edit removal,
                                              const durable::set_editor& editor,
                                              const record_list& records) const {
  if (workload_.question_percent == 0)
    return removal;
  auto& block = removal.transaction.blocks.front();
  for (const auto& step : block.then)
    for (const auto kind : {durable::folder::inbox, durable::folder::dead}) {
      const auto* erasure = std::get_if<kv::erase_step>(&step);
      if (erasure == nullptr || !keys_.entity_of(kind, erasure->keys.from))
        continue;
      record_list unsettled;
      revision seen{};
      for (const auto& record : records)
        if (kv::in_range(erasure->keys, record.key)) {
          seen = std::max(seen, record.create_revision);
          if (durable::needs_settling(record)
              && unsettled.size() < durable::set_editor::letters_max)
            unsettled.push_back(record);
        }
      if (!unsettled.empty())
        return editor.settle(kind, unsettled);
      block.conditions.push_back(durable::has_no_new_key(erasure->keys, seen));
    }
  return removal;
}

durable::edit durable_operator::retry(const durable::set_editor& editor, const record_list& records,
                                      const std::string& entity) {
  const auto letters = select(records, durable::folder::dead, entity);
  durable::letter_index index;
  index.includes_answered = rng_.chance(50);
  std::map<std::string, kv::record> lists;
  for (const auto& letter : letters) {
    index.add(letter);
    const auto owner = keys_.entity_of(durable::folder::dead, letter.key).value();
    lists[owner] = durable::reminders_among(records, keys_, owner);
  }
  auto retried = editor.retry(letters, lists, index);
  return {std::move(retried.transaction), std::move(retried.announcement)};
}

durable::edit durable_operator::remove_reminder(const durable::set_editor& editor,
                                                const record_list& records,
                                                const std::string& entity,
                                                const std::string& name) {
  std::vector<std::string> letter_keys;
  for (const auto& letter : select(records, durable::folder::dead, entity))
    if (durable::reminder_of(letter) == name)
      letter_keys.push_back(letter.key);
  return editor
    .remove_reminder(entity, name, durable::reminders_among(records, keys_, entity), letter_keys)
    .value();
}

/// Returns the records of one entity in a folder, or of all entities if `entity` is empty.
durable_operator::record_list durable_operator::select(const record_list& records,
                                                       durable::folder kind,
                                                       const std::string& entity) const {
  const auto range = durable::range_of(keys_, kind, entity);
  record_list out;
  for (const auto& record : records)
    if (kv::in_range(range, record.key))
      out.push_back(record);
  return out;
}

} // namespace quorate::sim
