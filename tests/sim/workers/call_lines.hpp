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
class call_party {
public:
  virtual ~call_party() = default;

  /// Does that once the process has time for it: never, if it has died.
  virtual void arrive(std::function<void()> what) = 0;

  virtual void on_open(const std::string& address) = 0;
  virtual void on_closed(const std::string& address, const error& why) = 0;
  virtual void on_reply(wire::call<calls::reply> x) = 0;
  virtual void on_refused(wire::call_refused x) = 0;
  virtual void on_request(calls::caller_id by, wire::call<calls::request> x) = 0;
  virtual void on_caller_gone(calls::caller_id by) = 0;
};

class call_lines {
public:
  call_lines(world& in, base::random draw) : world_(in), draw_(draw) {
    // nop
  }

  /// From now on it is reached at that address. It has to outlive all events.
  void join(const std::string& address, call_party& who) {
    reached_at_[address] = &who;
  }
  /// The process has ended. What it has said still arrives, and the others hear of its end then.
  void leave(const call_party& who);
  /// All connections of that process break, and it makes no new ones for so long.
  void cut_off(const call_party& who, micros lasts);
  void reconnect(const call_party& party) {
    cut_until_.erase(&party);
  }

  /// Answered by `on_open` or `on_closed`.
  void connect(call_party& from, const std::string& address);
  /// False: there is no connection.
  bool send(const call_party& from, const std::string& address, wire::call<calls::request> x);
  void answer(calls::caller_id to, std::variant<wire::call<calls::reply>, wire::call_refused> x);

private:
  using answer_to_call = std::variant<wire::call<calls::reply>, wire::call_refused>;

  struct line {
    call_party* from = nullptr;
    call_party* to = nullptr;
    std::string address;
    calls::caller_id id{};
    bool is_open = false;   ///< As its caller knows.
    bool is_broken = false; ///< Nothing new gets through.
    bool is_over = false;   ///< And its caller knows.
    bool is_gone = false;   ///< And the other end knows.
    std::deque<wire::call<calls::request>> asked;
    std::deque<answer_to_call> answered;
    micros last_asked = 0; ///< When what was sent last arrives.
    micros last_answered = 0;
  };
  using shared_line = std::shared_ptr<line>;

  bool is_cut(const call_party* who) const;
  void accept(const shared_line& x);
  void sever(const shared_line& x);
  void tell_caller(const shared_line& x);
  void tell_callee(const shared_line& x);
  micros next_arrival(micros& last);

  world& world_;
  base::random draw_;
  std::map<std::string, call_party*> reached_at_;
  std::map<const call_party*, micros> cut_until_;
  std::map<calls::caller_id, shared_line> lines_; ///< Until both ends know that it is over.
  std::uint64_t last_line_ = 0;
};

} // namespace quorate::sim
