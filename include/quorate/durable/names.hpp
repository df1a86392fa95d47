// Typed names of entity sets and job queues. Sending a message that the receiver doesn't list is a
// compile error.
//
//   constexpr quorate::entity_set<stock, restock, reserve> stocks{"stock"};
//   constexpr quorate::job_queue<charge, refund> payments{"payments"};
//
//   self.send(stocks["tea"], restock{5});
//   self.ask(payments, charge{self.key(), 100});
#pragma once

#include <quorate/client.hpp>
#include <quorate/durable/description.hpp>
#include <quorate/durable/schema.hpp>
#include <quorate/export.hpp>
#include <quorate/queue.hpp>
#include <quorate/result.hpp>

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

namespace detail {

template <class T, class Otherwise, class = void>
struct declared_reply : Otherwise {};
template <class T, class Otherwise>
struct declared_reply<T, Otherwise, std::void_t<typename T::reply>> {
  using type = typename T::reply;
};
struct no_reply {
  using type = void;
};

/// The reply that the message's codec, the message or its stored type declares, in this order.
template <class Message, class = void>
struct reply_type : declared_reply<Message, no_reply> {};
template <class Message>
struct reply_type<Message, std::void_t<fields::stored_as<Message>>>
  : declared_reply<codec<Message>,
                   declared_reply<Message, reply_type<fields::stored_as<Message>>>> {};

template <class Message>
result<std::string> write_message(const Message& message) {
  static_assert(
    fields::is_named<Message>(),
    "quorate: a message to a durable entity needs QUORATE_SCHEMA, or a codec with a name (docs/types.md).");
  return fields::write_tagged(message);
}

/// Returns a tagged value, which is empty for `void`.
template <class Reply>
result<std::string> write_reply(const result<Reply>& outcome) {
  if (!outcome)
    return outcome.error();
  if constexpr (std::is_void_v<Reply>)
    return std::string{};
  else
    return fields::write_tagged(*outcome);
}

template <class Message, class... Listed>
constexpr void require_listed() noexcept {
  static_assert((std::is_same_v<Message, Listed> || ...),
                "quorate: the entity_set or job_queue doesn't list this message.");
}

/// A type that can be read from JSON.
struct json_type {
  const type_description* description = nullptr;
  /// Decodes and encodes a tagged value. Errors: `invalid_argument`, if the type refuses it.
  result<std::string> (*normalize)(std::string_view tagged) = nullptr;
};

template <class T>
result<std::string> normalize_tagged(std::string_view tagged) {
  std::string refusal = "A set or map has a duplicate element, or structs are nested too deeply.";
  fields::reader in{tagged.substr(description_of<T>().tag.size())};
  in.refusal = &refusal;
  T value{};
  if (!fields::visit(in, value) || in.left() != 0)
    return make_error(errc::invalid_argument, std::move(refusal));
  return fields::write_tagged(value).value_or(std::string{tagged});
}

template <class T>
json_type json_type_of() {
  if constexpr (std::is_void_v<T>) {
    return {&description_of<T>()};
  } else {
    return {&description_of<T>(), normalize_tagged<T>};
  }
}

/// Converts a tagged value to a job's value or result: JSON, except that a string stays as it is.
/// Errors: `invalid_argument`, if JSON would change the value.
QUORATE_EXPORT result<std::string> to_job_text(const type_description& type,
                                               const result<std::string>& tagged);
/// The reverse of `to_job_text`. Errors: `malformed`, `invalid_argument`, `value_too_large`.
QUORATE_EXPORT result<std::string> from_job_text(const json_type& type, std::string_view text);

/// Returns whether a job's name has the name and the version of the type.
QUORATE_EXPORT bool has_job_type(const type_description& type, std::string_view job_name);

/// Returns nothing unless the job has the type `Message`.
template <class Message>
std::optional<result<Message>> read_job(std::string_view name, std::string_view value) {
  if (!has_job_type(description_of<Message>(), name))
    return std::nullopt;
  const auto tagged = from_job_text(json_type_of<Message>(), value);
  if (!tagged)
    return result<Message>{tagged.error()};
  Message message{};
  fields::read_tagged(*tagged, message);
  return result<Message>{std::move(message)};
}

/// A worker's handler of one type.
struct job_handler {
  json_type message{};
  const type_description* reply = nullptr;
  /// Takes and returns a tagged value. A reply is empty if it is `void`, or too large.
  std::function<result<std::string>(const job&, std::string_view message)> run{};
};

QUORATE_EXPORT result<queue_workers> work_on_typed_jobs(const client& store,
                                                        const std::string& queue_name,
                                                        std::size_t concurrency,
                                                        std::vector<job_handler> handlers,
                                                        const work_options& options);

} // namespace detail

/// The reply to a message: the type that the message declares with `using reply = ...`, or `void`.
template <class Message>
using reply_to = typename detail::reply_type<Message>::type;

/// The address of an entity that takes `Messages`.
template <class... Messages>
struct entity_ref {
  std::string_view set{};
  std::string key{};
};

/// The name of a set of durable entities, with its state and the messages that others may send.
template <class State, class... Messages>
struct entity_set {
  std::string_view name{};

  /// Returns the address of the entity `key`.
  entity_ref<Messages...> operator[](std::string key) const {
    return {name, std::move(key)};
  }
};

/// The name of a job queue, with the types of its jobs. A job's name starts with its type's name
/// and version, as in `charge/v1.`. Its value is JSON, so a worker may use any language.
template <class... Messages>
struct job_queue {
  std::string_view name{};

  /// Like `queue::work`. `handler(const job&, const Message&)` must accept each of the `Messages`,
  /// and return a `reply_to<Message>`, or a `result` of that type. A job whose type is unknown or
  /// conflicts waits for a worker of another release, and uses up no attempts.
  template <class Handler>
  result<queue_workers> work(const client& store, std::size_t concurrency, Handler handler,
                             const work_options& options = {}) const {
    return detail::work_on_typed_jobs(store, std::string{name}, concurrency,
                                      handlers_of(std::move(handler)), options);
  }

  /// @cond
  template <class Handler>
  static std::vector<detail::job_handler> handlers_of(Handler handler) {
    const auto shared = std::make_shared<const Handler>(std::move(handler));
    return {handler_of<Messages>(shared)...};
  }
  /// @endcond

private:
  template <class Message, class Handler>
  static detail::job_handler handler_of(const std::shared_ptr<const Handler>& handler) {
    return {detail::json_type_of<Message>(), &detail::description_of<reply_to<Message>>(),
            [handler](const job& claimed, std::string_view tagged) {
              Message message{};
              fields::read_tagged(tagged, message);
              return try_handler(*handler, claimed, message);
            }};
  }

  template <class Message, class Handler>
  static result<std::string> try_handler(const Handler& handler, const job& claimed,
                                         const Message& message) {
    using reply = reply_to<Message>;
    if constexpr (std::is_void_v<reply> && std::is_void_v<decltype(handler(claimed, message))>) {
      handler(claimed, message);
      return std::string{};
    } else if constexpr (const result<reply> outcome{handler(claimed, message)};
                         std::is_void_v<reply>) {
      return outcome ? result<std::string>{std::string{}} : outcome.error();
    } else {
      if (!outcome)
        return outcome.error();
      auto tagged = fields::write_tagged(*outcome);
      if (!tagged && tagged.error().code == errc::value_too_large)
        return std::string{};
      return tagged;
    }
  }
};

} // namespace quorate
