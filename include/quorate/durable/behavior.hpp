// The handlers of durable entities.
#pragma once

#include <quorate/durable/context.hpp>
#include <quorate/durable/description.hpp>
#include <quorate/durable/index.hpp>
#include <quorate/durable/names.hpp>
#include <quorate/durable/schema.hpp>
#include <quorate/durable/table.hpp>
#include <quorate/result.hpp>

#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace quorate {

/// How an exposed message treats the JSON fields that it doesn't declare, at any depth.
enum class unknown_fields : std::uint8_t { refused, ignored };

namespace detail {

enum class reply_handler_kind { plain, with_question, late };
enum class message_handler_kind { write, read, stream };

template <class Reply>
struct is_event_list : std::false_type {};
template <class Event>
struct is_event_list<event_list<Event>> : std::true_type {};

/// Whether a stream's message has its cursor, as a field or behind protobuf's accessor.
template <class Message>
inline constexpr bool has_cursor = std::is_same_v<
  std::decay_t<std::invoke_result_t<decltype(&Message::cursor), const Message&>>, std::uint64_t>;

/// Whether equal values have equal bytes, which an unordered container, for example, prevents.
template <class T, class = void>
inline constexpr bool has_canonical_bytes = false;
template <class T>
inline constexpr bool
  has_canonical_bytes<T, std::enable_if_t<codec<T>::has_canonical_bytes>> = true;

/// A `durable_behavior` without its types.
struct durable_program {
  /// A tagged value, and the index of its type in `states` or `messages`.
  struct value {
    std::size_t type_index = 0;
    std::string_view bytes{};
    const void* decoded = nullptr; ///< Replaces `bytes` for a handler that only reads.
  };
  struct reply_input {
    result<std::string> answer;
    std::string_view question{};
  };
  struct output {
    std::optional<result<std::string>> reply{}; ///< Unset: an input couldn't be decoded.
    std::optional<std::string> state{};         ///< Unset: unchanged. Empty: deleted.
    std::shared_ptr<const void> decoded{}; ///< The state that was decoded for a reading handler.
  };

  /// A change of a state. Empty bytes mean that there is no state.
  struct change_input {
    value before{};
    value after{};
    bool runs_hooks = true; ///< Otherwise only the keys are computed.
  };
  struct change_output {
    bool has_read_before = true; ///< Otherwise the hooks have seen no earlier state.
    bool has_read_after = true;  ///< Otherwise nothing has run.
    result<std::string> outcome = std::string{};
    std::vector<std::string> new_keys{}; ///< Encoded, one for each index; empty for no entry.
    std::vector<std::optional<std::string>> old_keys{}; ///< Unset if the function has thrown.
  };

  struct index_type {
    std::string_view set{};
    std::string_view name{};
    std::string key_layout{};
    key_enum_list (*describe_key_enums)() = nullptr;
  };

  /// Another version of a table's rows.
  struct row_upgrade {
    table_type table{};
    const type_description* stored = nullptr;
    /// Returns the row in the table's type, or nothing if it is unreadable.
    std::function<std::string(std::string_view)> convert{};
  };

  /// Checks the imported rows of a table.
  struct row_check {
    json_type row{};
    bool (*is_key)(std::string_view encoded) = nullptr;
  };

  template <class Key, class Row>
  static row_check row_check_of() {
    row_check out{{&description_of<Row>()}, [](std::string_view encoded) {
                    Key key{};
                    return read_row_key(encoded, key) && encoded.empty();
                  }};
    if constexpr (std::is_default_constructible_v<Row>) // Otherwise no handler reads the rows.
      out.row = json_type_of<Row>();
    return out;
  }

