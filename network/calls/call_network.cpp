#include "network/calls/call_network.hpp"

#include "network/calls/call_socket.hpp"
#include "platform/held_signals.hpp"
#include "platform/sockets.hpp"
#include "platform/task_thread.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <chrono>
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

/// Often enough for heartbeats and time limits, which are half a second and more.
constexpr std::chrono::milliseconds call_tick{100};
/// Until it is tried again to make a loop.
constexpr std::chrono::milliseconds pause_without_loop{100};
/// A connection that nobody uses ends: among a thousand processes there could be a million.
constexpr std::uint64_t idle_call_ms = 60'000;

std::uint64_t draw_caller() {
  std::random_device source;
  return std::uint64_t{source()} << 32 | source();
}

template <class T>
std::vector<T> those(std::vector<wire::message>& among) {
  std::vector<T> out;
  out.reserve(among.size());
  for (auto& each : among)
    if (auto* found = std::get_if<T>(&each))
      out.push_back(std::move(*found));
  return out;
}

error without_connection(const std::string& node, std::string why) {
  return make_error(errc::unreachable, node + ": " + std::move(why));
}

} // namespace

/// All but `find` and `stop` runs in the loop's thread.
class call_network::state : public std::enable_shared_from_this<state> {
public:
  explicit state(call_network_options how) : how_(std::move(how)) {
    // nop
  }

  void report_to(std::weak_ptr<call_events> events) {
    const std::lock_guard guard{mutex_};
    events_ = std::move(events);
  }

  /// Starts the thread if need be. Nothing runs once it has stopped. False: the process may open no
  /// more files, and has no loop yet.
  template <class Task>
  bool run(Task task) {
    const std::lock_guard guard{mutex_};
    if (stopped_)
      return true;
    if (loop_ == nullptr && !make_loop())
      return false;
    boost::asio::post(*loop_, std::move(task));
    return true;
  }

  /// As `run`, but tries it again until there is a loop.
  template <class Task>
  void run_when_possible(Task task) {
    if (!run(task))
      resolver_.run_in(pause_without_loop, [weak = weak_from_this(), task] {
        if (const auto self = weak.lock())
          self->run_when_possible(task);
      });
  }

  std::shared_ptr<call_connection> find(const std::string& address) const {
    const std::lock_guard guard{mutex_};
    const auto found = open_.find(address);
    return found != open_.end() ? found->second : nullptr;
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
    boost::asio::post(*loop_, [self = shared_from_this()] { self->end_all(); });
    if (thread.get_id() == std::this_thread::get_id())
      thread.detach();
    else
      thread.join();
  }

  // -- connections that this process makes ----------------------------------------------------------

  void connect(const std::string& address, const std::string& node) {
    const auto known = dialed_.find(address);
    if (known != dialed_.end()) {
      if (known->second.socket != nullptr && known->second.socket->is_open())
        tell([&](call_events& to) { to.on_open(address); });
      return;
    }
    dialed_.emplace(address, dialed{node, nullptr, {}, {}});
    if (!how_.self->has_identity())
      return fail(address, "This process's node is still opening its storage.");
    if (const auto numeric = platform::parse_address(address))
      return resolved(address, numeric);
    resolver_.run([self = shared_from_this(), address] {
      self->run([self, address, found = platform::resolve_address(address)] {
        self->resolved(address, found);
      });
    });
  }

  void adopt(const std::shared_ptr<accepted_caller>& x) {
    const auto now = now_ms();
    const calls::caller_id id{++last_caller_};
    const auto socket = std::make_shared<call_socket>(
      loop_, std::move(x->socket), std::move(x->link), x->now_ms > now ? x->now_ms - now : 0);
    // What is still on its way by the one before comes too late.
    if (const auto before = by_caller_.find(x->caller); before != by_caller_.end())
      if (const auto old = accepted_.find(before->second); old != accepted_.end()) {
        old->second.socket->drop();
        end_accepted(before->second);
      }
    by_caller_[x->caller] = id;
    accepted_.emplace(id,
                      accepted{socket, x->caller, std::move(x->is_unwanted), std::move(x->on_end)});
    tell([&](call_events& to) {
      const auto& peer = socket->peer();
      const bool needs_permission = how_.tls != nullptr ? peer.role == wire::peer_role::client
                                                        : peer.role != wire::peer_role::node;
      to.on_caller_connected(id, peer.name, needs_permission, socket);
    });
    const auto take = [weak = weak_from_this(), id](std::vector<wire::message> all) {
      const auto self = weak.lock();
      auto requests = those<wire::call<calls::request>>(all);
      if (self != nullptr && !requests.empty())
        self->tell([&](call_events& to) { to.on_requests(id, std::move(requests)); });
    };
    take(std::move(x->messages));
    socket->begin({nullptr, take,
                   [weak = weak_from_this(), id](const error&) {
                     if (const auto self = weak.lock())
                       self->end_accepted(id);
                   }},
                  now);
    keep_time();
  }

private:
  struct dialed {
    std::string node; ///< That has to be there.
    std::shared_ptr<call_socket> socket;
    std::vector<platform::socket_address> others; ///< To be tried next, from the end.
    std::shared_ptr<platform::watched_socket> connecting;
    std::uint64_t until_ms = 0; ///< For the attempt to connect.
  };
  struct accepted {
    std::shared_ptr<call_socket> socket;
    std::uint64_t caller = 0;
    std::shared_ptr<std::atomic<bool>> is_unwanted;
    std::function<void()> on_end;
  };

