#include "service/http/server.hpp"

#include "platform/signal_blocker.hpp"
#include "platform/sockets.hpp"
#include "platform/threads.hpp"
#include "runtime/base/private_boost.hpp"
#include "service/http/connection.hpp"
#include "service/http/server_context.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <quorate/endpoint.hpp>
#include <quorate/errc.hpp>
#include <quorate/internal/addresses.hpp>
#include <quorate/internal/secure_server.hpp>

#include <list>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

namespace quorate::web {

namespace {

/// Limits the accepts per event-loop iteration, so that existing connections aren't starved.
constexpr int accept_batch_max = 64;

/// The backoff when the process has run out of file descriptors.
constexpr std::chrono::milliseconds accept_backoff_without_fds{100};
/// The backoff when all slots are taken by requests that are being handled.
constexpr std::chrono::milliseconds accept_backoff_when_full{20};
/// How long a full server waits before it evicts a connection. Meanwhile a new connection's request
/// may arrive, or another connection may close by itself.
constexpr std::chrono::milliseconds eviction_delay{1};

constexpr std::chrono::seconds limits_check_interval{1}; // The interval of `enforce_limits`.
constexpr std::chrono::seconds overload_report_interval{30};
constexpr std::chrono::seconds tls_check_interval{1};
constexpr std::chrono::milliseconds drain_check_interval{10};

result<void> validate(const server_options& options) {
  const auto refused = [](const char* reason) {
    return make_error(errc::invalid_argument, reason);
  };
  if (!options.on_request)
    return refused("server_options.on_request is required.");
  if (options.limits.connections_max < 1)
    return refused("server_limits.connections_max is 1 or more.");
  if (options.limits.head_bytes_max < 64 || options.limits.head_bytes_max > 1'048'576)
    return refused("server_limits.head_bytes_max is 64 to 1048576.");
  if (options.limits.request_timeout.count() < 1 || options.limits.write_timeout.count() < 1)
    return refused("server_limits.request_timeout and write_timeout are 1 ms or more.");
  if (options.limits.idle_timeout.count() < 0 || options.limits.linger.count() < 0)
    return refused("server_limits.idle_timeout and linger aren't negative.");
  if (options.limits.request_budget_bytes < 1 || options.limits.response_budget_bytes < 1)
    return refused("server_limits.request_budget_bytes and response_budget_bytes are 1 or more.");
  return {};
}

} // namespace

class server::state {
public:
  state(server_options options, std::vector<platform::descriptor> sockets,
        std::optional<secure_server> tls)
    : endpoint_(platform::local_endpoint(sockets.front().get())),
      address_(to_string(endpoint_)),
      tls_(std::move(tls)),
      tasks_(std::make_shared<task_queue>(
        [this] { boost::asio::post(loop_, [this] { tasks_->run(); }); })),
      context_{std::move(options), loop_, tasks_},
      limits_timer_(loop_, [this] { enforce_limits(); }),
      tls_timer_(loop_, [this] { check_tls_files(); }),
      drain_timer_(loop_, [this] { stop_when_drained(); }) {
    for (std::size_t i = 0; i < sockets.size(); ++i) {
      const bool plaintext = !tls_ || (i > 0 && context_.options.extra_listeners[i - 1].plaintext);
      wait_for_clients(listeners_.emplace_back(*this, sockets[i].release(), plaintext));
    }
    if (tls_ && (context_.options.on_tls_failure || context_.options.on_certificates))
      check_tls_files();
    thread_ = platform::start_thread("q.http", [this] { loop_.run(); });
  }

  ~state() {
    stop({});
  }

  void stop(std::chrono::milliseconds drain_timeout) {
    const std::lock_guard<std::mutex> once{stop_mutex_};
    if (!thread_.joinable())
      return;
    tasks_->post([this, drain_timeout] {
      if (drain_timeout.count() <= 0)
        return close_all();
      context_.is_stopping = true;
      stopping_since_ = deadline::clock::now();
      drain_until_ = stopping_since_ + drain_timeout;
      stop_when_drained();
    });
    thread_.join();
    report_certificates({});
  }