  template <class T>
  static const type_description* type_of() {
    static_assert(
      fields::is_named<T>(),
      "quorate: a durable entity's state and messages need QUORATE_SCHEMA, or a codec with a name (docs/types.md).");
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
  std::vector<message_handler_kind> message_kinds; ///< One for each message.
  std::vector<table_type> tables;
  std::vector<row_upgrade> row_upgrades;
  std::vector<const type_description*> lenient; ///< The messages that ignore unknown fields.
  json_type written_state;
  std::vector<row_check> row_checks; ///< One for each table.
  std::vector<std::string> dropped_tables;
  std::vector<index_type> indexes;
  bool is_index = false;
  /// Null unless the behavior has a change hook or an index.
  std::function<change_output(durable_context::call&, const change_input&)> run_change;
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

template <class Reply>
std::vector<result<Reply>> read_replies(const std::vector<result<std::string>>& all) {
  std::vector<result<Reply>> out;
  out.reserve(all.size());
  for (const auto& bytes : all)
    out.push_back(read_reply<Reply>(bytes));
  return out;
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
    program_.written_state = detail::json_type_of<State>();
    readers_.emplace_back(fields::read_tagged<State>);
  }

  /// Adds the handler of `Message`, for requests, reminders and messages from entities alike.
  /// `handler(durable_entity<State>&, const Message&)` returns a `reply_to<Message>`, or a `result`
  /// of that type. If the handler succeeds, and has used the state, then the entity exists.
  template <class Message, class Handler>
  durable_behavior& on(Handler handler) {
    return add_handler<Message, detail::message_handler_kind::write>(std::move(handler));
  }
  /// Like `on`, for a handler that changes nothing, because it takes a
  /// `const durable_entity<State>&`. Such calls share one decoded state, and a request that waits
  /// for it survives a crash of the entity's owner.
  template <class Message, class Handler>
  durable_behavior& on_read(Handler handler) {
    return add_handler<Message, detail::message_handler_kind::read>(std::move(handler));
  }
  /// Like `on_read`, and exposes the message also as a stream of server-sent events. `Message` has
  /// the field `std::uint64_t cursor`, and its reply is an `event_list`. The handler returns events
  /// after the cursor, or waits for them. An empty list ends the stream. Number the events with
  /// `durable_context::next_cursor`.
  template <class Message, class Handler>
  durable_behavior& stream(Handler handler) {
    static_assert(detail::has_cursor<Message> && detail::is_event_list<reply_to<Message>>::value,
                  "quorate: a stream's message needs the field `std::uint64_t cursor`, and "
                  "`using reply = quorate::event_list<...>` or that reply in QUORATE_PROTOBUF.");
    add_handler<Message, detail::message_handler_kind::stream>(std::move(handler));
    return expose<Message>();
  }

  /// Adds the handler for the outcome of `ask` with a `Message`.
  /// `handler(durable_entity<State>&, const Message& asked, const result<reply_to<Message>>&)`
  /// returns `void` or a `result<void>`, and may omit `asked`. If both forms are added, the shorter
  /// form gets the replies whose questions weren't recorded, such as those of release 0.5.0.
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

  /// Adds a hook that runs in the transaction of every change of a state: a handler's, an expiry's,
  /// an import's and an operator's. `hook(durable_context&, const State* before, const State*
  /// after)` returns `void` or a `result<void>`, whose error fails the change. `before` is null for
  /// a new entity, `after` for an erased entity, and both are equal in a rewrite. The hook may act
  /// like a handler, but can't change the state or the rows.
  template <class Hook>
  durable_behavior& on_change(Hook hook) {
    hooks_.emplace_back(
      [function = std::move(hook)](durable_context& self, const State* before, const State* after) {
        return invoke<void>(function, self, before, after);
      });
    return *this;
  }

  /// Maintains an index, and fills it for the existing entities. `key_of(const State&)` returns the
  /// `Key`, or an optional that is empty if the entity has no entry. The function may take the
  /// entity's key as its first argument, and must depend on nothing else.
  template <class Key, class Function>
  durable_behavior& index(const entity_index<Key>& declared, Function key_of) {
    program_.indexes.push_back(
      {declared.set, declared.name, detail::row_key_layout<Key>(), detail::key_enums_of<Key>});
    indexes_.emplace_back(
      [function = std::move(key_of)](const std::string& entity, const State& state) {
        std::optional<Key> key;
        if constexpr (std::is_invocable_v<const Function&, const State&>)
          key = function(state);
        else
          key = function(entity, state);
        std::string out;
        if (key)
          detail::write_row_key(*key, out);
        return out;
      });
    return *this;
  }

  /// Lets callers send these messages as JSON: by HTTP, `quorate entity call` and
  /// `durable_entities::request_json`. Each message needs a handler and a name of its own.
  template <class... Messages>
  durable_behavior& expose() {
    (program_.exposed.push_back(detail::json_type_of<Messages>()), ...);
    return *this;
  }
  /// Likewise. Ignore unknown fields if another party defines the JSON, as for a webhook.
  template <class... Messages>
  durable_behavior& expose(unknown_fields treatment) {
    if (treatment == unknown_fields::ignored)
      (program_.lenient.push_back(program::type_of<Messages>()), ...);
    return expose<Messages...>();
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

  /// Lets the handlers use these tables, whose types the set then checks like that of the state.
  template <class... Keys, class... Rows>
  durable_behavior& use(const table<Keys, Rows>&... tables) {
    (program_.tables.push_back(detail::table_type_of(tables)), ...);
    (program_.row_checks.push_back(program::row_check_of<Keys, Rows>()), ...);
    return *this;
  }
  /// Declares that the set no longer needs a table. `quorate entity rewrite` erases its rows.
  durable_behavior& drop_table(std::string name) {
    program_.dropped_tables.push_back(std::move(name));
    return *this;
  }
  /// Accepts rows that were stored as `Stored`, another version of `Row`. `convert(Stored)` returns
  /// the `Row`. A row's stored version stays until a handler replaces that row.
  template <class Stored, class Key, class Row, class Convert>
  durable_behavior& upgrade_from(const table<Key, Row>& rows, Convert convert) {
    program_.row_upgrades.push_back(
      {detail::table_type_of(rows), program::type_of<Stored>(),
       [function = std::move(convert)](std::string_view bytes) {
         Stored stored{};
         return fields::read_tagged(bytes, stored)
                  ? fields::write_tagged<Row>(function(std::move(stored))).value_or("")
                  : std::string{};
       }});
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
      const auto& handler = self->handlers_[message.type_index];
      return self->program_.message_kinds[message.type_index] == detail::message_handler_kind::write
               ? self->run(current, state, handler, message.bytes)
               : self->run_reader(current, state, handler, message.bytes);
    };
    out.run_reply = [self](durable_context::call& current, program::value state, std::size_t index,
                           const program::reply_input& answer) {
      return self->run(current, state, self->reply_handlers_[index], answer);
    };
    if (!hooks_.empty() || !indexes_.empty())
      out.run_change = [self](durable_context::call& current, const program::change_input& change) {
        return self->run_change(current, change);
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

  template <class Message, detail::message_handler_kind Kind, class Handler>
  durable_behavior& add_handler(Handler handler) {
    using self_type = std::conditional_t<Kind == detail::message_handler_kind::write,
                                         durable_entity<State>, const durable_entity<State>>;
    program_.messages.push_back(program::type_of<Message>());
    program_.replies.push_back(&detail::description_of<reply_to<Message>>());
    program_.message_kinds.push_back(Kind);
    handlers_.emplace_back(
      [function = std::move(handler)](self_type& self, std::string_view bytes) {
        Message message{};
        // Nobody could repair another message, which has been accepted and stored.
        const auto is_read = self.is_request() ? fields::read_tagged_request(bytes, message)
                                               : result<bool>{fields::read_tagged(bytes, message)};
        if (!is_read)
          return encoded_reply{is_read.error()};
        return *is_read ? encoded_reply{invoke<Message>(function, self, message)} : encoded_reply{};
      });
    return *this;
  }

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
        if (!fields::read_tagged(input.question, asked))
          return encoded_reply{};
        auto handled = invoke<void>(function, self, asked, outcome);
        if constexpr (Kind == detail::reply_handler_kind::late)
          self.is_state_used_ = false; // A look at the state must not recreate an erased entity.
        return encoded_reply{std::move(handled)};
      }
    });
    return *this;
  }

