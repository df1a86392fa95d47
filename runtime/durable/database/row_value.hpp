// The bytes of an entity's row in the tables of former_tables.hpp. In a set of release 0.7.0, they
// may hold the entity's reminders together with its state:
//
//   00 01 | earliest due time (8) | has rows (1) | size of the reminders (4) | reminders | state
//
// Numbers are big-endian, and all bits of the due time are set if there is no reminder. No state
// starts with a zero byte, so any other value is a plain state.
//
// Thread safety: functions without shared state.
#pragma once

#include "runtime/durable/records.hpp"

#include <optional>

namespace quorate::durable::former {

struct row_value {
  shared_bytes state{}; ///< Empty if the entity has no state.
  /// Unset for a plain state. Omits the dropped rows.
  std::optional<entity_record> record{};
};

/// Accepts any input. Errors: `malformed`.
result<row_value> read_row_value(shared_bytes bytes);

/// Adds the reminders of an evicted entity to `stored`, which is the entity's record in the store,
/// and returns whether there were any. An entity with rows keeps its whole record in the store. Any
/// other record has only the dead letters that an operator has retried since the eviction.
bool add_evicted_reminders(const row_value& evicted, entity_record& stored);

} // namespace quorate::durable::former
