// The entity that a durable entity's handler receives, and the handler's actions.
#pragma once

#include <quorate/durable/description.hpp>
#include <quorate/durable/names.hpp>
#include <quorate/durable/question.hpp>
#include <quorate/durable/schema.hpp>
#include <quorate/durable/table.hpp>
#include <quorate/export.hpp>
#include <quorate/queue.hpp>
#include <quorate/result.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

namespace quorate {

/// Returns a refusal like `refuse`, but with the code `not_found`, which is status 404 in HTTP.
[[nodiscard]] inline error not_found(std::string reason) {
  return {errc::not_found, std::move(reason)};
}

/// The maximum size of `durable_context::caller`.
inline constexpr std::size_t caller_bytes_max = 1'024;

namespace detail {

template <class Rep, class Period>
using if_not_milliseconds = std::enable_if_t<
  !std::is_convertible_v<std::chrono::duration<Rep, Period>, std::chrono::milliseconds>>;

} // namespace detail

/// The actions of a handler. They are committed together with the state if the handler succeeds. An
/// invalid argument, or an exceeded limit, fails the whole handler call.
///
/// Thread safety: valid only during the handler call, on its thread.
class QUORATE_EXPORT durable_context {
public:
  class call;
  explicit durable_context(call& current) noexcept : call_(current) {
    // nop
  }
  durable_context(const durable_context&) = delete;
  durable_context& operator=(const durable_context&) = delete;

  /// Returns the entity's key.
  const std::string& key() const noexcept;
  /// Returns the request's idempotency key, or an empty string.
  const std::string& idempotency_key() const noexcept;
  /// Returns the key of the entity that has sent the message or the reply, or the name of the job
  /// that has replied. Empty for a request, a reminder, and a message from a host of 0.4.0.
  const std::string& sender() const noexcept;
  /// Returns the set of the `sender`, or the job's queue.
  const std::string& sender_set() const noexcept;
  /// Returns the `traceparent` that this call's messages and jobs carry, or an empty string.
  const std::string& traceparent() const noexcept;
  /// Returns the `tracestate` that accompanies the `traceparent`, or an empty string.
  const std::string& tracestate() const noexcept;
  /// Returns the name of the request's caller: the result of `durable_service::authenticate`, the
  /// cluster's user at an HTTP port, or `request_options::caller`. **Empty for an anonymous
  /// request**, and for every message, reply and reminder.
  const std::string& caller() const noexcept;
  /// Returns the time at which the handler call started.
  std::chrono::system_clock::time_point now() const noexcept;
  /// Returns the cursor for a stream's next event, given the last one, or zero before the first.
  /// The cursor is above `last`, and at least `now()` in microseconds. So it is also above the
  /// cursors that readers have kept from before an erasure, an import or a restore.
  std::uint64_t next_cursor(std::uint64_t last) const noexcept;
  /// Returns a random number. It comes from a cryptographic generator, except in a `durable_set` or
  /// a simulation, where the numbers repeat with the seed.
  std::uint64_t random() const noexcept;
  /// Returns a random number from 0 to `bound - 1`. `bound` must not be zero.
  std::uint64_t random(std::uint64_t bound) const;
  /// Adds a line to the process's log once the call's outcome is durable, together with the set,
  /// the key and the message. A call that waits or is rolled back logs nothing. Limited to 100
  /// lines of 4 KiB per call.
  void log(std::string_view text) const;

  /// A handler returns this error to make its request or question wait. The call's changes are
  /// discarded, and the handler runs again after the entity's next change (docs/waiting.md).
  [[nodiscard]] error wait() const;
  /// Like `wait`, but the handler also runs again at `time`, which must not be before `now`.
  template <class Duration>
  [[nodiscard]] error wait_until(
    std::chrono::time_point<std::chrono::system_clock, Duration> time) const {
    return wait_for(delay_until(time));
  }
  /// Like `wait`, for waiters that need the same thing, such as a permit. The waiters with this
  /// type of message form a line, and only the first runs again. When it stops waiting, the next
  /// runs.
  [[nodiscard]] error wait_in_line() const {
    return in_line(wait());
  }
  /// Like `wait_in_line`, but the first of the line also runs again at its `time`.
  template <class Duration>
  [[nodiscard]] error wait_in_line_until(
    std::chrono::time_point<std::chrono::system_clock, Duration> time) const {
    return in_line(wait_until(time));
  }

