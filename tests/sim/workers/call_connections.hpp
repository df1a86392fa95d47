// Simulated connections for shard calls. They open on demand, deliver in order, and may lose
// messages in flight when they break.
//
// Thread safety: not thread-safe.
#pragma once

#include "messages/calls.hpp"
#include "messages/wire.hpp"
#include "runtime/base/random.hpp"
#include "runtime/sharding/calls/inbound_calls.hpp"
#include "runtime/sharding/calls/sent_calls.hpp"
#include "tests/sim/cluster/world.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <variant>

namespace quorate::sim {

/// A process that sends and receives shard calls. The methods mirror
/// `network::call_event_listener`.
class call_peer {
public:
  virtual ~call_peer() = default;

  /// Runs `task` once the process is not paused; drops it if the process has died.
  virtual void run_when_active(std::function<void()> task) = 0;

  virtual void on_open(const std::string& address) = 0;
  virtual void on_closed(const std::string& address, const error& reason) = 0;
  virtual void on_reply(wire::call<calls::reply> x) = 0;
  virtual void on_refused(wire::call_refused x) = 0;
  virtual void on_request(calls::caller_id sender, wire::call<calls::request> x) = 0;
  virtual void on_caller_disconnected(calls::caller_id sender) = 0;
};

class call_connections {
public:
  call_connections(world& in, base::random rng) : world_(in), rng_(rng) {
    // nop
  }

  /// Makes `peer` reachable at `address`. It must outlive all scheduled events.
  void add_peer(const std::string& address, call_peer& peer) {
    peers_by_address_[address] = &peer;
  }
  /// Reports a process exit. Its sent messages still arrive, and then its peers see the connections
  /// close.
  void remove_peer(const call_peer& peer);
  /// Sends the closing handshake on the process's inbound connections. `remove_peer` must follow.
  void disconnect_callers(const call_peer& callee);
  /// Breaks all of the process's connections, and blocks new ones for `duration`.
  void isolate(const call_peer& peer, micros duration);
  void end_isolation(const call_peer& party) {
    isolated_until_.erase(&party);
  }

  /// Connects asynchronously, and calls `on_open` or `on_closed`.
  void connect(call_peer& from, const std::string& address);
  /// Returns false if there is no open connection.
  bool send(const call_peer& from, const std::string& address, wire::call<calls::request> x);
  void send_reply(calls::caller_id to,
                  std::variant<wire::call<calls::reply>, wire::call_refused> x);

private:
  using reply_or_refusal = std::variant<wire::call<calls::reply>, wire::call_refused>;

  struct channel {
    call_peer* calling_peer = nullptr;
    call_peer* called_peer = nullptr;
    std::string callee_address;
    calls::caller_id id{};
    bool is_open = false;          ///< The caller has seen the connection open.
    bool is_broken = false;        ///< New messages are dropped.
    bool closed_at_caller = false; ///< The caller has seen the connection close.
    bool closed_at_callee = false; ///< The callee has seen the connection close.
    std::deque<wire::call<calls::request>> requests;
    std::deque<reply_or_refusal> replies;
    calls::sent_calls unanswered_calls;
    std::uint64_t received_call_count = 0;
    std::set<wire::call_id> unread_calls; ///< Known only to the simulator, for its check.
    bool has_closing_handshake = false;
    micros last_request_arrival = 0; ///< When the most recently sent request arrives at the callee.
    micros last_reply_arrival = 0;
  };
  using channel_ptr = std::shared_ptr<channel>;

  bool is_isolated(const call_peer* peer) const;
  void accept(const channel_ptr& link);
  void break_channel(const channel_ptr& link);
  static void refuse_unread_calls(channel& link);
  void close_at_caller(const channel_ptr& link);
  void close_at_callee(const channel_ptr& link);
  micros next_arrival_time(micros& last);

  world& world_;
  base::random rng_;
  std::map<std::string, call_peer*> peers_by_address_;
  std::map<const call_peer*, micros> isolated_until_;
  /// All connections, by id. Each is kept until both sides have seen it close.
  std::map<calls::caller_id, channel_ptr> channels_;
  std::uint64_t last_channel_id_ = 0;
};

} // namespace quorate::sim
