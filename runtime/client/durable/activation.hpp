// The in-memory state of an active durable entity. Private to `durable::engine`.
#pragma once

#include "runtime/client/durable/agenda.hpp"
#include "runtime/client/durable/effects.hpp"
#include "runtime/client/durable/handler.hpp"

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>

namespace quorate::durable {

/// A request, reminder or message, from its arrival until its changes are durable.
struct task {
  enum class source : std::uint8_t { request, reminder, inbox };

  source origin = source::request;
  delivery content;
  call_id call{};
  std::uint64_t deadline_ms = never;
  std::string idempotency_key;
  std::string inbox_key;
  /// The store has refused the handler's changes, which counts as a failed attempt.
  std::optional<error> refusal;

  // Set when the task is staged:
  bool has_changes = false;
  shared_bytes reply;
  std::optional<error> failure; ///< The cause, if the changes record a failed attempt.
};

/// The reply that is stored or staged under an idempotency key.
struct reply_lookup {
  std::size_t tasks = 0;                       ///< The unfinished requests with that key.
  request_id read{};                           ///< Set while the store is being read.
  result<shared_bytes> reply = shared_bytes{}; ///< Empty: the key is unused.
};

/// The delivery of an entity's due reminders and of one page of its inbox. An entity's next
/// wake-up starts only when these deliveries are durable, so it never reads a handled message.
struct wakeup_state {
  bool awaits_load = true;
  bool awaits_inbox = false;
  std::size_t tasks = 0;
  bool is_inbox_blocked = false;       ///< A message has failed, and later messages must wait.
  std::uint64_t next_inbox_ms = never; ///< When the inbox has to be read again.
  std::uint64_t next_reminder_ms_min = 0;
};

struct activation {
  activation_id id{};
  address location;
  revision token{};

  request_id load{}; ///< Set while the entity is being loaded.
  bool is_loaded = false;
  shared_bytes state;      ///< Includes the staged changes.
  reminder_list reminders; ///< Includes the staged changes.
  std::map<std::string, reply_lookup> lookups;

  std::list<task> mailbox; ///< Starts with the running task.
  std::list<task> staged;  ///< Handled tasks that wait for their own or an earlier commit.
  std::optional<wakeup_state> wakeup;
  bool is_scheduled = false;
  bool is_running = false;
  bool is_result_stale = false; ///< The running handler has seen changes that were rolled back.
  /// The last commit failed. Tasks are staged one at a time, so each failure rolls back one task.
  bool is_cautious = false;
  bool passivates = false;

  // Set while the entity is idle:
  std::optional<std::list<activation*>::iterator> idle_position;
  std::uint64_t idle_since_ms = 0;
  std::size_t cached_bytes = 0;

  std::uint64_t next_reminder_ms() const noexcept {
    return reminders.empty() ? never : reminders.front().due_ms;
  }
};

} // namespace quorate::durable
