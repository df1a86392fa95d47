// Tests the handlers of durable entities without a cluster, threads or real time. The handlers run
// in the engine that a host uses, so limits, retries, reminders and dead letters work as usual.
//
//   quorate::testing::durable_set subject{orders, order_behavior()};
//   subject.request("o1", place{{{"tea", 1}}, 100});
//   subject.reply<reserve>("o1", {}, "tea");
//   subject.advance(std::chrono::minutes{1});
//   EXPECT_EQ(subject.state("o1")->status, phase::expired);
//   EXPECT_EQ(subject.sent<settle>().size(), 1U);
#pragma once

#include <quorate/durable.hpp>
#include <quorate/durable/inspection.hpp>
#include <quorate/export.hpp>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace quorate::testing {

/// A message or a typed job that a handler has sent.
template <class Message>
struct sent_message {
  std::string set{}; ///< The receiver's set, or the job's queue.
  std::string key{}; ///< The receiver's key, or the job's name.
  Message message{};
};

/// The outcome of a request or question that may wait.
template <class Reply>
class pending_reply {
public:
  /// @cond
  explicit pending_reply(std::shared_ptr<const std::optional<result<std::string>>> outcome) noexcept
    : outcome_(std::move(outcome)) {
    // nop
  }
  /// @endcond

  bool is_waiting() const noexcept {
    return !outcome_->has_value();
  }
  /// Returns `not_ready` while the message waits.
  result<Reply> get() const {
    return quorate::detail::read_reply<Reply>(outcome_->value_or(make_error(errc::not_ready)));
  }

private:
  std::shared_ptr<const std::optional<result<std::string>>> outcome_;
};

/// The part of `durable_set` that doesn't depend on its types.
///
/// Thread safety: not thread-safe. Each method returns after the set has handled all due reminders
/// and all messages to its own entities.
class QUORATE_EXPORT durable_set_base {
public:
  durable_set_base(durable_set_base&&) noexcept;
  durable_set_base& operator=(durable_set_base&&) noexcept;
  ~durable_set_base();

  /// Advances the clock, which starts at 2030-01-01 UTC. Each reminder and retry runs at its time.
  void advance(std::chrono::milliseconds duration);

  /// Sets `self.caller()` for all later requests, unless their options name a caller.
  void set_caller(std::string name);

  /// Returns the stored items of the entity `key`, or of all entities.
  std::vector<durable_item> items(durable_item_kind kind, const std::string& key = {}) const;
  /// Returns all jobs that handlers have added, in order, each with its value as the message.
  const std::vector<sent_message<std::string>>& jobs() const noexcept;
  /// Returns what `durable_options::on_problem` would have received, invalid options, and the
  /// failures of `reply`.
  const std::vector<error>& problems() const noexcept;
  /// Returns the lines of `durable_context::log`.
  const std::vector<std::string>& log() const noexcept;

  /// Returns the entity's stored rows in a table, in the order of their keys.
  template <class Key, class Row>
  row_list<Key, Row> rows(const table<Key, Row>& listed, const std::string& key) const {
    row_list<Key, Row> out;
    for (const auto& [encoded, row] : stored_rows(listed.name, key)) {
      std::string_view rest = encoded;
      quorate::detail::read_row_key(rest, out.emplace_back().first);
      fields::read_tagged(row, out.back().second);
    }
    return out;
  }

  /// @cond
  struct message_type {
    const quorate::detail::type_description& message;
    const quorate::detail::type_description& reply;
  };
  /// @endcond

protected:
  using shared_outcome = std::shared_ptr<std::optional<result<std::string>>>;

  /// Aborts the process with the error for which `durable_entities::join` would refuse the types.
  durable_set_base(const std::string& name, quorate::detail::durable_program program,
                   const durable_options& options);

  template <class Message>
  static message_type type_of() {
    return {quorate::detail::description_of<Message>(),
            quorate::detail::description_of<reply_to<Message>>()};
  }

  result<void> check_set(std::string_view set) const;
  result<std::string> run_request(const std::string& key, const message_type& type,
                                  const result<std::string>& message,
                                  const std::string& idempotency_key);
  result<std::string> run_question(const std::string& key, const message_type& type,
                                   const result<std::string>& message, const std::string& sender,
                                   const std::string& sender_set);
  shared_outcome begin_request(const std::string& key, const message_type& type,
                               const result<std::string>& message, const request_options& options);
  shared_outcome begin_question(const std::string& key, const message_type& type,
                                const result<std::string>& message, const std::string& sender,
                                const std::string& sender_set);
  bool run_reply(const std::string& key, const message_type& type, const result<std::string>& reply,
                 const std::string& sender);
  std::string stored_state(const std::string& key) const;
  const std::vector<sent_message<std::string>>& messages() const noexcept;

private:
  std::vector<std::pair<std::string, std::string>> stored_rows(std::string_view table_name,
                                                               const std::string& key) const;

