#include "runtime/durable/database/adoption.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/durable/edits.hpp"
#include "runtime/durable/parked_questions.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

constexpr std::size_t listed_mixed_entities_max = 1'000;

bool is_same_moment(const stored_entity& stored, const entity_record& record,
                    const row_value& newer) {
  return !stored.state.empty() && state_in(stored.state) == newer.state
         && (!newer.record
             || write_entity_record(newer.record->reminders, newer.record->rows)
                  == write_entity_record(record.reminders, {record.rows.has_rows}));
}

/// Without reminders in its row, an entity keeps those that can't erase it or end its questions.
reminder_list adopted_reminders(const reminder_list& restored, const row_value& newer,
                                adoption_report& counts) {
  if (mutated(mutant::database_adoption_keeps_reminders))
    return restored;
  if (newer.record)
    return newer.record->reminders;
  reminder_list out;
  std::copy_if(restored.begin(), restored.end(), std::back_inserter(out), [&](const delivery& x) {
    return !newer.state.empty() && !x.is_expiry() && !x.is_timeout();
  });
  counts.deleted_reminders += restored.size() - out.size();
  counts.outdated_reminders += out.size();
  return out;
}

std::string list_nonzero(std::initializer_list<std::pair<const char*, std::uint64_t>> counts) {
  std::string out;
  for (const auto& [name, count] : counts)
    if (count != 0)
      out += (out.empty() ? "" : ", ") + (name + (": " + std::to_string(count)));
  return out;
}

std::string list_quoted(const std::vector<std::string>& names) {
  constexpr std::size_t names_max = 5;
  constexpr std::size_t name_bytes_max = 100;
  std::string out;
  for (std::size_t index = 0; index < std::min(names.size(), names_max); ++index)
    out += (index == 0 ? "'" : ", '") + names[index].substr(0, name_bytes_max) + '\'';
  return names.size() > names_max ? out + " and others" : out;
}

} // namespace

entity_adoption plan_adoption(const set_keys& keys, const stored_entity& stored,
                              const row_value& newer, adoption_report& counts) {
  const auto& key = stored.key;
  const auto restored = read_entity_record(stored.record.view()).value_or(entity_record{});
  entity_adoption out;
  if (is_same_moment(stored, restored, newer)) {
    out.erases_rows = !restored.rows.has_rows && stored.count(folder::rows) != 0;
    return out;
  }
  const bool is_erased = newer.state.empty();
  const bool has_rows = newer.record ? newer.record->rows.has_rows : !is_erased;
  const bool keeps_rows = restored.rows.has_rows
                          && (has_rows || mutated(mutant::database_adoption_keeps_rows));
  out.erases_rows = !keeps_rows && stored.count(folder::rows) != 0;
  (keeps_rows ? counts.outdated_rows : counts.deleted_rows) += stored.count(folder::rows);

  const auto messages = stored.count(folder::inbox) + stored.count(folder::dead);
  (is_erased ? counts.deleted_messages : counts.outdated_messages) += messages;
  if (is_erased && messages != 0)
    out.erased_first = {{range_of(keys, folder::inbox, key).from, keys.erasure_notice(key)},
                        range_of(keys, folder::dead, key)};

  if (!stored.state.empty()) {
    ++counts.replaced_states;
    out.steps.push_back(txns::put(keys.key(folder::state, key),
                                  is_erased ? shared_bytes::copy_of(tombstone) : newer.state));
  }
  const auto reminders = adopted_reminders(restored.reminders, newer, counts);
  const bool stays_evicted = stored.state.empty() && newer.record && !keeps_rows
                             && !mutated(mutant::database_adoption_keeps_reminders);
  if (const auto record = write_entity_record(stays_evicted ? reminder_list{} : reminders,
                                              keeps_rows ? restored.rows : row_status{});
      record != stored.record.view())
    out.steps.push_back(record.empty() ? txns::erase(keys.key(folder::reminders, key))
                                       : txns::put(keys.key(folder::reminders, key), record));
  if (stored.has_asker) {
    counts.closed_questions += stored.count(folder::open) - 1;
    out.steps.push_back(txns::erase(keys.asker(key)));
    out.steps.push_back(txns::put(keys.erasure_notice(key), write_record(erasure_notice())));
  }

  const bool keeps_reminders = !newer.record && !reminders.empty();
  if (!is_erased && (keeps_rows || keeps_reminders || messages != 0 || stored.has_asker)
      && ++counts.mixed_entities <= listed_mixed_entities_max)
    counts.mixed_keys.push_back(key);
  return out;
}

std::string describe_losses(const adoption_report& counts, const std::vector<std::string>& tables) {
  std::string out =
    "Lost are all unexported changes, and all messages, jobs, questions and idempotency keys that the store lacks; so are the reminders that neither the store nor a state has. Jobs and messages in a restored store may repeat work. States may be from different moments.";
  if (!tables.empty())
    out += " The database has no rows of the tables " + list_quoted(tables)
           + ", so all rows that the store lacks are lost.";
  if (counts.entities_without_rows != 0)
    out += " Entities that lose all of their rows: " + std::to_string(counts.entities_without_rows)
           + '.';
  if (const auto deleted = list_nonzero({{"rows", counts.deleted_rows},
                                         {"reminders and expiries", counts.deleted_reminders},
                                         {"messages", counts.deleted_messages},
                                         {"open questions", counts.closed_questions}});
      !deleted.empty())
    out += " Deleted from the store, because their entities have changed or were erased since ("
           + deleted + ").";
  if (const auto kept = list_nonzero({{"rows", counts.outdated_rows},
                                      {"reminders", counts.outdated_reminders},
                                      {"messages", counts.outdated_messages}});
      !kept.empty())
    out += " Kept, although they are older than their entities' states (" + kept + ").";
  if (counts.mixed_entities != 0)
    out += " Entities that need a check, because their parts are from two moments: "
           + std::to_string(counts.mixed_entities) + " (" + list_quoted(counts.mixed_keys) + ").";
  return out;
}

} // namespace quorate::durable
