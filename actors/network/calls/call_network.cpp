#include "actors/network/calls/call_network.hpp"

#include "actors/network/calls/call_socket.hpp"
#include "platform/sockets.hpp"
#include "platform/task_pool.hpp"
#include "platform/threads.hpp"
#include "runtime/base/private_boost.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <exception>
#include <map>
#include <mutex>
#include <optional>
#include <random>
#include <thread>
#include <unordered_map>
#include <utility>

namespace quorate::network {

namespace {

using std::chrono::steady_clock;

/// How often connection timers are checked. Heartbeat intervals and timeouts are at least half a
/// second, so this resolution is sufficient.
constexpr std::chrono::milliseconds call_tick_interval{100};
/// Delay before retrying to create the event loop.
constexpr std::chrono::milliseconds loop_creation_retry_delay{100};
/// Connections are closed after this idle time; otherwise a thousand processes that all call each
/// other would keep a million connections open.
constexpr std::uint64_t call_idle_timeout_ms = 60'000;

/// How long the closing handshake waits for a caller to read the remaining replies. A caller that
/// is slower still finds everything that the kernel has accepted by then.
constexpr std::uint64_t closing_timeout_ms = 1'000;

std::uint64_t random_caller_id() {
  std::random_device source;
  return std::uint64_t{source()} << 32 | source();
}

template <class T>
std::vector<T> extract_messages(std::vector<wire::message>& messages) {
  std::vector<T> out;
  out.reserve(messages.size());
  for (auto& each : messages)
    if (auto* found = std::get_if<T>(&each))
      out.push_back(std::move(*found));
  return out;
}

error unreachable_error(const std::string& node, std::string reason) {
  return make_error(errc::unreachable, node + ": " + std::move(reason));
}

} // namespace

/// Connections are managed on the event-loop thread; `find` and `stop` run on the caller's thread.
class call_network::state : public std::enable_shared_from_this<state> {
public:
  explicit state(call_network_options settings) : options_(std::move(settings)) {
    // nop
  }

  void set_listener(std::weak_ptr<call_event_listener> events) {
    const std::lock_guard guard{mutex_};
    listener_ = std::move(events);
  }

  /// Posts `task` to the event loop, starting the thread if necessary. Drops the task after `stop`.
  /// Returns false if the loop can't be created, for example for lack of file descriptors.
  template <class Task>
  bool post_to_loop(Task task) {
    const std::lock_guard guard{mutex_};
    if (stopped_)
      return true;
    if (loop_ == nullptr && !start_event_loop())
      return false;
    boost::asio::post(*loop_, std::move(task));
    return true;
  }

  /// Like `post_to_loop`, but retries until the event loop can be created.
  template <class Task>
  void post_to_loop_with_retry(const Task& task) {
    if (!post_to_loop(task))
      resolver_.run_after(loop_creation_retry_delay, [weak = weak_from_this(), task] {
        if (const auto self = weak.lock())
          self->post_to_loop_with_retry(task);
      });
  }

  std::shared_ptr<call_connection> find(const std::string& address) const {
    const std::lock_guard guard{mutex_};
    const auto found = open_connections_.find(address);
    return found != open_connections_.end() ? found->second : nullptr;
  }

  caller_admission admit_caller() {
    const std::lock_guard guard{mutex_};
    if (is_disconnecting_callers_ || stopped_)
      return nullptr;
    ++caller_count_;
    return {this, [self = shared_from_this()](void*) { self->on_caller_left(); }};
  }

  void disconnect_callers() {
    std::unique_lock lock{mutex_};
    is_disconnecting_callers_ = true;
    if (stopped_)
      return;
    if (loop_ != nullptr)
      boost::asio::post(*loop_,
                        [self = shared_from_this()] { self->close_callers_if_requested(); });
    // The event loop enforces the timeout, unless a user's callback blocks the loop.
    callers_changed_.wait_for(lock, std::chrono::milliseconds{2 * closing_timeout_ms},
                              [this] { return caller_count_ == 0; });
  }

