// A service's own operations, which its port serves as `POST /MESSAGE` (docs/backend.md).
//
//   service.operation<log_in>([](quorate::service::operation_call& call, const log_in& x) {
//     const auto token = call.request(users[x.name], check{x.password});
//     if (token)
//       call.set_cookie("session", *token);
//     return token ? quorate::result<void>{} : token.error();
//   });
#pragma once

#include <quorate/durable.hpp>
#include <quorate/result.hpp>
#include <quorate/service/entity_request.hpp>
#include <quorate/service/service_client.hpp>

#include <array>
#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace quorate::service {

/// The attributes of a cookie. Its path is `/`.
struct cookie_options {
  /// Unset: until the browser closes. Zero deletes the cookie.
  std::optional<std::chrono::seconds> max_age{};
  bool is_secure = true;    ///< Browsers send it only over HTTPS, and to their own machine.
  bool is_http_only = true; ///< Scripts can't read it.
  bool is_same_site = true; ///< Requests that other sites cause lack it, except for links.
};

/// One call of an operation. Its requests pass on the caller, the trace, the remaining timeout, and
/// a key that is derived from the `Idempotency-Key`, unless their own options set these.
///
/// Thread safety: valid only during the call, on its thread.
class operation_call {
public:
  /// @cond
  struct origin {
    std::string traceparent{};
    std::string tracestate{};
    std::function<std::chrono::milliseconds()> time_left{}; ///< Null in a test.
  };
  operation_call(const entity_request& http, const service_client& service, origin from)
    : http_(http),
      service_(service),
      from_(std::move(from)) {
    // nop
  }
  /// Returns the values of `Set-Cookie`, or the first mistake of `set_cookie`.
  const result<std::vector<std::string>>& cookies() const noexcept {
    return cookies_;
  }
  /// @endcond

  /// Returns the verified name, like `durable_context::caller`. **Empty for an anonymous caller.**
  std::string caller() const {
    return std::string{http_.caller};
  }
  /// Returns the HTTP request, with its headers and cookies.
  const entity_request& http() const noexcept {
    return http_;
  }
  /// Returns the service's client, whose requests pass on nothing.
  const service_client& service() const noexcept {
    return service_;
  }

  /// Like `service_client::request`.
  template <class Message, class... Listed>
  result<reply_to<Message>> request(const entity_ref<Listed...>& receiver, const Message& message,
                                    const request_options& options = {}) {
    detail::require_listed<Message, Listed...>();
    return std::move(
      request_all(entity_set<void, Message>{receiver.set}, {receiver.key}, message, options)
        .front());
  }
  /// Like `service_client::request_all`.
  template <class Message, class State, class... Listed>
  std::vector<result<reply_to<Message>>> request_all(const entity_set<State, Listed...>& set,
                                                     const std::vector<std::string>& keys,
                                                     const Message& message,
                                                     const request_options& options = {}) {
    detail::require_listed<Message, Listed...>();
    return detail::read_replies<reply_to<Message>>(send_to_all(
      set.name, keys, detail::request_type_of<Message>(), detail::write_message(message), options));
  }
  /// Like `service_client::list`.
  template <class Key>
  result<index_page<Key>> list(const index_range<Key>& range, page_options options = {}) const {
    options.timeout = timeout_or(options.timeout, list_timeout_max);
    return service_.list(range, options);
  }

  /// Sets a cookie if the operation succeeds. The name must be a token of HTTP, and the value
  /// printable ASCII without a space, `"`, `,`, `;` or `\`, with 4,096 bytes together. Otherwise
  /// the call fails.
  void set_cookie(std::string_view name, std::string_view value,
                  const cookie_options& options = {});

private:
  /// A drain can't end the wait of a `list`.
  static constexpr std::chrono::seconds list_timeout_max{10};

  std::vector<result<std::string>> send_to_all(std::string_view set,
                                               const std::vector<std::string>& keys,
                                               const detail::request_type& type,
                                               const result<std::string>& message,
                                               request_options options);
  request_options complete(request_options options) const;
  std::chrono::milliseconds timeout_or(std::chrono::milliseconds chosen,
                                       std::chrono::milliseconds default_max) const;

  const entity_request& http_;
  const service_client& service_;
  origin from_;
  /// By the set, the entity and the message's name.
  std::map<std::array<std::string, 3>, std::size_t> request_counts_;
  result<std::vector<std::string>> cookies_ = std::vector<std::string>{};
};

/// @cond
/// An operation without its types.
struct service_operation {
  detail::json_type message{};
  const detail::type_description* reply = nullptr;
  /// Takes and returns a tagged value.
  std::function<result<std::string>(operation_call&, std::string_view message)> run{};

  template <class Message, class Handler>
  static service_operation of(Handler handler) {
    static_assert(fields::is_named<Message>(),
                  "quorate: an operation's message needs QUORATE_SCHEMA, or a codec with a name.");
    using reply_type = reply_to<Message>;
    return {detail::json_type_of<Message>(), &detail::description_of<reply_type>(),
            [function = std::move(handler)](operation_call& call,
                                            std::string_view tagged) -> result<std::string> {
              Message message{};
              if (const auto is_read = fields::read_tagged_request(tagged, message);
                  !is_read || !*is_read)
                return is_read ? make_error(errc::invalid_argument) : is_read.error();
              if constexpr (std::is_void_v<decltype(function(call, message))>) {
                static_assert(
                  std::is_void_v<reply_type>,
                  "quorate: an operation must return the reply that its message declares.");
                function(call, message);
                return std::string{};
              } else {
                return to_tagged<reply_type>(function(call, message));
              }
            }};
  }

private:
  /// A reply that can't be written is no fault of the request, which has taken effect.
  template <class Reply>
  static result<std::string> to_tagged(const result<Reply>& outcome) {
    auto out = detail::write_reply(outcome);
    if (outcome && !out)
      return make_error(errc::response_lost,
                        "The operation has run, but its reply is invalid: " + out.error().message);
    return out;
  }
};
/// @endcond

} // namespace quorate::service
