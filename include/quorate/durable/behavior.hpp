// The handlers of durable entities, and what a handler can do.
#pragma once

#include <quorate/durable/description.hpp>
#include <quorate/durable/names.hpp>
#include <quorate/durable/question.hpp>
#include <quorate/durable/schema.hpp>
#include <quorate/export.hpp>
#include <quorate/queue.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace quorate {

/// Returns a refusal like `refuse`, but with the code `not_found`, which is status 404 in HTTP.
inline error not_found(std::string reason) {
  return {errc::not_found, std::move(reason)};
}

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
  /// Returns the time at which the handler call started.
  std::chrono::system_clock::time_point now() const noexcept;

  /// Delivers `message` to this entity once, no earlier than after `delay`, even if the entity is
  /// passivated or has moved by then. Replaces the reminder of that name.
  template <class Message>
  void set_reminder(const std::string& name, std::chrono::milliseconds delay,
                    const Message& message) {
    add_reminder(name, delay, false, detail::description_of<Message>(),
                 detail::write_message(message));
  }
  /// Like `set_reminder`, but repeats every `period` until it is cancelled, replaced or
  /// dead-lettered. Occurrences that were missed are delivered as one.
  template <class Message>
  void set_periodic_reminder(const std::string& name, std::chrono::milliseconds period,
                             const Message& message) {
    add_reminder(name, period, true, detail::description_of<Message>(),
                 detail::write_message(message));
  }
  /// Cancels a reminder if it exists, even if it is already due or dead-lettered.
  void cancel_reminder(std::string name);

  /// Lets the entity expire: after `delay`, it is erased as by `durable_entity::erase`. Replaces
  /// an earlier expiry, so calling it in each handler expires idle entities.
  void erase_after(std::chrono::milliseconds delay);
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
  /// but its result is unreadable or didn't fit into a full store. Needs feature level 6.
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
  /// Closes the open question of that name, and returns whether there was one. Its job is deleted
  /// unless it is running; its message is still delivered. The outcome goes to `on_late_reply`. A
  /// question of the same handler call is never sent.
  bool cancel_question(const std::string& name);
  /// Returns the number of questions whose outcomes `on_reply` has yet to get.
  std::size_t open_questions() const noexcept;
  /// Returns the name of the question whose outcome is being handled, or an empty string.
  std::string question_name() const;

  /// Adds a job like `queue::add`. Use jobs for side effects and for slow work. If the queue
  /// already has a job of that name, the new job is dropped, and `durable_options::on_problem` is
  /// called.
  void enqueue(const std::string& queue_name, const std::string& job_name, const std::string& value,
               const job_options& options = {});
  /// Adds a typed job, and returns its name. The name is unique, so the job is never dropped.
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

private:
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

  /// Returns the state, which is `State{}` for a new entity. It is written if the handler changes
  /// it, or uses it in a request that has an idempotency key and no reply.
  State& state() noexcept {
    is_state_used_ = true;
    return state_;
  }
  /// `self->field` is short for `self.state().field`.
  State* operator->() noexcept {
    return &state();
  }
  /// Returns whether the entity had a stored state before this call, and hasn't been erased since.
  bool exists() const noexcept {
    return exists_;
  }
  /// Writes the state even if the handler doesn't change it. Call it after an assignment whose
  /// value may equal the field's default: otherwise a later release with another default changes
  /// the value.
  void save() noexcept {
    is_saved_ = true;
  }
  /// Deletes the state, the reminders and the dead letters, and closes the open questions. The next
  /// message finds a new entity.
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
  std::string unchanged_; ///< The encoded state after it was loaded or erased.
  bool exists_ = false;
  bool is_erased_ = false;
  bool is_saved_ = false;
  bool is_state_used_ = false;
};

namespace detail {

enum class reply_handler_kind { plain, with_question, late };

/// A `durable_behavior` without its types.
struct durable_program {
  /// A tagged value, and the index of its type in `states` or `messages`.
  struct value {
    std::size_t type_index = 0;
    std::string_view bytes{};
  };
  struct reply_input {
    result<std::string> answer;
    std::string_view question{};
  };
  struct output {
    std::optional<result<std::string>> reply{}; ///< Unset: an input couldn't be decoded.
    std::optional<std::string> state{};         ///< Unset: unchanged. Empty: deleted.
  };

  template <class T>
  static const type_description* type_of() {
    static_assert(fields::has_schema<T>::value,
                  "quorate: a durable entity's state and messages need QUORATE_SCHEMA.");
    return &description_of<T>();
  }

