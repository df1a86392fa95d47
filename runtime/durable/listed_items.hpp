// Changes a reminder, a message or a dead letter only if it is still the one that was listed.
//
// Thread safety: functions without shared state.
#pragma once

#include "runtime/base/shard_of.hpp"
#include "runtime/durable/edits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <cstdint>
#include <string>

namespace quorate::durable {

/// Returns the stamp of a message or a dead letter. A failed attempt doesn't change it.
inline std::uint64_t stamp_of(const kv::record& stored) {
  return stored.create_revision.value;
}

/// An entity's reminders share a key, so a reminder's stamp is a hash. It omits the due time of a
/// periodic or failing reminder, which would otherwise be outdated before anyone could cancel it.
inline std::uint64_t stamp_of(const delivery& reminder) {
  const auto kind = reminder.open().kind;
  const bool repeats = reminder.attempts != 0 || kind == kv::envelope_kind::periodic_reminder
                       || kind == kv::envelope_kind::cron_reminder;
  return sharding::fnv1a(reminder.message.view()) ^ (repeats ? 0 : reminder.due_ms);
}

/// Deletes a message or a dead letter of `entity`, and settles it if that is needed.
inline edit erase_listed_record(const set_editor& editor, folder kind, const std::string& entity,
                                const kv::record& stored) {
  auto out = needs_settling(stored) ? editor.settle(kind, {stored})
                                    : editor.erase(entity, {kv::single_key(stored.key)});
  out.transaction.blocks.front().conditions.push_back(
    txns::create_revision_equals(stored.key, stored.create_revision));
  return out;
}

/// Removes a reminder from the store. The edit is empty unless the reminder has this stamp.
inline result<edit> erase_listed_reminder(const set_editor& editor, const std::string& entity,
                                          const kv::record& stored, const std::string& name,
                                          std::uint64_t stamp) {
  auto record = read_entity_record(stored.value.view());
  if (!record)
    return record.error();
  const auto found = find_reminder(record->reminders, name);
  if (found == record->reminders.end() || stamp_of(*found) != stamp)
    return edit{};
  return editor.remove_reminder(entity, name, stored, {});
}

} // namespace quorate::durable
