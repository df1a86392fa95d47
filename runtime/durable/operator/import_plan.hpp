// Decides what an `import_request` does to its entity and to the entity's timers.
//
// No timer fires on an entity that is half imported: the first part cancels the old timers, and the
// last part sets the new ones.
//
// Thread safety: functions without shared state.
#pragma once

#include "runtime/durable/operator/entity_digest.hpp"
#include "runtime/durable/operator/requests.hpp"

#include <cstdint>

namespace quorate::durable {

/// Returns a timer as a handler would have set it. `message` is in the stored form.
delivery to_timer(const imported_timer& timer, shared_bytes message);

/// The entity before the request.
struct import_target {
  std::uint64_t digest = 0; ///< See `entity_digest`.
  reminder_list timers{};
};

struct import_plan {
  import_reply reply{};
  reminder_list timer_changes{}; ///< See `handler_result::reminders`.
};

/// `added` has the converted values and timers of the request's part.
import_plan plan_import(const import_request& request, const import_target& target,
                        const entity_content& added, std::uint64_t wall_ms);

} // namespace quorate::durable
