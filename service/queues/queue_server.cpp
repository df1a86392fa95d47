#include "service/queues/queue_server.hpp"

#include "platform/signal_blocker.hpp"
#include "service/json_port.hpp"
#include "service/queues/queue_api.hpp"
#include "service/render.hpp"
#include "web/http_authorizer.hpp"
#include "web/server.hpp"

#include <atomic>
#include <future>
#include <list>
#include <system_error>
#include <utility>

namespace quorate::service {

namespace {

/// Each request has a thread. Long polls have a lower limit than other requests, so that they can't
/// crowd out the heartbeats and results of running jobs.
constexpr std::size_t queue_long_polls_max = 768;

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
    stop();
    requests_.clear(); // Waits for the threads.
  }

  void stop() {
    is_stopping_ = true;
    port_.stop();
  }

  result<void> listen(json_port_options port) {
    port.server.make_error_response = json_error_response;
    return port_.listen(std::move(port), [this](const web::exchange_ptr& x) { accept(x); });
  }

  const std::string& address() const noexcept {
    return port_.address();
  }

private:
  /// Runs on the server's thread.
  void accept(const web::exchange_ptr& exchange) {
    const auto& request = exchange->request();
    if (auto refusal = check_json_post(request))
      return exchange->respond(std::move(*refusal));
    requests_.remove_if([](const std::future<void>& each) {
      return each.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
    });
    if (requests_.size()
        >= (is_long_poll_path(request.path) ? queue_long_polls_max : json_requests_max))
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
    if (!identity)
      return exchange->respond(json_access_error(identity.error()));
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
  json_port port_;
};

result<queue_server> queue_server::start(json_port_options port, client store) {
  const platform::signal_blocker held;
  auto started = std::make_unique<state>(std::move(store));
  if (auto listening = started->listen(std::move(port)); !listening)
    return listening.error();
  return queue_server{std::move(started)};
}

queue_server::queue_server(std::unique_ptr<state> started) : state_(std::move(started)) {
  // nop
}

queue_server::queue_server(queue_server&&) noexcept = default;
queue_server& queue_server::operator=(queue_server&&) noexcept = default;
queue_server::~queue_server() = default;

void queue_server::stop() {
  state_->stop();
}

const std::string& queue_server::address() const noexcept {
  return state_->address();
}

} // namespace quorate::service