  /// Calls a handler that returns the reply to `Request`, or nothing if `Request` is `void`.
  template <class Request, class Handler, class Entity, class... Inputs>
  static result<std::string> invoke(const Handler& handler, Entity& self, const Inputs&... inputs) {
    using reply = reply_to<Request>;
    using returned = decltype(handler(self, inputs...));
    if constexpr (std::is_void_v<returned> && std::is_void_v<reply>) {
      handler(self, inputs...);
      return std::string{};
    } else {
      static_assert(
        std::is_convertible_v<returned, result<reply>>,
        "quorate: a handler must return the type that its message declares with `using reply = ...` or QUORATE_PROTOBUF.");
      const result<reply> outcome = handler(self, inputs...);
      if constexpr (std::is_same_v<Entity, durable_entity<State>>)
        if (!outcome && self.accept_deferral(outcome.error()))
          return std::string{};
      return detail::write_reply(outcome);
    }
  }

  /// Leaves `state` empty if there is none, or if it is unreadable. Returns false in the latter
  /// case.
  bool read_state(program::value stored, std::optional<State>& state) const {
    if (stored.bytes.empty() || readers_[stored.type_index](stored.bytes, state.emplace()))
      return true;
    state.reset();
    return false;
  }

  program::change_output run_change(durable_context::call& current,
                                    const program::change_input& change) const {
    std::optional<State> before;
    std::optional<State> after;
    program::change_output out{read_state(change.before, before), read_state(change.after, after)};
    if (!out.has_read_after)
      return out;
    durable_entity<State> self{current};
    for (const auto& key_of : indexes_) {
      out.new_keys.push_back(after ? key_of(self.key(), *after) : std::string{});
      try {
        out.old_keys.emplace_back(before ? key_of(self.key(), *before) : std::string{});
      } catch (const std::exception&) { // The change may be the repair of that state.
        out.old_keys.emplace_back();
      }
    }
    for (const auto& hook : hooks_)
      if (change.runs_hooks && out.outcome && (before || after))
        out.outcome = hook(self, before ? &*before : nullptr, after ? &*after : nullptr);
    return out;
  }