  std::vector<const type_description*> states; ///< Starts with the type that is written.
  std::vector<const type_description*> messages;
  std::vector<const type_description*> replies; ///< One for each message.
  std::function<output(durable_context::call&, value state, value message)> run;
  std::vector<const type_description*> questions; ///< The messages with a handler for their reply.
  std::vector<json_type> answers;                 ///< The reply to each question.
  std::function<output(durable_context::call&, value state, std::size_t question_index,
                       const reply_input& reply)>
    run_reply;
  std::vector<reply_handler_kind> reply_kinds; ///< One for each entry of `questions`.
  std::vector<json_type> exposed;
  std::vector<const type_description*> required; ///< The messages that the set's name lists.
  /// Returns a state in the type that is written, or nothing if it is unreadable.
  std::function<std::string(value state)> convert;
};

template <class Reply>
result<Reply> read_reply(const result<std::string>& bytes) {
  if (!bytes)
    return bytes.error();
  if constexpr (std::is_void_v<Reply>) {
    return {};
  } else {
    Reply reply{};
    if (!fields::read_tagged(*bytes, reply))
      return make_error(
        errc::outcome_unknown,
        "The request was handled, but its reply has another type or version. A new reply type needs a new version of the message.");
    return reply;
  }
}

} // namespace detail

/// The handlers of a set of durable entities.
///
/// One handler call is one transaction. If the handler returns an error or throws, nothing changes.
/// **A handler may run again if its transaction isn't committed, so it must have no other side
/// effects.** Handlers of one entity run one at a time, and those of different entities
/// concurrently.
template <class State>
class durable_behavior {
public:
  durable_behavior() {
    program_.states.push_back(program::type_of<State>());
    readers_.emplace_back(fields::read_tagged<State>);
  }

  /// Adds the handler of `Message`, for requests, reminders and messages from entities alike.
  /// `handler(durable_entity<State>&, const Message&)` returns a `reply_to<Message>`, or a `result`
  /// of that type.
  template <class Message, class Handler>
  durable_behavior& on(Handler handler) {
    program_.messages.push_back(program::type_of<Message>());
    program_.replies.push_back(&detail::description_of<reply_to<Message>>());
    handlers_.emplace_back(
      [function = std::move(handler)](durable_entity<State>& self, std::string_view bytes) {
        Message message{};
        return fields::read_tagged(bytes, message)
                 ? encoded_reply{invoke<Message>(function, self, message)}
                 : encoded_reply{};
      });
    return *this;
  }

  /// Adds the handler for the outcome of `ask` with a `Message`.
  /// `handler(durable_entity<State>&, const Message& asked, const result<reply_to<Message>>&)`
  /// returns `void` or a `result<void>`, and may omit `asked`. If both forms are added, the shorter
  /// form gets the replies whose questions weren't recorded, such as those of release 0.5.0.
  ///
  /// If the shorter form is the only handler, and the question has no name and no timeout, it also
  /// runs after the entity has been erased, unless a new entity has taken the key.
  template <class Message, class Handler>
  durable_behavior& on_reply(Handler handler) {
    constexpr bool omits_question = std::is_invocable_v<const Handler&, durable_entity<State>&,
                                                        const result<reply_to<Message>>&>;
    using kind = detail::reply_handler_kind;
    return add_reply_handler<Message, (omits_question ? kind::plain : kind::with_question)>(
      std::move(handler));
  }
  /// Adds the handler for an outcome that arrives after its question's timeout or cancellation, or
  /// after the asker's erasure. It takes all three arguments of `on_reply`; **the entity may be a
  /// new one**. Without this handler, a late success becomes a dead letter, and a late error is
  /// dropped.
  template <class Message, class Handler>
  durable_behavior& on_late_reply(Handler handler) {
    return add_reply_handler<Message, detail::reply_handler_kind::late>(std::move(handler));
  }

  /// Lets callers send these messages as JSON: by HTTP, `quorate entity call` and
  /// `durable_entities::request_json`. Each message needs a handler and a name of its own.
  template <class... Messages>
  durable_behavior& expose() {
    (program_.exposed.push_back(detail::json_type_of<Messages>()), ...);
    return *this;
  }

  /// Accepts state that was stored as `Stored`, another version of `State`. `convert(Stored)`
  /// returns the `State`. The stored version stays until a handler changes the state.
  template <class Stored, class Convert>
  durable_behavior& upgrade_from(Convert convert) {
    program_.states.push_back(program::type_of<Stored>());
    readers_.emplace_back([function = std::move(convert)](std::string_view bytes, State& state) {
      Stored stored{};
      if (!fields::read_tagged(bytes, stored))
        return false;
      state = function(std::move(stored));
      return true;
    });
    return *this;
  }

