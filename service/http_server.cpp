#include "quorate/service/http_server.hpp"

#include "platform/task_thread.hpp"
#include "service/http/server.hpp"
#include "service/render.hpp"

#include <quorate/errc.hpp>

#include <algorithm>
#include <array>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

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

/// Every answer is of now, so nothing between server and client may keep it.
http_response uncached(http_response answer) {
  answer.fields.emplace_back("Cache-Control", "no-store");
  return answer;
}

http_response error_response(int status, const std::string& message) {
  return uncached({status, "application/json", error_json(status, message)});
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
  state(std::map<std::string, http_handler> routes, std::map<std::string, http_stream> streams,
        http_guard guard)
    : routes_(std::move(routes)),
      streams_(std::move(streams)),
      guard_(std::move(guard)) {
    // nop
  }

  ~state() {
    stop();
  }

  result<void> start(const std::string& address, const http_limits& limits,
                     http_server_options extra) {
    for (const auto& path : extra.health_paths)
      health_threads_.try_emplace(path);
    queued_requests_max_ = health_threads_.empty() ? limits.connections_max
                                                   : (limits.connections_max + 1) / 2;
    web::server_options options;
    options.on_overload = std::move(extra.on_overload);
    options.listen = address;
    options.limits.connections_max = limits.connections_max;
    options.limits.head_bytes_max = limits.head_bytes_max;
    options.limits.request_timeout = limits.head_timeout;
    options.limits.write_timeout = limits.write_timeout;
    options.limits.idle_timeout = {};
    options.limits.linger = limits.linger;
    options.make_error_response = [](int status, const std::string& message, const web::request&) {
      return error_response(status, message);
    };
    if (!extra.unguarded_routes.empty())
      options.limits.body_bytes_max = std::size_t{64} << 10;
    options.on_request =
      [this, unguarded = std::move(extra.unguarded_routes)](const web::exchange_ptr& exchange) {
        const auto found = unguarded.find(exchange->request().path);
        found != unguarded.end() ? found->second(exchange) : enqueue(exchange);
      };
    auto started = web::server::start(std::move(options));
    if (!started)
      return started.error();
    server_.emplace(std::move(*started));
    for (std::size_t i = 0; i < limits.threads; ++i)
      threads_.emplace_back([this] { answer_all(); });
    return {};
  }

  void stop() {
    const std::lock_guard<std::mutex> once{stopping_};
    if (server_)
      server_->stop(http_drain_timeout); // No request comes any more.
    {
      const std::lock_guard<std::mutex> guard{mutex_};
      ended_ = true;
      requests_.clear();
    }
    changed_.notify_all();
    for (auto& thread : threads_)
      thread.join();
    threads_.clear();
    stream_checker_.stop();
    for (auto& [path, thread] : health_threads_)
      thread.stop();
  }

  const web::server& server() const noexcept {
    return *server_;
  }

private:
  void enqueue(const web::exchange_ptr& exchange) {
    if (const auto found = health_threads_.find(exchange->request().path);
        found != health_threads_.end())
      return found->second.run(
        [this, exchange] { exchange->respond(answer_to(exchange->request())); });
    {
      const std::lock_guard<std::mutex> guard{mutex_};
      if (requests_.size() >= queued_requests_max_)
        return exchange->respond(error_response(503, "Too many requests are queued at this node."));
      requests_.push_back(exchange);
    }
    changed_.notify_one();
  }

  void answer_all() {
    std::unique_lock<std::mutex> guard{mutex_};
    for (;;) {
      changed_.wait(guard, [this] { return ended_ || !requests_.empty(); });
      if (ended_)
        return;
      const auto next = std::move(requests_.front());
      requests_.pop_front();
      guard.unlock();
      answer(next);
      guard.lock();
    }
  }

  void answer(const web::exchange_ptr& exchange) {
    const auto& request = exchange->request();
    if (auto refused = guard_ ? guard_(request) : std::nullopt)
      return exchange->respond(uncached(std::move(*refused)));
    const auto found = streams_.find(request.path);
    if (found == streams_.end() || request.method != "GET")
      return exchange->respond(answer_to(request));
    found->second(exchange);
    if (guard_)
      schedule_stream_check(exchange);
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

  http_response answer_to(const web::request& request) const {
    if (!is_method(request.method))
      return error_response(400, "This isn't an HTTP request.");
    if (request.method != "GET" && request.method != "HEAD") {
      auto out = error_response(405, "Only GET and HEAD are supported.");
      out.fields.emplace_back("Allow", "GET, HEAD");
      return out;
    }
    const auto found = routes_.find(request.path);
    if (found == routes_.end())
      return error_response(404, "There is no endpoint at this path.");
    try {
      return uncached(found->second());
    } catch (...) {
      return error_response(500, "The response couldn't be created.");
    }
  }

  const std::map<std::string, http_handler> routes_;
  const std::map<std::string, http_stream> streams_;
  const http_guard guard_;
  std::map<std::string, platform::task_thread> health_threads_; ///< Keyed by path.
  platform::task_thread stream_checker_;
  std::size_t queued_requests_max_ = 0;
  std::optional<web::server> server_;
  std::mutex stopping_;
  std::mutex mutex_; ///< Guards the next three.
  std::condition_variable changed_;
  std::deque<web::exchange_ptr> requests_;
  bool ended_ = false;
  std::vector<std::thread> threads_;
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
  auto made = std::make_unique<state>(std::move(routes), std::move(streams), std::move(guard));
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
