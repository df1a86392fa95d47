// The bytes of an entity's row in the database. In a set that evicts reminders, they hold the
// entity's reminders together with its state, so that one revision and one checksum cover both
// (ADR 56):
//
//   00 01 | earliest due time (8) | has rows (1) | size of the reminders (4) | reminders | state
//
// Numbers are big-endian, and all bits of the due time are set if there is no reminder. No state
// starts with a zero byte, so any other value is a plain state.
//
// Thread safety: functions without shared state.
#pragma once

#include "runtime/durable/records.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

namespace quorate::durable {

struct row_value {
  shared_bytes state{}; ///< Empty if the entity has no state.
  /// Unset for a plain state. Omits the dropped rows.
  std::optional<entity_record> record{};
};

/// Returns whether a row may hold these reminders. Each change of the state rewrites such a list,
/// so a larger list stays in the store.
template <class Reminders>
bool fits_into_row(const Reminders& reminders) noexcept {
  constexpr std::size_t bytes_max = std::size_t{16} << 10;
  constexpr std::size_t bytes_per_reminder = 32;
  std::size_t bytes = 0;
  for (const delivery& each : reminders)
    if (bytes += bytes_per_reminder + each.reminder.size() + each.message.size(); bytes > bytes_max)
      return false;
  return true;
}

shared_bytes write_row_value(std::string_view state, const entity_record& record);
/// Accepts any input. Errors: `malformed`.
result<row_value> read_row_value(shared_bytes bytes);

/// Returns the state in a row's bytes, without reading the reminders.
std::string_view state_in_row(std::string_view bytes) noexcept;

struct row_header {
  std::uint64_t due_ms = 0; ///< `never` if the entity has no reminders.
  bool has_rows = false;
};
/// Returns nothing for a plain state.
std::optional<row_header> read_row_header(std::string_view bytes) noexcept;

/// Adds the reminders of an evicted entity to `stored`, which is the entity's record in the store,
/// and returns whether there were any. An entity with rows keeps its whole record in the store. Any
/// other record has only the dead letters that an operator has retried since the eviction.
bool add_evicted_reminders(const row_value& evicted, entity_record& stored);

} // namespace quorate::durable
