// The in-memory state of an active durable entity. Private to `durable::engine` and its parts.
#pragma once

#include "runtime/base/shard_of.hpp"
#include "runtime/durable/agenda.hpp"
#include "runtime/durable/effects.hpp"
#include "runtime/durable/entity_rows.hpp"
#include "runtime/durable/handler.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/durable/parked_questions.hpp"
#include "runtime/durable/questions.hpp"

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace quorate::durable {

/// The data that a request keeps while it waits, is woken, and waits again.
struct wait_state {
  waiter_id id{};          ///< See `incoming_request`.
  std::uint64_t order = 0; ///< See `waiter_age`. Zero until the request has waited.
  revision since{};        ///< Only a later removal of the entity ends the wait.
  /// The number of the activation's erasure that ends the wait; zero for a removal.
  std::uint64_t erased_by = never;
  bool is_ending = false; ///< The request fails with `not_ready` instead of running again.
  /// See `extended_request`. Such a request waits for its deferred reply, and not for a change.
  bool awaits_reply = false;

  bool has_waited() const noexcept {
    return order != 0;
  }
  waiter_age age() const noexcept {
    return {id.since_ms, order};
  }
};

/// What becomes of a reminder or message after a failed attempt.
enum class failure_outcome : std::uint8_t {
  retry, ///< It keeps its position, and is attempted again after a delay.
  hold,  ///< The message keeps its position until an operator decides.
  dead_letter,
};

/// A request, reminder, message or purge of rows, from its arrival until its changes are durable.
struct task {
  enum class source : std::uint8_t { request, reminder, inbox, purge };

  source origin = source::request;
  delivery content;
  call_id call{};
  std::uint64_t deadline_ms = never;
  std::uint64_t arrived_ms = 0;      ///< See `incoming_request`.
  std::uint64_t start_by_ms = never; ///< Likewise.
  std::uint64_t arrived_wall_ms = 0; ///< A request follows the reminders that were due by then.
  std::string idempotency_key;
  std::uint64_t request_hash = 0;
  std::optional<std::size_t> type_index; ///< See `incoming_request`.
  std::string traceparent; ///< That of a request. A message has its own in its envelope.
  caller_name caller;
  std::string inbox_key;
  std::uint64_t sent_ms = 0; ///< The wall time at which a message was sent; zero if it is unknown.
  revision stored_at{};      ///< The revision at which a message was stored.
  bool follows_next_page = false; ///< The inbox's next page may have to precede this reminder.
  bool is_inherited = false;      ///< The shard's previous owner may have run this delivery.
  /// The request needs no `read_fence`: it arrived before the entity's load, which is a
  /// linearizable read, or before the change that has woken it.
  bool is_fenced = false;
  bool hides_mistakes = false; ///< See `incoming_request`.
  bool allows_stale = false;   ///< Likewise.
  wait_state wait{};
  /// The store has refused the handler's changes, which counts as a failed attempt.
  std::optional<error> refusal;

  // Set when the task is staged:
  bool has_changes = false;
  bool changes_rows = false;
  bool is_settled = false; ///< The delivery has needed no handler, so it uses up no attempts.
  bool erases = false;     ///< The changes erase the entity, which ends its waits.
  shared_bytes reply;
  std::vector<std::string> replied_keys; ///< The requests whose deferred replies the changes store.
  std::optional<error> failure;          ///< The cause, if the changes record a failed attempt.
  failure_outcome after_failure = failure_outcome::retry;
  std::shared_ptr<committed_call> report; ///< See `handler_result`.
  std::shared_ptr<call_record> record;    ///< For the history. May be null.

  bool is_dead() const noexcept {
    return after_failure == failure_outcome::dead_letter;
  }
  bool is_parked_question() const {
    return origin == source::inbox && is_parked(inbox_key);
  }
  /// Identifies a reminder or message among those of its entity. Never zero. A reminder that
  /// replaces another has the same name, so its message counts, too.
  std::uint64_t delivery_hash() const {
    if (origin == source::inbox)
      return sharding::fnv1a(id_in(inbox_key)) | 1U;
    return (31 * sharding::fnv1a(content.reminder) + sharding::fnv1a(content.message.view())) | 1U;
  }
};

/// Returns a sentence about a reminder or message that hasn't been delivered.
inline std::string describe_delivery(const task& x, const std::string& predicate) {
  if (x.origin == task::source::reminder)
    return "The reminder '" + x.content.reminder + "' " + predicate;
  return "The message " + std::string{id_in(x.inbox_key)} + ' ' + predicate
         + (x.is_dead() ? "" : ", and blocks the entity's inbox");
}

/// The reply that is stored or staged under an idempotency key.
struct reply_lookup {
  std::size_t tasks = 0; ///< The unfinished tasks that have or answer that key.
  request_id read{};     ///< Set while the store is being read.
  result<shared_bytes> reply = shared_bytes{}; ///< Empty: the key is unused.
};

/// The delivery of an entity's due reminders and of one page of its inbox. An entity's next
/// wake-up starts only when these deliveries are durable, so it never reads a handled message.
struct wakeup_state {
  std::uint64_t waiting_since_ms = 0; ///< Steady time, like the other times here.
  std::uint64_t started_wall_ms = 0;  ///< Reminders that are due later belong to the next wake-up.
  bool is_for_request = false;        ///< A request waits for the entity's due reminders.
  bool awaits_load = true;            ///< The reminders aren't among the `deliveries` yet.
  bool has_reminders = false;         ///< The `deliveries` include the due reminders.
  request_id inbox_read{};            ///< Set while the inbox is being read.
  revision partial_page{}; ///< The revision of that read, if the inbox has more messages.
  /// False if a delivery that an earlier owner may have run hasn't been attempted.
  bool is_complete = true;
  std::list<task> deliveries{};        ///< The tasks that haven't started.
  std::size_t tasks = 0;               ///< The tasks that aren't durable yet.
  bool is_inbox_blocked = false;       ///< A message has failed, and later messages must wait.
  bool holds_reminders = false;        ///< Later reminders must wait, too.
  bool is_stalled = false;             ///< A delivery can't be attempted now.
  bool holds_expiry = false;           ///< The expiry is due, but waits for a failing reminder.
  bool has_backlog = false;            ///< The oldest waiting delivery remains after this wake-up.
  std::uint64_t next_inbox_ms = never; ///< When the inbox has to be read again.
  std::set<std::string> postponed_reminders{};
  bool holds_parked = false;      ///< A parked question can't be attempted now.
  std::uint64_t retry_ms = never; ///< When postponed or dropped deliveries are tried again.
};

struct activation {
  activation_id id{};
  address location;
  revision token{};
  std::uint64_t acquired_ms = 0; ///< The steady time at which the shard was acquired.
  revision written_by{};         ///< No decided write of the entity, by any owner, is newer.

  request_id load{}; ///< Set while the entity is being loaded.
  bool is_loaded = false;
  shared_bytes state;                               ///< Includes the staged changes.
  shared_reminders reminders = share_reminders({}); ///< Includes the staged changes.
  std::shared_ptr<const decoded_state> decoded;     ///< May be null, or of an earlier state.
  question_table questions;
  parked_questions parked;
  std::uint64_t parked_retry_ms = 0; ///< Until this steady time, requests pass the due questions.
  std::uint64_t erasure_count = 0;   ///< Includes the staged erasures.
  std::uint64_t committed_erasure_count = 0;
  entity_rows rows;
  bool keeps_rows = false;         ///< The next load needn't read the rows.
  std::set<folder> unread_folders; ///< During a load: their pages have to be read.
  /// The due reminders that can't be attempted now, and that requests may therefore pass.
  std::set<std::string> stalled_reminders;
  std::multimap<std::string, std::string> dead_reminders; ///< Store keys, by the reminder's name.
  std::map<std::string, reply_lookup> lookups;

  std::list<task> mailbox; ///< The running task, and the waiting requests.
  std::list<task> staged;  ///< Handled tasks that wait for their own or an earlier commit.
  std::optional<wakeup_state> wakeup;
  /// For the due time of each reminder behind a backlog, a revision from which on messages are
  /// late.
  std::map<std::uint64_t, revision> late_revisions;
  bool is_scheduled = false;
  bool is_running = false;
  std::uint64_t started_ms = 0; ///< The steady time of the last handler call.
  bool is_delivering = false;   ///< The running handler has a reminder or a message.
  bool prefers_request = false; ///< Requests and deliveries take turns.
  bool is_result_stale = false; ///< The running handler has seen changes that were rolled back.
  /// The last commit failed. Tasks are staged one at a time, so each failure rolls back one task.
  bool is_cautious = false;
  bool passivates = false;

  // Maintained by `entity_cache`:
  std::optional<std::list<activation*>::iterator> idle_position; ///< Set while the entity is idle.
  std::uint64_t idle_since_ms = 0;
  std::size_t cached_bytes = 0;
  std::size_t reminder_bytes = 0;        ///< A part of that, as of the last time that it was idle.
  std::optional<std::size_t> turns_left; ///< The tasks that it may run before it has to yield.

  /// Estimates the memory of `decoded` as that of a map of short strings.
  std::size_t decoded_bytes() const noexcept {
    return decoded != nullptr ? 8 * decoded->source.size() : 0;
  }
  /// Returns the number of tasks in the mailbox that a handler has taken.
  std::ptrdiff_t started_count() const noexcept {
    return is_running && !is_result_stale ? 1 : 0;
  }
  std::list<task>::iterator first_unstarted() noexcept {
    return std::next(mailbox.begin(), started_count());
  }
  bool exists() const noexcept {
    return !state.empty() || !rows.empty() || !reminders->empty();
  }
};

/// Returns false for the deliveries that `waiters::settle_delivery` applies: an erasure notice, the
/// parked questions that the notice ends, and a withdrawal.
inline bool needs_handler(const activation& entity, const task& x) {
  return !is_erasure_notice(x.inbox_key) && !is_withdrawal(x.inbox_key)
         && !(x.is_parked_question() && entity.parked.has_erasure_notice());
}

/// Returns the questions as the handler of the first task sees them.
inline question_view view_questions(const activation& entity) {
  const auto& next = entity.mailbox.front();
  return entity.questions.view(next.origin != task::source::request ? next.content : delivery{});
}

inline void remove_message(activation& entity, const std::string& inbox_key, change_set& changes) {
  changes.writes.push_back({inbox_key, {}});
  entity.parked.erase(inbox_key);
}

using activation_map = std::map<activation_id, activation>;

inline activation* find_activation(activation_map& activations, activation_id id) {
  const auto found = activations.find(id);
  return found != activations.end() ? &found->second : nullptr;
}

inline error shard_not_owned_error() {
  return make_error(errc::unreachable, "The entity's shard moved before the request was handled.");
}

/// Estimates the memory of a request, without its reply.
inline std::size_t request_size(const activation& entity, const task& request) {
  return sizeof(task) + entity.location.second.size() + request.idempotency_key.size()
         + request.content.message.size() + request.traceparent.size()
         + (request.caller ? request.caller->size() : 0);
}

} // namespace quorate::durable