  /// Under the lock. The system may refuse what it needs.
  bool make_loop() {
    try {
      auto loop = std::make_shared<boost::asio::io_context>(1);
      timer_.emplace(*loop);
      work_.emplace(loop->get_executor());
      const platform::held_signals held;
      thread_ = std::thread{[loop] { loop->run(); }};
      loop_ = std::move(loop);
      return true;
    } catch (const std::exception&) {
      timer_.reset();
      work_.reset();
      return false;
    }
  }

  std::uint64_t now_ms() const {
    return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(steady_clock::now() - start_).count());
  }

  template <class Tell>
  void tell(Tell what) {
    std::shared_ptr<call_events> events;
    {
      const std::lock_guard guard{mutex_};
      events = events_.lock();
    }
    if (events != nullptr)
      what(*events);
  }

  void resolved(const std::string& address,
                const result<std::vector<platform::socket_address>>& found) {
    const auto known = dialed_.find(address);
    if (known == dialed_.end())
      return;
    if (!found)
      return fail(address, found.error().message);
    known->second.others = {found->rbegin(), found->rend()};
    try_next(address, "The process has no address.");
  }

  void try_next(const std::string& address, const std::string& last) {
    auto& x = dialed_.at(address);
    x.connecting = nullptr;
    while (!x.others.empty()) {
      const auto to = x.others.back();
      x.others.pop_back();
      auto socket = platform::begin_connect(to);
      if (!socket)
        continue;
      x.until_ms = now_ms() + how_.handshake_ms;
      x.connecting = std::make_shared<platform::watched_socket>(*loop_, std::move(*socket));
      x.connecting->when_writable([self = shared_from_this(), address, socket = x.connecting] {
        self->connected(address, socket);
      });
      return keep_time();
    }
    fail(address, last);
  }

  void connected(const std::string& address,
                 const std::shared_ptr<platform::watched_socket>& socket) {
    const auto known = dialed_.find(address);
    if (known == dialed_.end() || known->second.connecting != socket)
      return;
    if (const auto problem = platform::connect_failure(socket->get()); problem != 0)
      return try_next(address, platform::message_of(problem) + '.');
    auto& x = known->second;
    x.connecting = nullptr;
    const auto now = now_ms();
    wire::link_options options;
    options.dialed = true;
    options.self = how_.self->get();
    options.handshake_ms = how_.handshake_ms;
    options.heartbeat_ms = how_.heartbeat_ms;
    options.timeout_ms = how_.timeout_ms;
    if (how_.tls != nullptr)
      options.credentials = how_.tls->current();
    x.socket = std::make_shared<call_socket>(loop_, socket->release(),
                                             wire::link{std::move(options), now}, 0);
    const auto weak = weak_from_this();
    const auto with_self = [weak](auto what) {
      if (const auto self = weak.lock())
        what(*self);
    };
    x.socket->begin(
      {[=] { with_self([&](state& self) { self.greeted(address); }); },
       [=](std::vector<wire::message> all) {
         with_self([&](state& self) { self.received(std::move(all)); });
       },
       [=](const error& why) { with_self([&](state& self) { self.ended(address, why); }); }},
      now);
  }

  /// A process of another name may have this address by now.
  void greeted(const std::string& address) {
    const auto& x = dialed_.at(address);
    if (const auto who = x.socket->peer().name; who != x.node)
      return x.socket->close(
        make_error(errc::untrusted_peer, "The node at " + address + " is " + who + ", not " + x.node
                                           + ", which should receive calls there."));
    x.socket->send(calls::open_channel{caller_});
    {
      const std::lock_guard guard{mutex_};
      open_[address] = x.socket;
    }
    tell([&](call_events& to) { to.on_open(address); });
  }

  void received(std::vector<wire::message> all) {
    std::vector<call_events::answer> answers;
    for (auto& each : all) {
      if (auto* answer = std::get_if<wire::call<calls::reply>>(&each))
        answers.emplace_back(std::move(*answer));
      else if (auto* refusal = std::get_if<wire::call_refused>(&each))
        answers.emplace_back(std::move(*refusal));
    }
    if (!answers.empty())
      tell([&](call_events& to) { to.on_replies(std::move(answers)); });
  }

  void fail(const std::string& address, const std::string& why) {
    ended(address, without_connection(dialed_.at(address).node, why));
  }

  void ended(const std::string& address, const error& why) {
    {
      const std::lock_guard guard{mutex_};
      open_.erase(address);
    }
    dialed_.erase(address);
    tell([&](call_events& to) { to.on_closed(address, why); });
  }

  void end_accepted(calls::caller_id id) {
    const auto found = accepted_.find(id);
    if (found == accepted_.end())
      return;
    const auto x = std::move(found->second);
    accepted_.erase(found);
    if (const auto last = by_caller_.find(x.caller); last != by_caller_.end() && last->second == id)
      by_caller_.erase(last);
    tell([&](call_events& to) { to.on_caller_disconnected(id); });
    x.on_end();
  }

  // -- time -----------------------------------------------------------------------------------------

  void keep_time() {
    if (std::exchange(keeps_time_, true))
      return;
    timer_->expires_after(call_tick);
    timer_->async_wait([self = shared_from_this()](const auto& problem) {
      self->keeps_time_ = false;
      if (!problem)
        self->tick();
    });
  }

  void tick() {
    if (!work_)
      return;
    const auto now = now_ms();
    std::vector<std::shared_ptr<call_socket>> all;
    std::vector<std::shared_ptr<call_socket>> unwanted;
    std::vector<std::string> late;
    for (const auto& [address, x] : dialed_) {
      if (x.socket != nullptr)
        all.push_back(x.socket);
      else if (x.connecting != nullptr && now >= x.until_ms)
        late.push_back(address);
    }
    const auto made = all.size();
    for (const auto& [id, x] : accepted_) {
      all.push_back(x.socket);
      if (*x.is_unwanted)
        unwanted.push_back(x.socket);
    }
    for (std::size_t i = 0; i < all.size(); ++i) {
      all[i]->tick(now);
      if (i < made)
        all[i]->close_if_idle(idle_call_ms);
    }
    for (const auto& x : unwanted)
      x->close(make_error(errc::overloaded,
                          "The node has stopped, or closed the connection to free a slot."));
    for (const auto& address : late)
      try_next(address, "The connection attempt timed out.");
    if (!dialed_.empty() || !accepted_.empty())
      keep_time();
  }

  void end_all() {
    for (const auto& [address, x] : std::exchange(dialed_, {})) {
      if (x.connecting != nullptr)
        x.connecting->close();
      if (x.socket != nullptr)
        end(*x.socket);
    }
    for (const auto& [id, x] : std::exchange(accepted_, {})) {
      end(*x.socket);
      x.on_end();
    }
    {
      const std::lock_guard guard{mutex_};
      open_.clear();
    }
    timer_->cancel();
    work_.reset(); // The thread ends when nothing is under way.
  }

  static void end(call_socket& x) {
    x.close(make_error(errc::shutting_down));
    x.drop();
  }

  const call_network_options how_;
  const std::uint64_t caller_ = draw_caller();
  const steady_clock::time_point start_ = steady_clock::now();
  std::shared_ptr<boost::asio::io_context> loop_; ///< Null until it is needed; it has files.
  std::optional<boost::asio::executor_work_guard<boost::asio::io_context::executor_type>> work_;
  std::optional<boost::asio::steady_timer> timer_;
  bool keeps_time_ = false;
  std::map<std::string, dialed> dialed_; ///< By address.
  std::map<calls::caller_id, accepted> accepted_;
  std::unordered_map<std::uint64_t, calls::caller_id> by_caller_;
  std::uint64_t last_caller_ = 0;
  platform::task_thread resolver_;

  mutable std::mutex mutex_; ///< Guards what follows.
  std::weak_ptr<call_events> events_;
  std::unordered_map<std::string, std::shared_ptr<call_socket>> open_; ///< By address.
  std::thread thread_;
  bool stopped_ = false;
};

call_network::call_network(call_network_options how)
  : state_(std::make_shared<state>(std::move(how))) {
  // nop
}

call_network::~call_network() {
  stop();
}

void call_network::report_to(std::weak_ptr<call_events> events) {
  state_->report_to(std::move(events));
}

void call_network::connect(const std::string& address, const std::string& node) {
  state_->run_when_possible([self = state_, address, node] { self->connect(address, node); });
}

std::shared_ptr<call_connection> call_network::find(const std::string& address) const {
  return state_->find(address);
}

void call_network::adopt(accepted_caller x) {
  const auto kept = std::make_shared<accepted_caller>(std::move(x));
  if (!state_->run([self = state_, kept] { self->adopt(kept); }))
    kept->on_end(); // Its caller sees the connection close, and makes another one.
}

void call_network::stop() {
  state_->stop();
}

} // namespace quorate::network