  void stop() {
    resolver_.stop();
    std::thread thread;
    {
      const std::lock_guard guard{mutex_};
      if (std::exchange(stopped_, true))
        return;
      thread.swap(thread_);
    }
    if (!thread.joinable())
      return;
    boost::asio::post(*loop_, [self = shared_from_this()] { self->close_all(); });
    if (thread.get_id() == std::this_thread::get_id())
      thread.detach();
    else
      thread.join();
  }

  // -- outbound connections -----------------------------------------------------------------------

  void connect(const std::string& address, const std::string& node) {
    const auto known = dialed_connections_.find(address);
    if (known != dialed_connections_.end()) {
      if (known->second.socket != nullptr && known->second.socket->is_open())
        notify_listener([&](call_event_listener& to) { to.on_open(address); });
      known->second.is_reported_silent = false; // The next tick informs the new user too.
      return;
    }
    dialed_connections_.emplace(address, dialed_connection{node, nullptr, {}, {}, 0, now_ms()});
    schedule_tick();
    if (!options_.own_hello->has_identity())
      return fail_connection_attempt(address, "This process's node is still opening its storage.");
    if (const auto numeric = platform::parse_address(address))
      return on_resolved(address, numeric);
    resolver_.run([self = shared_from_this(), address] {
      self->post_to_loop([self, address, found = platform::resolve_address(address)] {
        self->on_resolved(address, found);
      });
    });
  }

  void adopt_connection(const std::shared_ptr<handed_off_connection>& incoming) {
    const auto now = now_ms();
    const calls::caller_id id{++last_caller_id_};
    const auto socket = std::make_shared<call_socket>(
      loop_, std::move(incoming->socket), std::move(incoming->link),
      incoming->now_ms > now ? incoming->now_ms - now : 0);
    // Drop the caller's previous connection, whose in-flight calls would arrive out of order.
    if (const auto before = caller_ids_by_process_.find(incoming->caller_process_id);
        before != caller_ids_by_process_.end())
      if (const auto old = accepted_connections_.find(before->second);
          old != accepted_connections_.end()) {
        old->second.socket->shut_down_silently();
        remove_accepted_connection(before->second);
      }
    caller_ids_by_process_[incoming->caller_process_id] = id;
    accepted_connections_.emplace(id, accepted_connection{socket, incoming->caller_process_id,
                                                          std::move(incoming->close_requested),
                                                          std::move(incoming->on_closed),
                                                          std::move(incoming->admission)});
    notify_listener([&](call_event_listener& to) {
      const auto& peer = socket->peer();
      const bool needs_permission = options_.tls != nullptr ? peer.role == wire::peer_role::client
                                                            : peer.role != wire::peer_role::node;
      to.on_caller_connected(id, peer.name, needs_permission, socket);
    });
    const auto take = [weak = weak_from_this(), id](std::vector<wire::message> all) {
      const auto self = weak.lock();
      auto requests = extract_messages<wire::call<calls::request>>(all);
      if (self != nullptr && !requests.empty())
        self->notify_listener(
          [&](call_event_listener& to) { to.on_requests(id, std::move(requests)); });
    };
    socket->start({nullptr, take,
                   [weak = weak_from_this(), id](const error&) {
                     if (const auto self = weak.lock())
                       self->remove_accepted_connection(id);
                   }},
                  now, std::move(incoming->messages));
    close_callers_if_requested();
    schedule_tick();
  }

private:
  struct dialed_connection {
    std::string expected_peer_name; ///< The expected name of the peer.
    std::shared_ptr<call_socket> socket;
    std::vector<platform::socket_address> untried_addresses; ///< Addresses still to try, in reverse
                                                             ///< order.
    std::shared_ptr<platform::watched_socket> connecting_socket;
    std::uint64_t deadline_ms = 0; ///< Deadline of the connection attempt.
    std::uint64_t dialed_ms = 0;
    bool is_reported_silent = false;
  };
  struct accepted_connection {
    std::shared_ptr<call_socket> socket;
    std::uint64_t caller_process_id = 0;
    std::shared_ptr<std::atomic<bool>> close_requested;
    std::function<void()> on_closed;
    caller_admission admission;
  };

