// The input and the output of one handler call.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/result.hpp"
#include "quorate/trace.hpp"
#include "messages/txn.hpp"
#include "runtime/durable/callers.hpp"
#include "runtime/durable/records.hpp"
#include "runtime/durable/reminder_table.hpp"
#include "runtime/durable/row_set.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::durable {

/// Identifies an entity from its activation to its passivation.
using activation_id = strong<struct durable_activation_tag, std::uint64_t>;

/// Identifies a request to an entity. Chosen by the host.
using call_id = strong<struct durable_call_tag, std::uint64_t>;

struct incoming_request {
  std::string idempotency_key; ///< Empty: the request isn't deduplicated.
  shared_bytes message;
  std::uint64_t hash = 0; ///< Detects the reuse of an idempotency key. Zero matches every hash.
  std::optional<std::size_t> type_index{}; ///< In `message_types`, unless the type is unknown.
  std::string traceparent{};
  waiter_id waiter{}; ///< Unless it is set, a handler's wait fails the request with `not_ready`.
  std::uint64_t arrived_ms = 0; ///< When the request reached this process; zero if that is unknown.
  std::uint64_t start_by_ms = UINT64_MAX; ///< The request fails with `overloaded` at this time.
  /// The caller maps errors to HTTP statuses, so an invalid action must not look like its mistake.
  bool hides_mistakes = false;
  caller_name caller{};
  bool allows_stale = false; ///< The reply needs no `read_fence`.
  bool awaits_reply = false; ///< See `extended_request`.
};

/// The ids of an entity's open questions, by their names.
using question_names = std::map<std::string, std::string>;

/// An entity's questions at the start of a handler call.
struct question_view {
  std::size_t open_count = 0; ///< Without the question whose outcome is being handled.
  std::shared_ptr<const question_names> names{}; ///< May be null.

  // For a reply:
  std::string id{};
  std::optional<question_record> answered{}; ///< Unset if the question has no record.
  bool is_timeout = false;
  bool is_late = false;                             ///< The question was closed before.
  std::shared_ptr<const deferred_reply> deferred{}; ///< The reply that the handler may send.
};

/// A state in the handler's own type. Handlers that only read share it until the state changes.
struct decoded_state {
  shared_bytes source;
  std::shared_ptr<const void> value;

  bool is_of(const shared_bytes& state) const noexcept {
    return state.view().data() == source.view().data() && state.size() == source.size();
  }
};

struct invocation {
  activation_id activation{};
  std::string key;
  revision token{};   ///< The fencing token of the entity's shard.
  shared_bytes state; ///< Empty: the entity has no stored state.
  shared_bytes message;
  std::string idempotency_key;
  std::uint64_t wall_ms = 0;
  kv::envelope envelope{}; ///< Set for a reminder or message. Its content is `message`.
  std::optional<std::size_t> type_index{}; ///< That of the `incoming_request`, if any.
  /// The pair is unique among all handler calls.
  std::pair<std::uint64_t, std::uint64_t> unique_id{};
  call_id call{}; ///< Zero for a reminder or message.
  question_view questions{};
  std::string traceparent{};
  bool is_reminder = false;
  std::shared_ptr<const row_set> rows{};          ///< May be null.
  std::shared_ptr<const decoded_state> decoded{}; ///< Null, or decoded from `state`.
  shared_reminders reminders = share_reminders({});
  std::string tracestate{}; ///< Apart from `traceparent`, because handlers see both.
  std::string caller{};
  bool has_payloads = false;      ///< The history needs the result's `call_payload`s.
  bool has_seeded_random = false; ///< For tests: `unique_id` seeds the handler's random numbers.
};

struct layout;

/// A value in the handler's own type, whose layout outlives the engine.
struct call_payload {
  const layout* type = nullptr;
  shared_bytes tagged{};
};

struct outgoing_message {
  std::string set;
  std::string key;
  shared_bytes message;
  std::string layout{};       ///< Set for a message to another set.
  std::string question_tag{}; ///< The message's tag, if the sender expects a reply.
  std::string question_id{};
};

/// Accompanies a message or a job whose sender expects a reply.
struct outgoing_question {
  std::string id;
  question_record record;
  bool precedes_erasure = false; ///< The same call has erased the entity afterwards.
  bool is_from_hook = false;

  /// Returns whether the question's handler may send the deferred reply of the asking call.
  bool may_reply() const noexcept {
    return !precedes_erasure && !is_from_hook;
  }
};

enum class failure_kind : std::uint8_t {
  attempt,
  /// This process can't read the message or the state, but another release may. A delivery waits,
  /// and a request's failure isn't stored under its idempotency key.
  unknown_type,
  permanent, ///< The receiver can never accept the delivery, which is dead-lettered at once.
  /// A mistake of the service. A request's failure is reported, and isn't stored under its
  /// idempotency key, so that a retry succeeds after the fix. A delivery uses up an attempt.
  invalid_action,
};

struct handler_result {
  /// If set, nothing is changed. `errc::refused` and `errc::not_found` end a delivery without
  /// another attempt. `errc::not_ready` makes a request or a question wait.
  error failure{};
  failure_kind kind = failure_kind::attempt;
  shared_bytes reply{};
  std::optional<shared_bytes> state{}; ///< The new state, if it changed. Empty bytes delete it.
  /// Deletes all reminders and rows, before `reminders` and `rows` are applied.
  bool erases = false;
  reminder_list reminders{}; ///< In call order; see `reminder_cancellation`.
  std::vector<outgoing_message> messages{};
  std::vector<kv::txn_block> jobs{}; ///< From `queues::add_job`.
  bool passivates = false;
  std::vector<error> problems{}; ///< Mistakes that don't fail the call.
  std::string reply_layout{};    ///< For a question, whose `reply` is a local value.
  /// In a set with a database, `state` is written even if it is unchanged, to renew its JSON.
  bool renews_json = false;
  std::vector<outgoing_question> questions{};     ///< In call order.
  std::vector<std::string> cancelled_questions{}; ///< The ids of questions from earlier calls.
  std::string traceparent{};                      ///< For the call's messages and its reply.
  /// Comes back in `effects::committed_calls` if the call's outcome becomes durable. May be null.
  std::shared_ptr<committed_call> report{};
  row_changes rows{};
  /// With `not_ready`, the delay after which the handler runs again even without a change.
  std::optional<std::uint64_t> wait_delay_ms{};
  std::string line{}; ///< With `not_ready`, the line that the waiter joins, if any.
  std::shared_ptr<const decoded_state> decoded{}; ///< For the entity's next invocation.
  bool cancels_questions = false; ///< All open questions of earlier calls are cancelled.
  call_payload received{};        ///< The message, or the reply to a question.
  call_payload replied{};
  /// Set if the handler leaves its reply to its questions, of which one `may_reply`. The handler
  /// provides the tag, and for a request a key.
  std::shared_ptr<const deferred_reply> defers{};
  /// The reply to `question_view::deferred`, in the form that `reply` would have.
  std::optional<result<shared_bytes>> deferred_outcome{};

  std::size_t output_count() const noexcept {
    return messages.size() + jobs.size() + cancelled_questions.size();
  }
};

} // namespace quorate::durable
