// The connections by which processes ask the holders of shards: made on demand, in order within
// one, and lost with some of what is under way when they break.
//
// Thread safety: none.
#pragma once

#include "messages/calls.hpp"
#include "messages/wire.hpp"
#include "runtime/base/random.hpp"
#include "runtime/client/sharding/calls/inbound_calls.hpp"
#include "tests/sim/cluster/world.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <variant>

namespace quorate::sim {

/// A process that asks others, and is asked. The methods are those of `network::call_events`.
class call_peer {
public:
  virtual ~call_peer() = default;

  /// Does that once the process has time for it: never, if it has died.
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

  /// From now on it is reached at that address. It has to outlive all events.
  void join(const std::string& address, call_peer& peer) {
    peers_by_address_[address] = &peer;
  }
  /// The process has ended. What it has said still arrives, and the others hear of its end then.
  void leave(const call_peer& peer);
  /// All connections of that process break, and it makes no new ones for so long.
  void isolate(const call_peer& peer, micros duration);
  void reconnect(const call_peer& party) {
    isolated_until_.erase(&party);
  }

  /// Answered by `on_open` or `on_closed`.
  void connect(call_peer& from, const std::string& address);
  /// False: there is no connection.
  bool send(const call_peer& from, const std::string& address, wire::call<calls::request> x);
  void send_reply(calls::caller_id to,
                  std::variant<wire::call<calls::reply>, wire::call_refused> x);

private:
  using reply_or_refusal = std::variant<wire::call<calls::reply>, wire::call_refused>;

  struct channel {
    call_peer* from = nullptr;
    call_peer* to = nullptr;
    std::string address;
    calls::caller_id id{};
    bool is_open = false;          ///< As its caller knows.
    bool is_broken = false;        ///< Nothing new gets through.
    bool closed_at_caller = false; ///< And its caller knows.
    bool closed_at_callee = false; ///< And the other end knows.
    std::deque<wire::call<calls::request>> requests;
    std::deque<reply_or_refusal> replies;
    micros last_request_at = 0; ///< When what was sent last arrives.
    micros last_reply_at = 0;
  };
  using channel_ptr = std::shared_ptr<channel>;

  bool is_isolated(const call_peer* peer) const;
  void accept(const channel_ptr& link);
  void sever(const channel_ptr& link);
  void close_at_caller(const channel_ptr& link);
  void close_at_callee(const channel_ptr& link);
  micros next_arrival(micros& last);

  world& world_;
  base::random rng_;
  std::map<std::string, call_peer*> peers_by_address_;
  std::map<const call_peer*, micros> isolated_until_;
  std::map<calls::caller_id, channel_ptr> channels_; ///< Until both ends know that it is over.
  std::uint64_t last_channel_id_ = 0;
};

} // namespace quorate::sim