  /// A handler returns this value after `ask`. The call's changes are committed, and its caller
  /// waits until the handler of a question's outcome calls `reply` (docs/replies.md).
  [[nodiscard]] error reply_later();
  /// Answers the request or question of the type `Message` whose handler has returned
  /// `reply_later`, and has asked the question whose outcome is being handled. Later questions of
  /// that chain may answer too. An error doesn't discard this call's changes. Returns false, and
  /// does nothing, if no such request waits.
  template <class Message>
  bool reply(const result<reply_to<Message>>& outcome = {}) {
    return send_deferred(detail::description_of<Message>(), detail::write_reply(outcome));
  }

  /// Returns the entity's rows in a table that the behavior uses.
  template <class Key, class Row>
  table_writer<Key, Row> operator[](const table<Key, Row>& rows) {
    return {*this, rows};
  }
  /// Likewise, for a handler that only reads.
  template <class Key, class Row>
  table_reader<Key, Row> operator[](const table<Key, Row>& rows) const {
    return {*this, rows};
  }

  /// Delivers `message` to this entity once, no earlier than after `delay`, even if the entity is
  /// passivated or has moved by then. Replaces the reminder of that name.
  template <class Message>
  void set_reminder(const std::string& name, std::chrono::milliseconds delay,
                    const Message& message) {
    add_reminder(name, delay, false, detail::description_of<Message>(),
                 detail::write_message(message));
  }
  /// Takes any other duration, such as `deadline - self.now()`, and rounds it up.
  template <class Rep, class Period, class Message,
            class = detail::if_not_milliseconds<Rep, Period>>
  void set_reminder(const std::string& name, std::chrono::duration<Rep, Period> delay,
                    const Message& message) {
    set_reminder(name, std::chrono::ceil<std::chrono::milliseconds>(delay), message);
  }
  /// Delivers `message` no earlier than at `time`, or immediately if `time` has passed.
  template <class Duration, class Message>
  void set_reminder(const std::string& name,
                    std::chrono::time_point<std::chrono::system_clock, Duration> time,
                    const Message& message) {
    set_reminder(name, delay_until(time), message);
  }
  /// Like `set_periodic_reminder`, at the occurrences of a schedule's rule (docs/queues.md),
  /// such as `0 9 * * MON-FRI Europe/Berlin`. Setting the same rule again keeps the due time.
  template <class Message>
  void set_cron_reminder(const std::string& name, std::string_view rule, const Message& message) {
    add_cron_reminder(name, rule, detail::description_of<Message>(),
                      detail::write_message(message));
  }
  /// Like `set_reminder`, but repeats every `period` until it is cancelled or replaced.
  /// Occurrences that were missed are delivered as one.
  template <class Message>
  void set_periodic_reminder(const std::string& name, std::chrono::milliseconds period,
                             const Message& message) {
    add_reminder(name, period, true, detail::description_of<Message>(),
                 detail::write_message(message));
  }
  /// Cancels a reminder if it exists, even if it is already due or dead-lettered.
  void cancel_reminder(std::string name);
  /// Returns the due times of the entity's reminders by their names, with this call's changes. A
  /// reminder is listed while its handler runs. Expiries, timeouts and dead letters aren't.
  std::map<std::string, std::chrono::system_clock::time_point> reminders() const;

