// The calls that a process makes to the holders of shards, pure: calls of users, what is known of
// holders, and what came of connections go in; messages and results come out.
//
//   outbound_calls calls{{"carts", 64}};
//   calls.on_holder(7, holder{"n2", "10.0.0.7:7400", token}, now);
//   auto id = calls.start({7, "customer/17", "add", now + 10'000}, now);
//   auto todo = calls.take_effects();   // connect to n2; then, once that is done, send
//
// A call has one of three ends: an answer; an error which says that nobody has seen it; or
// `outcome_unknown`. Only what was certainly not begun is sent again.
//
// Calls for one shard are sent in their order. If one was refused, because the shard has moved, all
// behind it are, too (`request::round`), and wait until it is sent again. Another holder is asked
// once nothing is under way to the one before.
//
// Thread safety: none; one owner. Complexity: O(log calls) an event; O(calls) if a connection ends.
#pragma once

#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "messages/calls.hpp"
#include "messages/wire.hpp"
#include "runtime/client/sharding/calls/call_budget.hpp"
#include "runtime/client/sharding/request.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace quorate::calls {

using sharding::never;

/// Who has a shard, as far as this process knows.
struct owner_endpoint {
  std::string process;
  std::string address; ///< Empty: it takes no calls.
  revision token{};
};

struct outbound_options {
  std::string shards;              ///< The name of the set.
  std::uint64_t first_id = 1;      ///< Of its calls, which rise from there.
  std::uint32_t count = 0;         ///< The set's shard count, which the owner verifies.
  std::uint64_t lease_ms = 10'000; ///< The TTL of a process's lease.
};

/// Connections to a process have failed for longer than a crash would explain, or work again.
struct reachability {
  std::string process;
  std::string address;
  bool is_reachable = false;
};

/// A shard whose own call makes another one.
struct origin {
  std::string shards;
  std::uint32_t number = 0;

  friend bool operator<(const origin& a, const origin& b) {
    return std::tie(a.shards, a.number) < std::tie(b.shards, b.number);
  }
};

/// A call as its user makes it.
struct call_to_shard {
  std::uint32_t number = 0;
  std::string key;
  shared_bytes input;
  std::uint64_t deadline_ms = 0;
  std::optional<origin> from;
};

class outbound_calls {
public:
  explicit outbound_calls(outbound_options options)
    : options_(std::move(options)),
      next_id_(options_.first_id) {
    // nop
  }

  // -- of the user --------------------------------------------------------------------------------

  /// Errors: `overloaded`, if as many are under way as a process may have.
  result<wire::call_id> start(call_to_shard content, std::uint64_t now_ms);
  /// That shard of this process is to end, and waits for its own calls: what they ask has a moment
  /// from now on, so that two which wait for each other don't hold up a move.
  void shorten_deadlines_from(const origin& from, std::uint64_t now_ms);
  /// It has ended.
  void remove_origin(const origin& from) {
    drain_deadlines_.erase(from);
  }
  /// Ends all of them. Those that wait are refused with `why`.
  void close(const error& reason);

  // -- what it learns -----------------------------------------------------------------------------

  /// None: nobody has it, as far as is known.
  void set_owner(std::uint32_t number, std::optional<owner_endpoint> owner, std::uint64_t now_ms);
  /// The connection that `effects::connect` asks for is there,
  void on_open(const std::string& address, std::uint64_t now_ms);
  /// or can't be made, or has ended.
  void on_closed(const std::string& address, const error& reason, std::uint64_t now_ms);
  /// The unreachable process at this address has left the set.
  void stop_probing(const std::string& address);
  void on_reply(wire::call_id id, reply content, std::uint64_t now_ms);
  /// Nobody has seen the call.
  void on_refused(wire::call_id id, error reason, std::uint64_t now_ms);

  // -- effects ------------------------------------------------------------------------------------

  struct outgoing {
    std::string address;
    wire::call<request> message;
  };
  struct completed_call {
    wire::call_id id{};
    result<shared_bytes> outcome;
  };
  struct effects {
    /// Connect there, if that isn't done yet; `process` is who has to be there.
    std::vector<owner_endpoint> connect;
    std::vector<outgoing> sent; ///< In this order.
    std::vector<completed_call> completed;
    std::vector<reachability> reachable;
  };
  effects take_effects() {
    return std::exchange(effects_, {});
  }
  /// Notices what time has changed.
  void tick(std::uint64_t now_ms);
  /// When to call that, if nothing happens before.
  std::uint64_t due_ms() const;

  std::size_t in_flight() const noexcept {
    return calls_.size();
  }

private:
  struct pending_call {
    call_to_shard content;
    std::uint64_t round = 0;
    std::string sent_to; ///< Empty: it waits.
    error refusal;       ///< The last one.
    call_budget::ticket ticket;
  };
  using calls = std::map<wire::call_id, pending_call>;

  /// All calls for one shard.
  struct shard_queue {
    std::optional<owner_endpoint> owner;
    std::set<wire::call_id> waiting;
    std::set<wire::call_id> sent; ///< And neither answered nor refused.
    revision sent_token{};        ///< The holder's token, when the last of them was.
    std::uint64_t round = 1;
    /// With which the round before ended: what was sent behind it is on its way back.
    std::optional<wire::call_id> refused_first;
    std::uint64_t backoff_ms = 0;
    std::uint64_t not_before_ms = 0; ///< The holder isn't asked again before.
  };

  struct connection {
    bool is_open = false;
    bool is_connecting = false;
    std::uint64_t backoff_ms = 0;
    std::uint64_t not_before_ms = 0; ///< No attempt to connect is made before.
    error failure;
    std::string process;             ///< Empty: no call of this set has needed the connection.
    std::uint64_t report_ms = never; ///< From then on, a failed attempt is reported.
    bool is_reported = false;
  };

  void send_queued(std::uint32_t number, shard_queue& queue, std::uint64_t now_ms);
  void send_queued_to(const std::string& address, std::uint64_t now_ms);
  bool ensure_connected(std::uint32_t number, shard_queue& queue, std::uint64_t now_ms);
  void connect_failed(const std::string& address, connection& failed, std::uint64_t now_ms);
  void probe(const std::string& address, std::uint64_t now_ms);
  void back_off_until(std::uint32_t number, shard_queue& x, std::uint64_t until_ms);
  void send(std::uint32_t number, shard_queue& queue, std::uint64_t now_ms);
  void requeue(calls::iterator entry);
  void shorten_deadline(calls::iterator entry, std::uint64_t until_ms);
  calls::iterator complete(calls::iterator entry, result<shared_bytes> answer);
  calls::iterator fail_without_reply(calls::iterator entry, errc unsent, const std::string& reason);
  std::string timeout_reason(const pending_call& call) const;

  const outbound_options options_;
  std::uint64_t next_id_;
  calls calls_;
  std::set<std::pair<std::uint64_t, wire::call_id>> deadlines_;
  std::map<origin, std::uint64_t> drain_deadlines_; ///< Until when calls of an ending shard may
                                                    ///< take.
  call_budget budget_;
  std::map<std::uint32_t, shard_queue> queues_;
  std::map<std::string, connection> connections_;
  std::set<std::pair<std::uint64_t, std::uint32_t>> backoffs_; ///< When a lane goes on.
  std::set<std::pair<std::uint64_t, std::string>> probes_;     ///< When a failed address is tried
                                                               ///< again.
  effects effects_;
};

} // namespace quorate::calls
