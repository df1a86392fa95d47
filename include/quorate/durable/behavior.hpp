// The handlers of durable entities, and what a handler can do.
#pragma once

#include <quorate/durable/description.hpp>
#include <quorate/durable/schema.hpp>
#include <quorate/export.hpp>
#include <quorate/queue.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace quorate {

namespace detail {

template <class Message, class = void>
struct reply_type {
  using type = void;
};
template <class Message>
struct reply_type<Message, std::void_t<typename Message::reply>> {
  using type = typename Message::reply;
};

template <class Message>
result<std::string> write_message(const Message& message) {
  static_assert(fields::has_schema<Message>::value,
                "quorate: a message to a durable entity needs QUORATE_SCHEMA.");
  return fields::write_tagged(message);
}

} // namespace detail

/// The reply to a message: the type that the message declares with `using reply = ...`, or `void`.
template <class Message>
using reply_to = typename detail::reply_type<Message>::type;

/// The actions of a handler. They are committed together with the state if the handler succeeds. An
/// invalid argument, or an exceeded limit, fails the whole handler call.
///
/// Thread safety: valid only during the handler call, on its thread.
class QUORATE_EXPORT durable_context {
public:
  class QUORATE_LOCAL call;
  explicit durable_context(call& current) noexcept : call_(current) {
    // nop
  }
  durable_context(const durable_context&) = delete;
  durable_context& operator=(const durable_context&) = delete;

  /// Returns the entity's key.
  const std::string& key() const noexcept;
  /// Returns the request's idempotency key, or an empty string.
  const std::string& idempotency_key() const noexcept;
  /// Returns the time at which the handler call started.
  std::chrono::system_clock::time_point now() const noexcept;

  /// Delivers `message` to this entity once, no earlier than after `delay`, even if the entity is
  /// passivated or has moved by then. Replaces the reminder of that name.
  template <class Message>
  void set_reminder(const std::string& name, std::chrono::milliseconds delay,
                    const Message& message) {
    add_reminder(name, delay, detail::description_of<Message>(), detail::write_message(message));
  }
  /// Cancels a reminder if it exists, even if it is already due or dead-lettered.
  void cancel_reminder(std::string name);

  /// Delivers `message` to an entity of the same set exactly once, after this entity's earlier
  /// messages to that entity. The reply is discarded.
  template <class Message>
  void send(const std::string& receiver, const Message& message) {
    add_message(std::nullopt, receiver, detail::description_of<Message>(),
                detail::write_message(message));
  }
  /// Sends to an entity of another set. The message waits in the store until a process hosts `set`.
  template <class Message>
  void send(const std::string& set, const std::string& receiver, const Message& message) {
    add_message(set, receiver, detail::description_of<Message>(), detail::write_message(message));
  }

  /// Adds a job like `queue::add`. Use jobs for side effects and for slow work. If the queue
  /// already has a job of that name, the new job is dropped, and `durable_options::on_problem` is
  /// called.
  void enqueue(const std::string& queue_name, const std::string& job_name, const std::string& value,
               const job_options& options = {});

  /// Removes the entity from this process's cache as soon as the entity is idle.
  void passivate() noexcept;

protected:
  ~durable_context() = default;
  void cancel_all_reminders() noexcept;

private:
  void add_reminder(std::string name, std::chrono::milliseconds delay,
                    const detail::type_description& type, result<std::string> message);
  void add_message(std::optional<std::string> set, std::string receiver,
                   const detail::type_description& type, result<std::string> message);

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
  /// Deletes the state, the reminders and the dead letters. The next message finds a new entity.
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

/// A `durable_behavior` without its types.
struct durable_program {
  /// A tagged value, and the index of its type in `states` or `messages`.
  struct value {
    std::size_t type_index = 0;
    std::string_view bytes{};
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
  /// Returns a state in the type that is written, or nothing if it is unreadable.
  std::function<std::string(value state)> convert;
};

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
        return fields::read_tagged(bytes, message) ? encoded_reply{invoke(function, self, message)}
                                                   : encoded_reply{};
      });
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

private:
  friend class durable_entities;
  using program = detail::durable_program;
  using encoded_reply = std::optional<result<std::string>>;

  template <class Handler, class Message>
  static result<std::string> invoke(const Handler& handler, durable_entity<State>& self,
                                    const Message& message) {
    using reply = reply_to<Message>;
    using returned = decltype(handler(self, message));
    if constexpr (std::is_void_v<returned> && std::is_void_v<reply>) {
      handler(self, message);
      return std::string{};
    } else {
      static_assert(
        std::is_convertible_v<returned, result<reply>>,
        "quorate: a handler must return the type that its message declares with `using reply = ...`.");
      const result<reply> outcome = handler(self, message);
      if (!outcome)
        return outcome.error();
      if constexpr (std::is_void_v<reply>)
        return std::string{};
      else
        return fields::write_tagged(*outcome);
    }
  }

  /// Each call decodes its own copy of the state, so a failed handler leaves nothing to undo.
  program::output run(durable_context::call& current, program::value state,
                      program::value message) const {
    durable_entity<State> self{current};
    if (!state.bytes.empty() && !readers_[state.type_index](state.bytes, self.state_))
      return {};
    self.exists_ = !state.bytes.empty();
    // The stored bytes may differ: by their version, or by the order of an unordered container.
    self.unchanged_ = fields::write_tagged(self.state_).value_or("");
    program::output out{handlers_[message.type_index](self, message.bytes)};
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

  program to_program() const {
    auto out = program_;
    out.run = [behavior = *this](durable_context::call& current, program::value state,
                                 program::value message) {
      return behavior.run(current, state, message);
    };
    out.convert = [readers = readers_](program::value stored) {
      State state{};
      const bool is_read = readers[stored.type_index](stored.bytes, state);
      return is_read ? fields::write_tagged(state).value_or("") : "";
    };
    return out;
  }

  program program_;
  std::vector<std::function<bool(std::string_view, State&)>> readers_;
  std::vector<std::function<encoded_reply(durable_entity<State>&, std::string_view)>> handlers_;
};

} // namespace quorate