  /// Lets the entity expire: after `delay`, it is erased as by `durable_entity::erase`, but
  /// keeps all dead letters. Replaces an earlier expiry, so calling it in each handler expires idle
  /// entities.
  void erase_after(std::chrono::milliseconds delay);
  /// Takes any other duration, and rounds it up.
  template <class Rep, class Period, class = detail::if_not_milliseconds<Rep, Period>>
  void erase_after(std::chrono::duration<Rep, Period> delay) {
    erase_after(std::chrono::ceil<std::chrono::milliseconds>(delay));
  }
  /// Cancels `erase_after`.
  void cancel_erase();

  /// Delivers `message` to an entity of the same set exactly once, after this entity's earlier
  /// messages to that entity. The reply is discarded.
  template <class Message>
  void send(const std::string& receiver, const Message& message) {
    add_message(std::nullopt, receiver, false, detail::description_of<Message>(),
                detail::write_message(message));
  }
  /// Sends to an entity of another set. The message waits in the store until a process hosts `set`.
  template <class Message>
  void send(const std::string& set, const std::string& receiver, const Message& message) {
    add_message(set, receiver, false, detail::description_of<Message>(),
                detail::write_message(message));
  }
  /// Sends to an entity of an `entity_set`, as in `send(stocks["tea"], restock{5})`.
  template <class Message, class... Listed>
  void send(const entity_ref<Listed...>& receiver, const Message& message) {
    detail::require_listed<Message, Listed...>();
    send(std::string{receiver.set}, receiver.key, message);
  }

  /// Like `send`, but the outcome comes back exactly once to the handler from `on_reply<Message>`:
  /// the reply, a refusal, the error with which the message was dead-lettered, or `key_absent` if
  /// an operator has removed it.
  template <class Message, class... Listed>
  void ask(const entity_ref<Listed...>& receiver, const Message& message,
           const question_options& question = unnamed()) {
    detail::require_listed<Message, Listed...>();
    const auto bytes = detail::write_message(message);
    add_message(std::string{receiver.set}, receiver.key, true, detail::description_of<Message>(),
                bytes);
    add_question({}, {}, detail::description_of<Message>(), bytes, question);
  }
  /// Adds a typed job, and returns its name. The outcome comes back exactly once to the handler
  /// from `on_reply<Message>`: the result; `job_rejected` with the last error, if the job is
  /// dead-lettered; `key_absent`, if the job is cancelled; or `response_lost`, if the job is done
  /// but its result is unreadable or didn't fit into a full store.
  template <class Message, class... Listed>
  std::string ask(const job_queue<Listed...>& jobs, const Message& message,
                  const job_options& options = {}) {
    return ask(jobs, message, unnamed(), options);
  }
  /// Asks a queue, with a name or a timeout.
  template <class Message, class... Listed>
  std::string ask(const job_queue<Listed...>& jobs, const Message& message,
                  const question_options& question, const job_options& options = {}) {
    detail::require_listed<Message, Listed...>();
    const auto bytes = detail::write_message(message);
    auto job_name = add_job(jobs.name, true, detail::description_of<Message>(), bytes, options);
    add_question(jobs.name, job_name, detail::description_of<Message>(), bytes, question);
    return job_name;
  }
  /// Closes the open question of that name, and returns whether there was one. Its job starts no
  /// further attempt; its message is still delivered, but doesn't wait. The outcome goes to
  /// `on_late_reply`. A question of the same handler call is never sent.
  bool cancel_question(const std::string& name);
  /// Likewise for all open questions, with or without a name. Each counts against the limit of 128
  /// messages and jobs.
  void cancel_questions();
  /// Returns the number of questions whose outcomes `on_reply` has yet to get.
  std::size_t open_questions() const noexcept;
  /// Returns the name of the question whose outcome is being handled, or an empty string.
  std::string question_name() const;

  /// Adds a job like `queue::add`. Use jobs for side effects and for slow work. If the job has a
  /// value and its name is taken, the call fails with `precondition_failed`, and changes nothing.
  /// A job without a value is a duplicate of the job that has its name.
  void enqueue(const std::string& queue_name, const std::string& job_name, const std::string& value,
               const job_options& options = {});
  /// Adds a typed job, and returns its name, which is unique.
  template <class Message, class... Listed>
  std::string enqueue(const job_queue<Listed...>& jobs, const Message& message,
                      const job_options& options = {}) {
    detail::require_listed<Message, Listed...>();
    return add_job(jobs.name, false, detail::description_of<Message>(),
                   detail::write_message(message), options);
  }

