#include "service/queues/queue_server.hpp"

#include "platform/signal_blocker.hpp"
#include "service/queues/queue_api.hpp"
#include "service/render.hpp"
#include "web/ascii.hpp"
#include "web/http_authorizer.hpp"
#include "web/server.hpp"

#include <atomic>
#include <future>
#include <list>
#include <optional>
#include <system_error>
#include <utility>

namespace quorate::service {

namespace {

/// The maximum number of concurrent requests, each of which has a thread. Long polls have a lower
/// limit, so that they can't crowd out the heartbeats and results of running jobs.
constexpr std::size_t queue_requests_max = 1'024;
constexpr std::size_t queue_long_polls_max = 768;
/// The maximum request body size. It fits a 1 MiB job value even if JSON escapes every byte.
constexpr std::size_t queue_body_bytes_max = std::size_t{7} << 20;
/// How long a stopping server waits for its responses to be sent.
constexpr std::chrono::seconds queue_server_stop_timeout{5};

web::response json_error_response(int status, const std::string& message) {
  return {status, "application/json", error_json(status, message), {}};
}

web::response unavailable_response(errc code, const std::string& message) {
  return {503, "application/json", error_json(make_error(code, message)), {}};
}

} // namespace

class queue_server::state {
public:
  explicit state(client store) : store_(std::move(store)), authorizer_(access_control{store_}) {}
  state(const state&) = delete;
  state& operator=(const state&) = delete;
  ~state() {
    is_stopping_ = true;
    if (server_)
      server_->stop(queue_server_stop_timeout);
    requests_.clear(); // Waits for the threads.
  }

  result<void> listen(const std::string& address, const tls_options& tls,
                      std::function<void(const error&)> on_overload,
                      certificate_callback on_certificates) {
    web::server_options options;
    options.listen = address;
    options.tls = tls;
    options.allows_anonymous = true;
    options.limits.connections_max = 2 * queue_requests_max;
    options.limits.body_bytes_max = queue_body_bytes_max;
    options.limits.request_timeout = std::chrono::seconds{30};
    options.make_error_response = json_error_response;
    options.on_overload = std::move(on_overload);
    options.on_certificates = std::move(on_certificates);
    options.on_request = [this](const web::exchange_ptr& exchange) { accept(exchange); };
    auto started = web::server::start(std::move(options));
    if (!started)
      return started.error();
    server_.emplace(std::move(*started));
    return {};
  }

  const std::string& address() const noexcept {
    return server_->address();
  }

private:
  /// Runs on the server's thread.
  void accept(const web::exchange_ptr& exchange) {
    const auto& request = exchange->request();
    if (request.method != "POST") {
      auto refusal = json_error_response(405, "Only POST is supported.");
      refusal.fields.emplace_back("Allow", "POST");
      return exchange->respond(std::move(refusal));
    }
    // Requiring JSON prevents cross-site request forgery, because a web page of another origin
    // can't send this content type.
    if (!web::starts_with_ignoring_case(request.field("Content-Type"), "application/json"))
      return exchange->respond(json_error_response(415, "Send Content-Type: application/json."));
    if (is_stopping_)
      return exchange->respond(unavailable_response(errc::shutting_down, "The node is stopping."));
    requests_.remove_if([](const std::future<void>& each) {
      return each.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
    });
    if (requests_.size()
        >= (is_long_poll_path(request.path) ? queue_long_polls_max : queue_requests_max))
      return exchange->respond(
        unavailable_response(errc::overloaded, "Too many requests are in progress at this node."));
    try {
      requests_.push_back(std::async(std::launch::async, [this, held = exchange]() mutable {
        handle(std::exchange(held, {}));
      }));
    } catch (const std::system_error&) {
      exchange->respond(
        unavailable_response(errc::overloaded, "The node can't start a thread for the request."));
    }
  }

  void handle(const web::exchange_ptr& exchange) {
    const auto& request = exchange->request();
    auto identity = authorizer_.authorize(request, clearance::any_user);
    if (!identity) {
      auto refusal = web::access_error_response(identity.error());
      refusal.content_type = "application/json";
      refusal.body = error_json(identity.error());
      return exchange->respond(std::move(refusal));
    }
    const auto is_disconnected = std::make_shared<std::atomic<bool>>(false);
    exchange->on_disconnect([is_disconnected] { *is_disconnected = true; });
    exchange->respond(handle_queue_request(store_.on_behalf_of(std::move(*identity)), request.path,
                                           request.body,
                                           [&] { return !*is_disconnected && !is_stopping_; }));
  }

  const client store_;
  web::http_authorizer authorizer_;
  std::atomic<bool> is_stopping_{false};
  std::list<std::future<void>> requests_; ///< Used only by the server's thread, until it exits.
  std::optional<web::server> server_;
};

result<queue_server> queue_server::start(const std::string& address, const tls_options& tls,
                                         client store,
                                         std::function<void(const error&)> on_overload,
                                         certificate_callback on_certificates) {
  const platform::signal_blocker held;
  auto started = std::make_unique<state>(std::move(store));
  if (auto listening = started->listen(address, tls, std::move(on_overload),
                                       std::move(on_certificates));
      !listening)
    return listening.error();
  return queue_server{std::move(started)};
}

queue_server::queue_server(std::unique_ptr<state> started) : state_(std::move(started)) {
  // nop
}

queue_server::queue_server(queue_server&&) noexcept = default;
queue_server& queue_server::operator=(queue_server&&) noexcept = default;
queue_server::~queue_server() = default;

const std::string& queue_server::address() const noexcept {
  return state_->address();
}

} // namespace quorate::service