  /// Creates the event loop and its thread. Requires `mutex_`. Returns false if the system has no
  /// thread or file descriptors left.
  bool start_event_loop() {
    try {
      auto loop = std::make_shared<boost::asio::io_context>(1);
      timer_.emplace(*loop);
      work_guard_.emplace(loop->get_executor());
      thread_ = platform::start_thread("q.calls", [loop] { loop->run(); });
      loop_ = std::move(loop);
      return true;
    } catch (const std::exception&) {
      timer_.reset();
      work_guard_.reset();
      return false;
    }
  }

  std::uint64_t now_ms() const {
    return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(steady_clock::now() - start_).count());
  }

  template <class Tell>
  void notify_listener(Tell callback) {
    std::shared_ptr<call_event_listener> events;
    {
      const std::lock_guard guard{mutex_};
      events = listener_.lock();
    }
    if (events != nullptr)
      callback(*events);
  }

  void on_resolved(const std::string& address,
                   const result<std::vector<platform::socket_address>>& found) {
    const auto known = dialed_connections_.find(address);
    if (known == dialed_connections_.end())
      return;
    if (!found)
      return fail_connection_attempt(address, found.error().message);
    known->second.untried_addresses = {found->rbegin(), found->rend()};
    try_next_address(address, "The process has no address.");
  }

  void try_next_address(const std::string& address, const std::string& last) {
    auto& connection = dialed_connections_.at(address);
    connection.connecting_socket = nullptr;
    while (!connection.untried_addresses.empty()) {
      const auto to = connection.untried_addresses.back();
      connection.untried_addresses.pop_back();
      auto socket = platform::begin_connect(to);
      if (!socket)
        continue;
      connection.deadline_ms = now_ms() + options_.handshake_timeout_ms;
      connection.connecting_socket = std::make_shared<platform::watched_socket>(*loop_,
                                                                                std::move(*socket));
      connection.connecting_socket->when_writable(
        [self = shared_from_this(), address, socket = connection.connecting_socket] {
          self->on_connected(address, socket);
        });
      return schedule_tick();
    }
    fail_connection_attempt(address, last);
  }

  void on_connected(const std::string& address,
                    const std::shared_ptr<platform::watched_socket>& socket) {
    const auto known = dialed_connections_.find(address);
    if (known == dialed_connections_.end() || known->second.connecting_socket != socket)
      return;
    if (const auto problem = platform::connect_errno(socket->get()); problem != 0)
      return try_next_address(address, platform::errno_message(problem) + '.');
    auto& connection = known->second;
    connection.connecting_socket = nullptr;
    const auto now = now_ms();
    wire::link_options options;
    options.dialed = true;
    options.peer_host = host_in(address);
    options.own_hello = options_.own_hello->get();
    options.handshake_timeout_ms = options_.handshake_timeout_ms;
    options.heartbeat_ms = options_.heartbeat_ms;
    options.timeout_ms = options_.timeout_ms;
    if (options_.tls != nullptr)
      options.credentials = options_.tls->current();
    connection.socket = std::make_shared<call_socket>(loop_, socket->release(),
                                                      wire::link{std::move(options), now}, 0);
    const auto weak = weak_from_this();
    const auto with_self = [weak](auto callback) {
      if (const auto self = weak.lock())
        callback(*self);
    };
    connection.socket->start(
      {[=] { with_self([&](state& self) { self.on_handshake_done(address); }); },
       [=](std::vector<wire::message> all) {
         with_self([&](state& self) { self.deliver_replies(std::move(all)); });
       },
       [=](const error& reason) {
         with_self([&](state& self) { self.on_outbound_closed(address, reason); });
       }},
      now);
  }

