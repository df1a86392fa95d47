#include "service/queues/queue_server.hpp"

#include "platform/signal_blocker.hpp"
#include "service/queues/queue_api.hpp"

#include <utility>

namespace quorate::service {

namespace {

/// Long polls can't crowd out the heartbeats and results of running jobs.
constexpr std::size_t queue_connections_max = long_polls::count_max + 1'024;
/// Fits a value of 1 MiB, even if JSON escapes every byte.
constexpr std::size_t queue_body_bytes_max = std::size_t{7} << 20;
constexpr platform::pool_settings queue_thread_limits{.name = "q.queue-api",
                                                      .threads_max = 128,
                                                      .lane_threads_max = 64,
                                                      .waiting_max = queue_connections_max,
                                                      .lane_waiting_max = long_polls::count_max,
                                                      .kept_threads = 0};

} // namespace

class queue_server::state {
public:
  state(json_api api, client store)
    : router_(std::move(api), store, queue_thread_limits),
      api_{std::move(store), router_} {
    add_queue_routes(api_);
  }
  state(const state&) = delete;
  state& operator=(const state&) = delete;
  ~state() {
    stop();
    router_.stop();
  }

  void stop() {
    api_.polls->cancel_all();
    port_.stop();
  }

  result<void> listen(json_port_options port) {
    return port_.listen(std::move(port), router_, queue_connections_max, queue_body_bytes_max);
  }

  const std::string& address() const noexcept {
    return port_.address();
  }

private:
  json_router router_;
  queue_api api_;
  json_port port_;
};

result<queue_server> queue_server::start(json_port_options port, client store) {
  const platform::signal_blocker held;
  auto started = std::make_unique<state>(make_json_api("queues", repetition::is_safe, port),
                                         std::move(store));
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
