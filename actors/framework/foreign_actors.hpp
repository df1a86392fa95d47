// Helpers for using the embedding application's actors and actor system with any CAF version.
#pragma once

#include <caf/config.hpp>
#include <caf/logger.hpp>
#include <caf/scheduled_actor.hpp>

namespace quorate::actors {

/// Returns whether the actor is terminating and has started to reject the messages in its mailbox.
/// Safe on any thread.
inline bool has_closed_mailbox(caf::scheduled_actor& actor) {
#if CAF_MAJOR_VERSION < 1
  return actor.mailbox().closed();
#else
  return actor.getf(caf::abstract_actor::is_terminated_flag);
#endif
}

/// A scope guard that releases the thread-local logger reference that CAF takes when a thread
/// spawns an actor. Otherwise the destructor of a CAF 0.17 actor system would wait for that
/// reference.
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