  /// Verifies the peer's name, because a different process may have taken over the address.
  void on_handshake_done(const std::string& address) {
    auto& connection = dialed_connections_.at(address);
    connection.is_reported_silent = false;
    if (const auto peer_name = connection.socket->peer().name;
        peer_name != connection.expected_peer_name)
      return connection.socket->close(
        make_error(errc::untrusted_peer, "The node at " + address + " is " + peer_name + ", not "
                                           + connection.expected_peer_name
                                           + ", which should receive calls there."));
    connection.socket->send(calls::open_channel{local_process_id_});
    {
      const std::lock_guard guard{mutex_};
      open_connections_[address] = connection.socket;
    }
    notify_listener([&](call_event_listener& to) { to.on_open(address); });
  }

  void deliver_replies(std::vector<wire::message> messages) {
    std::vector<call_event_listener::reply_or_refusal> replies;
    for (auto& each : messages) {
      if (auto* answer = std::get_if<wire::call<calls::reply>>(&each))
        replies.emplace_back(std::move(*answer));
      else if (auto* refusal = std::get_if<wire::call_refused>(&each))
        replies.emplace_back(std::move(*refusal));
    }
    if (!replies.empty())
      notify_listener([&](call_event_listener& to) { to.on_replies(std::move(replies)); });
  }

  void fail_connection_attempt(const std::string& address, const std::string& reason) {
    on_outbound_closed(
      address, unreachable_error(dialed_connections_.at(address).expected_peer_name, reason));
  }

  void on_outbound_closed(const std::string& address, const error& reason) {
    {
      const std::lock_guard guard{mutex_};
      open_connections_.erase(address);
    }
    dialed_connections_.erase(address);
    notify_listener([&](call_event_listener& to) { to.on_closed(address, reason); });
  }

  void on_caller_left() {
    const std::lock_guard guard{mutex_};
    --caller_count_;
    callers_changed_.notify_all();
  }

  void close_callers_if_requested() {
    if (is_disconnecting_callers_)
      for (const auto& [id, x] : accepted_connections_)
        x.socket->close_gracefully(now_ms(), closing_timeout_ms);
  }

  void remove_accepted_connection(calls::caller_id id) {
    const auto found = accepted_connections_.find(id);
    if (found == accepted_connections_.end())
      return;
    const auto connection = std::move(found->second);
    accepted_connections_.erase(found);
    if (const auto last = caller_ids_by_process_.find(connection.caller_process_id);
        last != caller_ids_by_process_.end() && last->second == id)
      caller_ids_by_process_.erase(last);
    notify_listener([&](call_event_listener& to) { to.on_caller_disconnected(id); });
    connection.on_closed();
  }

  // -- time -----------------------------------------------------------------------------------------

  void schedule_tick() {
    if (std::exchange(tick_scheduled_, true))
      return;
    timer_->expires_after(call_tick_interval);
    timer_->async_wait([self = shared_from_this()](const auto& problem) {
      self->tick_scheduled_ = false;
      if (!problem)
        self->tick();
    });
  }

  void tick() {
    if (!work_guard_)
      return;
    const auto now = now_ms();
    std::vector<std::shared_ptr<call_socket>> sockets;
    std::vector<std::shared_ptr<call_socket>> unwanted;
    std::vector<std::string> late;
    for (const auto& [address, x] : dialed_connections_) {
      if (x.socket != nullptr)
        sockets.push_back(x.socket);
      else if (x.connecting_socket != nullptr && now >= x.deadline_ms)
        late.push_back(address);
    }
    const auto dialed_count = sockets.size();
    for (const auto& [id, x] : accepted_connections_) {
      sockets.push_back(x.socket);
      if (*x.close_requested)
        unwanted.push_back(x.socket);
    }
    for (std::size_t i = 0; i < sockets.size(); ++i) {
      sockets[i]->tick(now);
      if (i < dialed_count)
        sockets[i]->close_if_idle(call_idle_timeout_ms);
    }
    for (const auto& x : unwanted)
      x->close(make_error(errc::overloaded,
                          "The node has stopped, or closed the connection to free a slot."));
    for (const auto& address : late)
      try_next_address(address, "The connection attempt timed out.");
    report_silent_peers(now);
    if (!dialed_connections_.empty() || !accepted_connections_.empty())
      schedule_tick();
  }

