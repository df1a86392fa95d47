// Access to a service's actors and actor system, for each version of CAF.
#pragma once

#include <caf/config.hpp>
#include <caf/logger.hpp>
#include <caf/scheduled_actor.hpp>

namespace quorate::actors {

/// Whether the actor has started to bounce the messages in its mailbox. Safe on any thread.
inline bool has_closed_mailbox(caf::scheduled_actor& actor) {
#if CAF_MAJOR_VERSION < 1
  return actor.mailbox().closed();
#else
  return actor.getf(caf::abstract_actor::is_terminated_flag);
#endif
}

/// A thread that spawns an actor keeps a reference to the system's logger, and the destructor of a
/// CAF 0.17 system waits for all such references. Drops a reference that was taken within its
/// scope.
class logger_reference_guard {
public:
  logger_reference_guard() = default;
  logger_reference_guard(const logger_reference_guard&) = delete;
  logger_reference_guard& operator=(const logger_reference_guard&) = delete;
  ~logger_reference_guard() {
    if (caf::logger::current_logger() != previous_logger_)
      CAF_SET_LOGGER_SYS(nullptr);
  }

private:
  const caf::logger* previous_logger_ = caf::logger::current_logger();
};

} // namespace quorate::actors
