// The base of `durable_set` and `durable_world`: sets and workers without a cluster, threads or
// real time. The handlers run in the engine that a host uses, so limits, retries, reminders and
// dead letters work as usual.
#pragma once

#include <quorate/durable.hpp>
#include <quorate/durable/inspection.hpp>
#include <quorate/export.hpp>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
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

/// Messages to other sets, and jobs without a worker, are only recorded.
///
/// Thread safety: not thread-safe. Each method returns after all due reminders, messages and jobs
/// have been handled.
class QUORATE_EXPORT durable_testbed {
public:
  durable_testbed(durable_testbed&&) noexcept;
  durable_testbed& operator=(durable_testbed&&) noexcept;
  ~durable_testbed();

  /// Advances the clock, which starts at 2030-01-01 UTC. Each reminder and retry runs at its time.
  void advance(std::chrono::milliseconds duration);

  /// Returns the time that handlers see.
  std::chrono::system_clock::time_point now() const;

  /// Sets `self.caller()` for all later requests, unless their options name a caller.
  void set_caller(std::string name);

  /// Handles a request, like `durable_entities::request`. No time passes, so a request that waits
  /// fails with `not_ready`, and one whose deferred reply is still missing with `outcome_unknown`.
  template <class Message, class... Listed>
  result<reply_to<Message>> request(const entity_ref<Listed...>& receiver, const Message& message,
                                    const std::string& idempotency_key = {}) {
    quorate::detail::require_listed<Message, Listed...>();
    return quorate::detail::read_reply<reply_to<Message>>(
      run_request(receiver.set, receiver.key, quorate::detail::request_type_of<Message>(),
                  quorate::detail::write_message(message), idempotency_key));
  }
  /// Starts a request that may wait. Uses the idempotency key, `only_reads`, the caller, and the
  /// timeout, whose default is 10 s. Time passes only in `advance`.
  template <class Message, class... Listed>
  pending_reply<reply_to<Message>> start_request(const entity_ref<Listed...>& receiver,
                                                 const Message& message,
                                                 request_options options = {}) {
    quorate::detail::require_listed<Message, Listed...>();
    if (options.caller.empty())
      options.caller = caller();
    return pending_reply<reply_to<Message>>{
      begin_request(receiver.set, receiver.key, quorate::detail::request_type_of<Message>(),
                    quorate::detail::write_message(message), options)};
  }

  /// Answers an `ask` with a `Message` that `asker` has sent to another set or to a queue: the
  /// oldest to `sender`, which is the asked entity's key or a name from `jobs`. Without a `sender`,
  /// open questions precede closed ones. If no question is unanswered, delivers nothing, adds to
  /// `problems`, and returns false.
  ///
  /// A job's result passes through JSON. Its error arrives as `job_rejected`, as after the last
  /// attempt, unless it is `refused`, `key_absent` or `response_lost`. A job counts as running
  /// until it is answered, also after `postpone`, a timeout or a cancellation.
  template <class Message, class... Listed>
  bool reply(const entity_ref<Listed...>& asker, const result<reply_to<Message>>& outcome,
             const std::string& sender = {}) {
    return run_reply(asker.set, asker.key, quorate::detail::request_type_of<Message>(),
                     quorate::detail::write_reply(outcome), sender);
  }

  /// Like `durable_entities::list`.
  template <class Key>
  result<index_page<Key>> list(const index_range<Key>& range, const page_options& options = {}) {
    return quorate::detail::read_index_page<Key>(list_entries(range.bounds, options));
  }

  /// Returns an entity's stored state, if it has one.
  template <class State, class... Messages>
  std::optional<State> state(const entity_set<State, Messages...>& set,
                             const std::string& key) const {
    State out{};
    return fields::read_tagged(stored_state(set.name, key), out) ? std::optional{std::move(out)}
                                                                 : std::nullopt;
  }
  /// Returns an entity's stored rows in a table, in the order of their keys.
  template <class Key, class Row, class... Listed>
  row_list<Key, Row> rows(const table<Key, Row>& listed, const entity_ref<Listed...>& owner) const {
    row_list<Key, Row> out;
    for (const auto& [encoded, row] : stored_rows(owner.set, owner.key, listed.name)) {
      std::string_view rest = encoded;
      quorate::detail::read_row_key(rest, out.emplace_back().first);
      fields::read_tagged(row, out.back().second);
    }
    return out;
  }
  /// Returns a set's stored items: those of the entity `key`, or of all entities.
  std::vector<durable_item> items(std::string_view set, durable_item_kind kind,
                                  const std::string& key = {}) const;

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
  /// Returns all jobs that handlers have added, in order, each with its value as the message.
  const std::vector<sent_message<std::string>>& jobs() const noexcept;
  /// Returns what `durable_options::on_problem` would have received, invalid options, the failed
  /// attempts of jobs, and the failures of `reply`.
  const std::vector<error>& problems() const noexcept;
  /// Returns the lines of `durable_context::log`.
  const std::vector<std::string>& log() const noexcept;

  /// @cond
  // The methods without their types, for the service's client.
  using shared_outcome = std::shared_ptr<std::optional<result<std::string>>>;
  shared_outcome begin_request(std::string_view set, const std::string& key,
                               const quorate::detail::request_type& type,
                               const result<std::string>& message, const request_options& options,
                               client::callback<std::string> done = nullptr);
  /// Advances the clock until the request has its outcome.
  result<std::string> await(const shared_outcome& outcome);
  result<quorate::detail::index_entries> list_entries(const quorate::detail::index_bounds& range,
                                                      const page_options& options);
  /// @endcond

protected:
  durable_testbed();

  /// Abort the process with the error for which a cluster would refuse the types.
  void add_set(const std::string& name, quorate::detail::durable_program program,
               const durable_options& options);
  void add_worker(const std::string& queue_name, std::vector<quorate::detail::job_handler> handlers,
                  const work_options& options);
  void add_problem(error problem);
  const std::string& caller() const noexcept;

  result<std::string> run_request(std::string_view set, const std::string& key,
                                  const quorate::detail::request_type& type,
                                  const result<std::string>& message,
                                  const std::string& idempotency_key);
  shared_outcome begin_question(std::string_view set, const std::string& key,
                                const quorate::detail::request_type& type,
                                const result<std::string>& message, const std::string& sender,
                                const std::string& sender_set);

private:
  bool run_reply(std::string_view set, const std::string& key,
                 const quorate::detail::request_type& type, const result<std::string>& reply,
                 const std::string& sender);
  std::string stored_state(std::string_view set, const std::string& key) const;
  std::vector<std::pair<std::string, std::string>> stored_rows(std::string_view set,
                                                               const std::string& key,
                                                               std::string_view table_name) const;
  const std::vector<sent_message<std::string>>& messages() const noexcept;

  class QUORATE_LOCAL host;
  std::unique_ptr<host> host_;
};

} // namespace quorate::testing
