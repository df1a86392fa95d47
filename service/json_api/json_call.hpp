// A request to a JSON API, from its routing to its response.
#pragma once

#include "service/http/exchange.hpp"
#include "service/json_api/callback_gate.hpp"
#include "service/json_api/responses.hpp"
#include "service/serving_state.hpp"

#include <quorate/node_options.hpp>
#include <quorate/principal.hpp>
#include <quorate/result.hpp>
#include <quorate/service/log.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace quorate::service {

class json_call;
using json_call_ptr = std::shared_ptr<json_call>;

struct json_route {
  enum class method : std::uint8_t { post, get, post_or_stream, any };
  /// Where `handle` runs. Apart from the router's threads, it must not block.
  enum class execution : std::uint8_t {
    immediate,
    parsing,  ///< On a thread of the router if the body is large.
    blocking, ///< On a thread of the router.
  };

  static json_route at(std::string path);
  /// Returns the route `/SET/KEY/MESSAGE`, whose key may contain slashes.
  static json_route of_entities(std::string set, std::string message);
  /// Returns the complete route of a GET with a constant response.
  static json_route document(std::string path, std::string content_type, std::string content);
  /// Returns the complete route of `GET /openapi.json`.
  static json_route openapi(std::string text);

  std::string prefix{};
  std::string suffix{};
  std::string set{};     ///< The caller must be permitted to call this set. Also a label.
  std::string message{}; ///< A label of the metrics.
  method accepts = method::post;
  execution runs = execution::immediate;
  std::function<void(const json_call_ptr&)> handle{};
};

/// Decides which web pages may call an API.
enum class origin_rule : std::uint8_t {
  ingress, ///< Those that `ingress_rules` allows.
  /// Only the API's own pages. Without a password, also refuses a foreign `Host`, as every local
  /// port does.
  same_origin,
  any, ///< Any page may link to it. Only the access check sees the headers.
};

/// The settings of one JSON API, which its calls share.
struct json_api {
  std::string name; ///< The label `api` of the metrics and the access log.
  repetition retry_rule = repetition::is_safe;
  origin_rule origins = origin_rule::ingress;
  /// These may be null. Otherwise they must outlive the API's router.
  serving_state* serving = nullptr;
  service_log* log = nullptr;
  /// Closes when the router stops.
  std::shared_ptr<callback_gate> gate = std::make_shared<callback_gate>();
  bool has_streams = false;
  std::chrono::milliseconds request_timeout = node_options{}.deadline; ///< Counts from the arrival.
  /// Returns the timeout that a request has chosen instead, or zero. May be null.
  std::chrono::milliseconds (*chosen_timeout)(const web::request&) = nullptr;

  bool is_event_source(const web::request& request) const;
  /// Adds the headers for browsers.
  void add_headers(const web::request& request, web::response& response) const;
  /// Counts a response, and writes the access log. `route` may be null.
  void record(const served_request& served, const json_route* route) const;
};

/// The decision of a service's hooks on a call.
struct hook_decision {
  std::string caller{};
  bool has_credentials = false;
  std::optional<web::response> denial{};
};

/// Respond once. A call that is destroyed without a response gets status 500. After `begin_stream`,
/// a response ends the stream.
///
/// Thread safety: one thread at a time may use a call, which may outlive its router.
class json_call {
public:
  json_call(std::shared_ptr<const json_api> api, web::exchange_ptr exchange);
  json_call(const json_call&) = delete;
  json_call& operator=(const json_call&) = delete;
  ~json_call();

  const web::exchange_ptr& exchange() const noexcept {
    return exchange_;
  }
  const web::request& request() const noexcept {
    return exchange_->request();
  }
  /// Returns the caller's trace context. Without one, the access log starts a trace.
  const std::string& traceparent() const noexcept {
    return traceparent_;
  }
  const std::string& tracestate() const noexcept {
    return tracestate_;
  }
  std::chrono::steady_clock::duration age() const {
    return std::chrono::steady_clock::now() - start_;
  }

  /// Returns what the request's age leaves of its timeout, which may be negative.
  std::chrono::milliseconds time_left() const;
  /// Calls `callback` with the request's age if its caller gives up before the response. A client
  /// that closes at once hasn't given up: it wants no reply, or has only half-closed.
  void on_caller_left(std::function<void(std::chrono::milliseconds age)> callback) const;

  /// Sends the response, counts it, and writes the access log. A status from 503 on is temporary,
  /// and is passed to `respond_as_event`.
  void respond(web::response response);
  /// Like `respond`, but a stream or an `EventSource` gets the error as the event `failure`,
  /// because an `EventSource` stops reconnecting after any status but 200.
  void respond_as_event(web::response failure);
  /// Responds with JSON text and status 200, or with the error.
  void respond_with(result<std::string> body);

  /// Leaves the response to the caller, who uses the exchange directly.
  const web::exchange_ptr& hand_over() noexcept {
    has_responded_ = true;
    return exchange_;
  }

  /// Like `respond`, for the head of server-sent events.
  void begin_stream();
  /// Sends the last text of a stream that hasn't failed.
  void end_stream(std::string last);
  bool is_streaming() const noexcept {
    return is_streaming_;
  }

  // Set by the router:
  std::shared_ptr<const json_route> route;
  std::string key; ///< The entity's key.
  principal user{proof::invalid};
  std::string caller; ///< The verified name, from the service's hook or of the `user`.
  bool has_credentials = false;
  /// When the service's hooks have last admitted the call.
  std::optional<std::chrono::steady_clock::time_point> authorized_at;

private:
  void complete_head(web::response& response) const;
  void record(const web::response& response) const;
  void send_whole(web::response response);

  const std::shared_ptr<const json_api> api_;
  const web::exchange_ptr exchange_;
  const std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
  std::string traceparent_;
  std::string tracestate_;
  bool has_responded_ = false;
  bool is_streaming_ = false;
};

} // namespace quorate::service