  template <class Handler>
  program::output run_reader(durable_context::call& current, program::value state,
                             const Handler& handler, std::string_view message) const {
    std::shared_ptr<State> decoded;
    if (!state.bytes.empty()) {
      decoded = std::make_shared<State>();
      state.decoded = decoded.get();
      if (!readers_[state.type_index](state.bytes, *decoded))
        return {};
    }
    durable_entity<State> self{current};
    self.exists_ = state.decoded != nullptr;
    if (self.exists_)
      self.readable_ = static_cast<const State*>(state.decoded);
    return {handler(self, message), std::nullopt, std::move(decoded)};
  }

  /// Each call decodes its own copy of the state, so a failed handler leaves nothing to undo.
  template <class Handler, class Input>
  program::output run(durable_context::call& current, program::value state, const Handler& handler,
                      const Input& input) const {
    durable_entity<State> self{current};
    if (!state.bytes.empty() && !readers_[state.type_index](state.bytes, self.state_))
      return {};
    self.exists_ = !state.bytes.empty();
    // The stored bytes of other states may differ from those that this type would write.
    if (detail::has_canonical_bytes<State> && self.exists_ && state.type_index == 0)
      self.unchanged_ = state.bytes;
    else
      self.unchanged_ = fields::write_tagged(self.state_).value_or("");
    program::output out{handler(self, input)};
    if (!out.reply || !*out.reply)
      return out;
    // An assignment of the default value looks like a read, so any access creates the entity.
    const bool creates = self.is_state_used_ && !self.exists_ && !self.is_erased_;
    auto after = fields::write_tagged(self.state_);
    if (!after)
      self.fail_call(after.error());
    else if (self.is_saved_ || creates || *after != self.unchanged_)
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
  std::vector<std::function<result<std::string>(durable_context&, const State*, const State*)>>
    hooks_;
  std::vector<std::function<std::string(const std::string&, const State&)>> indexes_;
};

} // namespace quorate