  void report_silent_peers(std::uint64_t now) {
    const auto silence_ms = wire::silence_ms(options_.heartbeat_ms, options_.timeout_ms);
    for (auto& entry : dialed_connections_) {
      auto& connection = entry.second;
      const bool is_open = connection.socket != nullptr && connection.socket->is_open();
      const bool is_silent = is_open ? connection.socket->is_peer_silent()
                                     : now >= connection.dialed_ms + silence_ms;
      if (std::exchange(connection.is_reported_silent, is_silent) != is_silent)
        notify_listener([&](call_event_listener& to) { to.on_silence(entry.first, is_silent); });
    }
  }

  void close_all() {
    for (const auto& [address, x] : std::exchange(dialed_connections_, {})) {
      if (x.connecting_socket != nullptr)
        x.connecting_socket->close();
      if (x.socket != nullptr)
        close_socket(*x.socket);
    }
    for (const auto& [id, x] : std::exchange(accepted_connections_, {})) {
      close_socket(*x.socket);
      x.on_closed();
    }
    {
      const std::lock_guard guard{mutex_};
      open_connections_.clear();
    }
    timer_->cancel();
    work_guard_.reset(); // The thread exits once no operation is pending.
  }

  static void close_socket(call_socket& x) {
    x.close(make_error(errc::shutting_down));
    x.shut_down_silently();
  }

  const call_network_options options_;
  const std::uint64_t local_process_id_ = random_caller_id();
  const steady_clock::time_point start_ = steady_clock::now();
  /// The event loop. Created on first use, because it consumes file descriptors.
  std::shared_ptr<boost::asio::io_context> loop_;
  std::optional<boost::asio::executor_work_guard<boost::asio::io_context::executor_type>>
    work_guard_;
  std::optional<boost::asio::steady_timer> timer_;
  bool tick_scheduled_ = false;
  /// The outbound connections, keyed by peer address.
  std::map<std::string, dialed_connection> dialed_connections_;
  std::map<calls::caller_id, accepted_connection> accepted_connections_;
  std::unordered_map<std::uint64_t, calls::caller_id> caller_ids_by_process_;
  std::uint64_t last_caller_id_ = 0;
  std::atomic<bool> is_disconnecting_callers_{false};
  platform::task_pool resolver_{"q.dns"};

  mutable std::mutex mutex_; ///< Guards the members below.
  std::weak_ptr<call_event_listener> listener_;
  /// The outbound connections that have completed the handshake, keyed by peer address.
  std::unordered_map<std::string, std::shared_ptr<call_socket>> open_connections_;
  std::thread thread_;
  bool stopped_ = false;
  std::size_t caller_count_ = 0; ///< The admissions that exist.
  std::condition_variable callers_changed_;
};

call_network::call_network(call_network_options settings)
  : state_(std::make_shared<state>(std::move(settings))) {
  // nop
}

call_network::~call_network() {
  stop();
}

void call_network::set_listener(std::weak_ptr<call_event_listener> events) {
  state_->set_listener(std::move(events));
}

void call_network::connect(const std::string& address, const std::string& node) {
  state_->post_to_loop_with_retry([self = state_, address, node] { self->connect(address, node); });
}

std::shared_ptr<call_connection> call_network::find(const std::string& address) const {
  return state_->find(address);
}

caller_admission call_network::admit_caller() {
  return state_->admit_caller();
}

void call_network::adopt_connection(handed_off_connection x) {
  const auto kept = std::make_shared<handed_off_connection>(std::move(x));
  if (!state_->post_to_loop([self = state_, kept] { self->adopt_connection(kept); }))
    kept->on_closed(); // The caller sees the connection close, and reconnects.
}

void call_network::disconnect_callers() {
  state_->disconnect_callers();
}

void call_network::stop() {
  state_->stop();
}

} // namespace quorate::network