  const std::string& address() const noexcept {
    return address_;
  }
  std::uint16_t port() const noexcept {
    return endpoint_.port;
  }
  server_counts counts() const {
    return {context_.accepted_connections, context_.responses_sent, context_.timed_out_connections,
            context_.evicted_connections, context_.memory->over_budget_count()};
  }

private:
  struct listener {
    listener(state& owner, int descriptor, bool is_plaintext)
      : socket(owner.loop_, descriptor),
        timer(owner.loop_, [this, &owner] { owner.accept_pending_connections(*this); }),
        plaintext(is_plaintext),
        is_local(is_plaintext && is_loopback(platform::local_endpoint(descriptor))) {
      // nop
    }

    void close() {
      timer.clear();
      socket.close();
      waiting_connection.close();
    }

    boost::asio::posix::stream_descriptor socket;
    platform::descriptor waiting_connection; ///< An accepted connection that waits for a slot.
    /// True if the waiting connection has already waited for `eviction_delay`.
    bool eviction_delay_elapsed = false;
    deadline timer;
    const bool plaintext;
    const bool is_local; ///< See `request::is_at_local_port`.
  };

  void stop_when_drained() {
    // Closing a listener resets the connections in its backlog, so it closes once that is empty.
    bool has_backlog = false;
    for (auto& source : listeners_) {
      accept_pending_connections(source);
      has_backlog = has_backlog || source.socket.is_open();
    }
    const bool is_drained = context_.connections.drain(stopping_since_) && !has_backlog;
    const auto& should_abort = context_.options.should_abort_drain;
    if (!is_drained && deadline::clock::now() < drain_until_ && !(should_abort && should_abort()))
      return drain_timer_.set(drain_check_interval);
    context_.connections.abort_requests();
    close_all();
  }

  void close_all() {
    for (auto& source : listeners_)
      source.close();
    context_.connections.close_all();
    tasks_->close();
    loop_.stop();
  }

  void wait_for_clients(listener& source) {
    source.socket.async_wait(source.socket.wait_read, [this, &source](const auto& problem) {
      if (!problem)
        accept_pending_connections(source);
    });
  }

  void accept_pending_connections(listener& source) {
    if (!source.socket.is_open())
      return;
    for (int i = 0; i < accept_batch_max; ++i) {
      if (!source.waiting_connection.is_open()) {
        auto accepted = platform::accept_connection(source.socket.native_handle());
        if (!accepted) // An immediate retry would spin.
          return source.timer.set(accept_backoff_without_fds);
        if (!accepted->is_open() && context_.is_stopping)
          return source.close();
        if (!accepted->is_open())
          break;
        source.waiting_connection = std::move(*accepted);
        platform::enable_dead_peer_detection(source.waiting_connection.get());
        ++context_.accepted_connections;
      }
      if (const auto backoff = make_room_for_connection(source); backoff.count() > 0)
        return source.timer.set(backoff); // Other clients wait in the listen backlog.
      if (source.waiting_connection.is_open())
        accept(std::exchange(source.waiting_connection, {}), source);
    }
    if (!context_.is_stopping)
      wait_for_clients(source);
  }

  /// Returns how long the accepted connection must wait for a slot, or zero. Closes that connection
  /// if the port is at `connections_max` and nothing can be evicted.
  std::chrono::milliseconds make_room_for_connection(listener& source) {
    auto& connections = context_.connections;
    if (connections.has_capacity())
      return {};
    const bool has_waited = std::exchange(source.eviction_delay_elapsed, false);
    const bool evicted = connections.evict_one(has_waited ? connection_state::writing
                                                          : connection_state::closing);
    if (!evicted && !has_waited) {
      source.eviction_delay_elapsed = true;
      return eviction_delay;
    }
    if (!evicted && connections.size() < context_.options.limits.connections_max)
      return accept_backoff_when_full;
    if (!evicted)
      source.waiting_connection.close();
    ++context_.evicted_connections;
    return {};
  }

  void enforce_limits() {
    context_.connections.enforce_limits();
    close_stalled_connections();
    report_overload();
    if (context_.connections.size() > 0)
      limits_timer_.set(limits_check_interval);
  }

  void close_stalled_connections() {
    const auto cutoff = deadline::clock::now() - context_.options.limits.stall_timeout;
    const auto& memory = *context_.memory;
    stall_cutoffs cutoffs;
    if (memory.requests().is_exhausted())
      cutoffs.request = cutoff;
    if (memory.responses().is_exhausted())
      cutoffs.response = cutoff;
    if (cutoffs.request == cutoff || cutoffs.response == cutoff)
      context_.timed_out_connections += context_.connections.close_stalled(cutoffs);
  }