  /// @cond
  /// Erases the types, for `durable_entities` and for tests.
  template <class... Required>
  detail::durable_program to_program() const {
    auto out = program_;
    out.required = {program::type_of<Required>()...};
    const auto self = std::make_shared<const durable_behavior>(*this);
    out.run = [self](durable_context::call& current, program::value state, program::value message) {
      return self->run(current, state, self->handlers_[message.type_index], message.bytes);
    };
    out.run_reply = [self](durable_context::call& current, program::value state, std::size_t index,
                           const program::reply_input& answer) {
      return self->run(current, state, self->reply_handlers_[index], answer);
    };
    out.convert = [readers = readers_](program::value stored) {
      State state{};
      const bool is_read = readers[stored.type_index](stored.bytes, state);
      return is_read ? fields::write_tagged(state).value_or("") : "";
    };
    return out;
  }
  /// @endcond

private:
  using program = detail::durable_program;
  using encoded_reply = std::optional<result<std::string>>;

  template <class Message, detail::reply_handler_kind Kind, class Handler>
  durable_behavior& add_reply_handler(Handler handler) {
    program_.questions.push_back(program::type_of<Message>());
    program_.answers.push_back(detail::json_type_of<reply_to<Message>>());
    program_.reply_kinds.push_back(Kind);
    reply_handlers_.emplace_back([function = std::move(handler)](
                                   durable_entity<State>& self, const program::reply_input& input) {
      const auto outcome = detail::read_reply<reply_to<Message>>(input.answer);
      if (!outcome && input.answer)
        return encoded_reply{};
      if constexpr (Kind == detail::reply_handler_kind::plain) {
        return encoded_reply{invoke<void>(function, self, outcome)};
      } else {
        Message asked{};
        return fields::read_tagged(input.question, asked)
                 ? encoded_reply{invoke<void>(function, self, asked, outcome)}
                 : encoded_reply{};
      }
    });
    return *this;
  }

  /// Calls a handler that returns the reply to `Request`, or nothing if `Request` is `void`.
  template <class Request, class Handler, class... Inputs>
  static result<std::string> invoke(const Handler& handler, durable_entity<State>& self,
                                    const Inputs&... inputs) {
    using reply = reply_to<Request>;
    using returned = decltype(handler(self, inputs...));
    if constexpr (std::is_void_v<returned> && std::is_void_v<reply>) {
      handler(self, inputs...);
      return std::string{};
    } else {
      static_assert(
        std::is_convertible_v<returned, result<reply>>,
        "quorate: a handler must return the type that its message declares with `using reply = ...`.");
      const result<reply> outcome = handler(self, inputs...);
      if (!outcome)
        return outcome.error();
      if constexpr (std::is_void_v<reply>)
        return std::string{};
      else
        return fields::write_tagged(*outcome);
    }
  }

  /// Each call decodes its own copy of the state, so a failed handler leaves nothing to undo.
  template <class Handler, class Input>
  program::output run(durable_context::call& current, program::value state, const Handler& handler,
                      const Input& input) const {
    durable_entity<State> self{current};
    if (!state.bytes.empty() && !readers_[state.type_index](state.bytes, self.state_))
      return {};
    self.exists_ = !state.bytes.empty();
    // The stored bytes may differ: by their version, or by the order of an unordered container.
    self.unchanged_ = fields::write_tagged(self.state_).value_or("");
    program::output out{handler(self, input)};
    if (!out.reply || !*out.reply)
      return out;
    // A request without a reply isn't a read if its caller protects it from being repeated.
    const bool is_write = self.is_state_used_ && !self.is_erased_ && (*out.reply)->empty()
                          && !self.idempotency_key().empty();
    auto after = fields::write_tagged(self.state_);
    if (!after)
      out.reply.emplace(after.error());
    else if (self.is_saved_ || is_write || *after != self.unchanged_)
      out.state = std::move(*after);
    else if (self.is_erased_)
      out.state.emplace();
    return out;
  }

  program program_;
  std::vector<std::function<bool(std::string_view, State&)>> readers_;
  std::vector<std::function<encoded_reply(durable_entity<State>&, std::string_view)>> handlers_;
  std::vector<std::function<encoded_reply(durable_entity<State>&, const program::reply_input&)>>
    reply_handlers_;
};

} // namespace quorate
