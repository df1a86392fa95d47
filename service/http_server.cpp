#include "quorate/service/http_server.hpp"

#include "platform/task_pool.hpp"
#include "service/http/server.hpp"
#include "service/json_api/json_router.hpp"

#include <quorate/errc.hpp>

#include <algorithm>
#include <array>
#include <functional>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>

namespace quorate::service {

namespace {

constexpr std::chrono::seconds stream_check_interval{1};
constexpr std::chrono::seconds http_drain_timeout{2};

template <class T>
error out_of_range(const std::string& name, T lowest, T highest) {
  return make_error(errc::invalid_argument, "http_limits." + name + " is " + std::to_string(lowest)
                                              + " to " + std::to_string(highest) + '.');
}

/// Whether HTTP has such a method (RFC 9110, RFC 5789).
bool is_method(std::string_view name) {
  constexpr std::array<std::string_view, 9> known{"GET",     "HEAD",    "POST",  "PUT",  "DELETE",
                                                  "CONNECT", "OPTIONS", "TRACE", "PATCH"};
  return std::find(known.begin(), known.end(), name) != known.end();
}

http_response call_or_fail(const http_handler& handler) {
  try {
    return handler();
  } catch (...) {
    return protocol_error_response(500, "The response couldn't be created.");
  }
}

void respond_not_found(const json_call_ptr& call) {
  call->respond(protocol_error_response(404, "There is no endpoint at this path."));
}

json_route blocking_get_route(const std::string& path,
                              std::function<void(const json_call_ptr&)> handle) {
  auto out = json_route::at(path);
  out.accepts = json_route::method::get;
  out.runs = json_route::execution::blocking;
  out.handle = std::move(handle);
  return out;
}

/// With health checks, the waiting requests leave half of the connections free.
platform::pool_settings page_threads(const http_limits& limits, bool has_health_checks) {
  return {.name = "q.pages",
          .threads_max = limits.threads,
          .waiting_max = has_health_checks ? (limits.connections_max + 1) / 2
                                           : limits.connections_max};
}

} // namespace

result<void> http_limits::validate() const {
  constexpr long long hour_ms = 3'600'000;
  if (connections_max < 1 || connections_max > 4'096)
    return out_of_range("connections_max", 1, 4'096);
  if (head_bytes_max < 64 || head_bytes_max > 8'192)
    return out_of_range("head_bytes_max", 64, 8'192);
  if (threads < 1 || threads > 64)
    return out_of_range("threads", 1, 64);
  if (head_timeout.count() < 1 || head_timeout.count() > hour_ms)
    return out_of_range("head_timeout", 1LL, hour_ms);
  if (write_timeout.count() < 1 || write_timeout.count() > hour_ms)
    return out_of_range("write_timeout", 1LL, hour_ms);
  if (linger.count() < 0 || linger.count() > 60'000)
    return out_of_range("linger", 0, 60'000);
  return {};
}

class http_server::state {
public:
  state(const http_limits& limits, http_guard guard, const http_server_options& extra)
    : guard_(std::move(guard)),
      router_(
        {"pages", repetition::is_safe, origin_rule::any},
        [this](const json_call& call) {
          return hook_decision{.denial = guard_ ? guard_(call.request()) : std::nullopt};
        },
        page_threads(limits, !extra.health_paths.empty())) {
    router_.add(blocking_get_route({}, respond_not_found)); // So the guard sees all requests.
  }

  ~state() {
    stop();
  }

  void add_page(const std::string& path, const http_handler& handler, bool is_health_check) {
    if (is_health_check)
      return router_.add_probe(path, [handler] { return call_or_fail(handler); });
    router_.add(blocking_get_route(
      path, [handler](const json_call_ptr& call) { call->respond(call_or_fail(handler)); }));
  }

  void add_stream(const std::string& path, const http_stream& open) {
    router_.add(blocking_get_route(path, [this, open](const json_call_ptr& call) {
      if (call->request().method == "HEAD")
        return call->respond({});
      open(call->hand_over());
      if (guard_)
        schedule_stream_check(call->exchange());
    }));
  }

  result<void> start(const std::string& address, const http_limits& limits,
                     http_server_options extra) {
    web::server_options options;
    options.on_overload = std::move(extra.on_overload);
    options.listen = address;
    options.limits.connections_max = limits.connections_max;
    options.limits.head_bytes_max = limits.head_bytes_max;
    options.limits.request_timeout = limits.head_timeout;
    options.limits.write_timeout = limits.write_timeout;
    options.limits.idle_timeout = {};
    options.limits.linger = limits.linger;
    options.make_error_response = std::bind_front(&json_router::refuse, &router_);
    if (!extra.unguarded_routes.empty())
      options.limits.body_bytes_max = std::size_t{64} << 10;
    options.on_request =
      [this, unguarded = std::move(extra.unguarded_routes)](const web::exchange_ptr& exchange) {
        const auto found = unguarded.find(exchange->request().path);
        found != unguarded.end() ? found->second(exchange) : accept(exchange);
      };
    auto started = web::server::start(std::move(options));
    if (!started)
      return started.error();
    server_.emplace(std::move(*started));
    return {};
  }

  void stop() {
    const std::lock_guard<std::mutex> once{stopping_};
    if (server_)
      server_->stop(http_drain_timeout); // No request comes any more.
    router_.stop();
    stream_checker_.stop();
  }

  const web::server& server() const noexcept {
    return *server_;
  }

private:
  void accept(const web::exchange_ptr& exchange) {
    const auto& request = exchange->request();
    if (!is_method(request.method))
      exchange->respond(router_.refuse(400, "This isn't an HTTP request.", request));
    else if (!router_.accept_probe(exchange))
      router_.accept(exchange);
  }

  /// Authorizes the stream again and again, until its handler has released the exchange.
  void schedule_stream_check(std::weak_ptr<web::exchange> stream) {
    stream_checker_.run_after(stream_check_interval, [this, stream = std::move(stream)] {
      const auto exchange = stream.lock();
      if (exchange == nullptr)
        return;
      if (guard_(exchange->request()))
        exchange->end_stream();
      schedule_stream_check(stream);
    });
  }

  const http_guard guard_;
  json_router router_;
  platform::task_pool stream_checker_{"q.streams"};
  std::optional<web::server> server_;
  std::mutex stopping_;
};

result<http_server> http_server::start(const std::string& address,
                                       std::map<std::string, http_handler> routes,
                                       const http_limits& limits) {
  return start(address, std::move(routes), {}, limits);
}

result<http_server> http_server::start(const std::string& address,
                                       std::map<std::string, http_handler> routes,
                                       std::map<std::string, http_stream> streams,
                                       const http_limits& limits, http_guard guard,
                                       http_server_options options) {
  if (auto valid = limits.validate(); !valid)
    return valid.error();
  auto made = std::make_unique<state>(limits, std::move(guard), options);
  for (const auto& [path, open] : streams)
    made->add_stream(path, open);
  for (const auto& [path, handler] : routes)
    made->add_page(path, handler, options.health_paths.contains(path));
  if (auto started = made->start(address, limits, std::move(options)); !started)
    return started.error();
  return http_server{std::move(made)};
}

http_server::http_server(std::unique_ptr<state> from) : state_(std::move(from)) {
  // nop
}

http_server::http_server(http_server&&) noexcept = default;
http_server& http_server::operator=(http_server&&) noexcept = default;
http_server::~http_server() = default;

const std::string& http_server::address() const noexcept {
  return state_->server().address();
}

std::uint16_t http_server::port() const noexcept {
  return state_->server().port();
}

void http_server::stop() {
  state_->stop();
}

http_counts http_server::counts() const {
  return state_->server().counts();
}

} // namespace quorate::service