  void report_overload() {
    const auto count = context_.memory->over_budget_count();
    const auto now = deadline::clock::now();
    if (count == reported_over_budget_ || now < next_overload_report_at_
        || !context_.options.on_overload)
      return;
    next_overload_report_at_ = now + overload_report_interval;
    const auto added = count - std::exchange(reported_over_budget_, count);
    context_.options.on_overload(
      make_error(errc::overloaded, "The port's memory for requests or responses was exhausted, so "
                                     + std::to_string(added)
                                     + " of them were delayed or refused. Send fewer large "
                                       "requests concurrently, or use more nodes."));
  }

  void accept(platform::descriptor socket, const listener& source) {
    auto& connections = context_.connections;
    if (connections.size() == 0)
      limits_timer_.set(limits_check_interval);
    std::optional<secure_connection> secure;
    if (!source.plaintext) {
      secure = tls_->accept();
      report_tls_failure();
    }
    const auto next = std::make_shared<connection>(context_, std::move(socket), std::move(secure),
                                                   source.is_local);
    connections.add(next);
    next->start();
  }

  void report_certificates(std::vector<certificate_in_use> certificates) const {
    if (context_.options.on_certificates)
      context_.options.on_certificates(std::move(certificates));
  }

  /// Notices renewed or unusable TLS files even if no client connects.
  void check_tls_files() {
    report_certificates(tls_->certificates());
    report_tls_failure();
    tls_timer_.set(tls_check_interval);
  }

  void report_tls_failure() {
    const auto failure = tls_->failure();
    const bool is_new = std::exchange(last_tls_error_, failure.message) != failure.message;
    if (is_new && failure.code != errc::none && context_.options.on_tls_failure)
      context_.options.on_tls_failure(failure);
    if (is_new && failure.code == errc::none && context_.options.on_tls_recovery)
      context_.options.on_tls_recovery();
  }

  const endpoint endpoint_;
  const std::string address_;
  const std::optional<secure_server> tls_;
  std::string last_tls_error_; ///< The message that was reported last.
  boost::asio::io_context loop_{1};
  const std::shared_ptr<task_queue> tasks_;
  server_context context_;
  std::list<listener> listeners_;
  deadline limits_timer_;
  deadline tls_timer_;
  deadline drain_timer_;
  deadline::clock::time_point stopping_since_;
  deadline::clock::time_point drain_until_;
  std::uint64_t reported_over_budget_ = 0;
  deadline::clock::time_point next_overload_report_at_;
  std::mutex stop_mutex_;
  std::thread thread_; ///< Declared last, because it uses all other members.
};

result<server> server::start(server_options options) {
  if (auto valid = validate(options); !valid)
    return valid.error();
  std::optional<secure_server> tls;
  if (options.tls.wanted()) {
    // Clients that offer both get HTTP/1.1, because HTTP/2 is only used for gRPC.
    std::vector<std::string> protocols{"http/1.1"};
    if (options.accept_http2)
      protocols.emplace_back("h2");
    auto opened = options.external_ca ? secure_server::open_with_external_ca(
                    options.tls, std::move(protocols), options.allows_anonymous)
                  : options.allows_anonymous
                    ? secure_server::open_to_all(options.tls, std::move(protocols))
                    : secure_server::open(options.tls, std::move(protocols));
    if (!opened)
      return opened.error();
    tls = std::move(*opened);
  }
  std::vector<platform::descriptor> sockets;
  for (std::size_t i = 0; i <= options.extra_listeners.size(); ++i) {
    auto listening = platform::listen_on(i == 0 ? options.listen
                                                : options.extra_listeners[i - 1].address);
    if (!listening)
      return listening.error();
    sockets.push_back(std::move(*listening));
  }
  const platform::signal_blocker held;
  return server{std::make_unique<state>(std::move(options), std::move(sockets), std::move(tls))};
}

server::server(std::unique_ptr<state> from) : state_(std::move(from)) {
  // nop
}

server::server(server&&) noexcept = default;
server& server::operator=(server&&) noexcept = default;
server::~server() = default;

const std::string& server::address() const noexcept {
  return state_->address();
}

std::uint16_t server::port() const noexcept {
  return state_->port();
}

server_counts server::counts() const {
  return state_->counts();
}

void server::stop(std::chrono::milliseconds drain_timeout) {
  state_->stop(drain_timeout);
}

} // namespace quorate::web