  /// Removes the entity from this process's cache as soon as the entity is idle.
  void passivate() noexcept;

protected:
  ~durable_context() = default;
  void cancel_all_reminders() noexcept;
  bool is_request() const noexcept;
  /// Returns whether a handler's error is from `reply_later`, which makes its call a success.
  bool accept_deferral(const error& returned) const;
  /// Fails the call like an invalid action.
  void fail_call(const error& mistake) const;

private:
  friend class detail::table_access;

  /// Computes in floating point, because a caller's time may be at the limit of its type.
  template <class Duration>
  std::chrono::milliseconds delay_until(
    std::chrono::time_point<std::chrono::system_clock, Duration> time) const {
    using wide = std::chrono::duration<long double, std::milli>;
    const auto delay = wide{time.time_since_epoch()} - wide{now().time_since_epoch()};
    return std::chrono::ceil<std::chrono::milliseconds>(std::clamp(delay, wide{-1}, wide{1e15}));
  }

  error wait_for(std::chrono::milliseconds delay) const;
  error in_line(error waiting) const;
  bool send_deferred(const detail::type_description& type, result<std::string> outcome);
  void add_cron_reminder(std::string name, std::string_view rule,
                         const detail::type_description& type, result<std::string> message);
  void add_reminder(std::string name, std::chrono::milliseconds delay, bool is_periodic,
                    const detail::type_description& type, result<std::string> message);
  void add_message(std::optional<std::string> set, std::string receiver, bool expects_reply,
                   const detail::type_description& type, result<std::string> message);
  std::string add_job(std::string_view queue_name, bool expects_reply,
                      const detail::type_description& type, const result<std::string>& message,
                      const job_options& options);
  void add_question(std::string_view queue_name, const std::string& job_name,
                    const detail::type_description& type, const result<std::string>& message,
                    const question_options& options);

  call& call_;
};

template <class State>
class durable_behavior;

/// The entity that a handler receives.
template <class State>
class durable_entity final : public durable_context {
public:
  using durable_context::durable_context;

  /// Returns the state, which is `State{}` for a new entity. This call creates a new entity, unless
  /// the handler fails or erases it. An existing state is written if the handler changes it.
  State& state() noexcept {
    is_state_used_ = true;
    return state_;
  }
  /// `self->field` is short for `self.state().field`.
  State* operator->() noexcept {
    return &state();
  }
  /// Returns the state to a handler that only reads.
  const State& state() const noexcept {
    return *readable_;
  }
  /// Likewise.
  const State* operator->() const noexcept {
    return readable_;
  }
  /// Returns whether the entity had a stored state before this call, and hasn't been erased since.
  bool exists() const noexcept {
    return exists_;
  }
  /// Writes the state even if it is unchanged: for example in its current version, or after
  /// `erase`.
  void save() noexcept {
    is_saved_ = true;
  }
  /// Deletes the state, the rows and the reminders, closes the open questions, and ends the waits
  /// for this entity. Pending and dead-lettered messages stay. The next message finds a new entity.
  void erase() {
    state_ = State{};
    unchanged_ = fields::write_tagged(state_).value_or("");
    is_erased_ = true;
    exists_ = is_saved_ = is_state_used_ = false;
    cancel_all_reminders();
  }

private:
  friend class durable_behavior<State>;

  State state_{};
  const State* readable_ = &state_; ///< Handlers that only read share another object.
  std::string unchanged_;           ///< The encoded state after it was loaded or erased.
  bool exists_ = false;
  bool is_erased_ = false;
  bool is_saved_ = false;
  bool is_state_used_ = false;
};

} // namespace quorate