  class QUORATE_LOCAL host;
  std::unique_ptr<host> host_;
};

/// A set of durable entities for unit tests. Messages to other sets and jobs are only recorded.
template <class State>
class durable_set : public durable_set_base {
public:
  /// Only the options for retries, for the retention of replies and for waiters apply.
  durable_set(const std::string& name, const durable_behavior<State>& behavior,
              const durable_options& options = {})
    : durable_set_base(name, behavior.to_program(), options) {
    // nop
  }
  /// Also checks that the behavior handles each of the set's messages.
  template <class... Messages>
  durable_set(const entity_set<State, Messages...>& set, const durable_behavior<State>& behavior,
              const durable_options& options = {})
    : durable_set_base(std::string{set.name}, behavior.template to_program<Messages...>(),
                       options) {
    // nop
  }

  /// Handles a request, like `durable_entities::request`. Fails with `not_ready` instead of
  /// waiting.
  template <class Message>
  result<reply_to<Message>> request(const std::string& key, const Message& message,
                                    const std::string& idempotency_key = {}) {
    return quorate::detail::read_reply<reply_to<Message>>(run_request(
      key, type_of<Message>(), quorate::detail::write_message(message), idempotency_key));
  }
  /// Handles a request to an entity of an `entity_set`, which must be this set.
  template <class Message, class... Listed>
  result<reply_to<Message>> request(const entity_ref<Listed...>& receiver, const Message& message,
                                    const std::string& idempotency_key = {}) {
    quorate::detail::require_listed<Message, Listed...>();
    if (const auto valid = check_set(receiver.set); !valid)
      return valid.error();
    return request(receiver.key, message, idempotency_key);
  }

  /// Starts a request that may wait. Uses the idempotency key, `only_reads`, the caller, and the
  /// timeout, whose default is 10 s. Time passes only in `advance`.
  template <class Message>
  pending_reply<reply_to<Message>> start_request(const std::string& key, const Message& message,
                                                 const request_options& options = {}) {
    return pending_reply<reply_to<Message>>{
      begin_request(key, type_of<Message>(), quorate::detail::write_message(message), options)};
  }
  /// Like `deliver`, for a question that may wait.
  template <class Message>
  pending_reply<reply_to<Message>> start_question(const std::string& key, const Message& message,
                                                  const std::string& sender,
                                                  const std::string& sender_set = "_test") {
    return pending_reply<reply_to<Message>>{begin_question(
      key, type_of<Message>(), quorate::detail::write_message(message), sender, sender_set)};
  }

  /// Delivers a message from the entity `sender` of another set, and returns the reply that `ask`
  /// would get. Fails with `deadline_exceeded` if the message still waits: for another attempt, or
  /// for a change of the entity.
  template <class Message>
  result<reply_to<Message>> deliver(const std::string& key, const Message& message,
                                    const std::string& sender,
                                    const std::string& sender_set = "_test") {
    return quorate::detail::read_reply<reply_to<Message>>(run_question(
      key, type_of<Message>(), quorate::detail::write_message(message), sender, sender_set));
  }

  /// Answers an `ask` with a `Message` that the entity `key` has sent to another set or a queue:
  /// the oldest to `sender`, which is the asked entity's key or a name from `jobs`. Without a
  /// `sender`, open questions precede closed ones. If no question is unanswered, delivers nothing,
  /// adds to `problems`, and returns false.
  ///
  /// A job's result passes through JSON. Its error arrives as `job_rejected`, as after the last
  /// attempt, unless it is `refused`, `key_absent` or `response_lost`. A job counts as running
  /// until it is answered, also after `postpone`, a timeout or a cancellation.
  template <class Message>
  bool reply(const std::string& key, const result<reply_to<Message>>& outcome,
             const std::string& sender = {}) {
    result<std::string> bytes = std::string{};
    if (!outcome)
      bytes = outcome.error();
    else if constexpr (!std::is_void_v<reply_to<Message>>)
      bytes = fields::write_tagged(*outcome);
    return run_reply(key, type_of<Message>(), bytes, sender);
  }

  /// Returns the entity's stored state, if it has one.
  std::optional<State> state(const std::string& key) const {
    State out{};
    return fields::read_tagged(stored_state(key), out) ? std::optional{std::move(out)}
                                                       : std::nullopt;
  }

  /// Returns all messages, and then all jobs, of the type `Message` that handlers have sent.
  template <class Message>
  std::vector<sent_message<Message>> sent() const {
    std::vector<sent_message<Message>> out;
    for (const auto& each : messages())
      if (Message message{}; fields::read_tagged(each.message, message))
        out.push_back({each.set, each.key, std::move(message)});
    for (const auto& each : jobs())
      if (auto message = quorate::detail::read_job<Message>(each.key, each.message);
          message && *message)
        out.push_back({each.set, each.key, std::move(**message)});
    return out;
  }
};

} // namespace quorate::testing
