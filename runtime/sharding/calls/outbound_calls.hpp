// A process's outgoing calls to shard owners, as a state machine without I/O. Takes user calls,
// ownership changes and connection events, and emits messages and results.
//
// Example:
//   outbound_calls calls{{"carts", 64}};
//   calls.set_owner(7, owner_endpoint{"n2", "10.0.0.7:7400", token}, now);
//   auto id = calls.start({7, "customer/17", "add", now + 10'000}, now);
//   auto effects = calls.take_effects();  // connect to n2; the call is sent once connected
//
// A call completes with a reply, with an error that guarantees it wasn't handled, or with
// `outcome_unknown`. A call is resent only if it certainly hasn't started.
//
// Calls for one key are sent in order. If the owner refuses a call because the shard is moving, it
// also refuses the later calls with the same `request::retry_round`, and all are resent in the next
// round. Nested calls lead that round, because a draining owner may be waiting for them. Nothing is
// sent to a new owner or relay while calls on the previous route are in flight.
//
// Thread safety: not thread-safe. Complexity: O(log calls) per event; O(calls) when a connection
// closes.
#pragma once

#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "messages/calls.hpp"
#include "messages/wire.hpp"
#include "runtime/base/shard_of.hpp"
#include "runtime/client/store_request.hpp"
#include "runtime/sharding/calls/call_budget.hpp"

#include <algorithm>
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

/// The last known owner of a shard.
struct owner_endpoint {
  std::string process;
  std::string address; ///< Empty if the owner accepts no calls.
  revision token{};
  bool is_relay = false; ///< The name and the address are those of a host that relays the calls.
};

struct outbound_options {
  std::string shard_set_name;          ///< The name of the set.
  std::uint64_t first_call_id = 1;     ///< The id of the first call; later ids increase.
  std::uint32_t shard_count = 0;       ///< The set's shard count, which the owner verifies.
  std::uint64_t lease_ttl_ms = 10'000; ///< The TTL of a process's lease.
};

/// Reports that a process is reachable again, or has been unreachable for so long that its lease
/// would have expired if it had crashed.
struct reachability_change {
  std::string process;
  std::string address;
  bool is_reachable = false;
};

/// The shard whose handler started a nested call.
struct calling_shard {
  std::string shard_set_name;
  std::uint32_t shard_number = 0;

  friend bool operator<(const calling_shard& a, const calling_shard& b) {
    return std::tie(a.shard_set_name, a.shard_number) < std::tie(b.shard_set_name, b.shard_number);
  }
};

/// A shard call as submitted by the user.
struct call_to_shard {
  std::uint32_t shard_number = 0;
  std::string key;
  shared_bytes input;
  std::uint64_t deadline_ms = 0;
  std::optional<calling_shard> origin_shard;
  shared_bytes metadata{}; ///< See `request::metadata`.
  std::string traceparent{};
  std::string caller_info{};
  std::uint32_t depth = 0; ///< See `request::depth`.
  bool is_from_exit_handler = false;
  bool is_relayed = false; ///< This process relays the call, so it uses no further relay.

  /// Marks the call as made by the handler of a call of `handled_depth`. The request of an exit
  /// handler isn't nested, because a draining shard would restart entities for each other's exit
  /// handlers without end.
  void set_origin(calling_shard shard, std::uint32_t handled_depth, bool is_exit_handler) {
    origin_shard = std::move(shard);
    depth = is_exit_handler ? 0 : std::min(handled_depth + 1, depth_max);
    is_from_exit_handler = is_exit_handler;
  }
};

class outbound_calls {
public:
  explicit outbound_calls(outbound_options options)
    : options_(std::move(options)),
      next_id_(options_.first_call_id) {
    // nop
  }

  // -- user requests ------------------------------------------------------------------------------

  /// Starts a call. Returns `overloaded` if the process has too many calls in flight.
  result<wire::call_id> start(call_to_shard content, std::uint64_t now_ms);
  /// Reports that a shard of this process, in any set, starts to drain. From `overdue_at_ms` on,
  /// the calls of its handlers get a short timeout, so that a deadlock can't block the hand-off.
  void on_drain_started(const calling_shard& shard, std::uint64_t overdue_at_ms);
  void on_drain_finished(const calling_shard& shard);
  /// Declares that the call's caller has left. The call fails with `overloaded` unless its handler
  /// has started, or its owner runs a release before 0.7.0.
  void cancel(wire::call_id id);
  /// Fails all calls: unsent calls with `reason`, and sent calls with `outcome_unknown`.
  void close(const error& reason);

  // -- ownership and connection events ------------------------------------------------------------

  /// Changes the shard count. Unsent calls move to their keys' new shards, and sent calls fail with
  /// `outcome_unknown`. The caller must then set the owners of the new layout.
  void change_layout(const sharding::shard_layout& layout);
  /// Fails the unsent and all future calls with `reason`, until it is reset to `errc::none`.
  void set_refusal(const error& reason);
  /// Sets a shard's owner. Nullopt means that no owner is known.
  void set_owner(std::uint32_t number, std::optional<owner_endpoint> owner, std::uint64_t now_ms);
  /// Reports that a connection requested by `effects::connections_to_open` is open.
  void on_connection_opened(const std::string& address, std::uint64_t now_ms);
  /// Reports that a connection has closed or couldn't be opened.
  void on_connection_closed(const std::string& address, const error& reason, std::uint64_t now_ms);
  /// Stops reconnecting to an unreachable address, because its process has left the set.
  void stop_probing(const std::string& address);
  void on_reply(wire::call_id id, reply content, std::uint64_t now_ms);
  /// Queues a refused call for resending. No handler has seen it.
  void on_refused(wire::call_id id, error reason, std::uint64_t now_ms);

  // -- effects ------------------------------------------------------------------------------------

  struct outgoing_call {
    std::string address;
    wire::call<request> message;
  };
  struct completed_call {
    wire::call_id id{};
    result<shared_bytes> outcome;
  };
  struct effects {
    /// Connections to open, unless open already. `process` is the expected peer.
    std::vector<owner_endpoint> connections_to_open;
    std::vector<outgoing_call> calls_to_send; ///< Must be sent in this order.
    std::vector<completed_call> completed_calls;
    std::vector<reachability_change> reachability_changes;
  };
  effects take_effects() {
    return std::exchange(effects_, {});
  }
  /// Processes expired deadlines and backoffs.
  void tick(std::uint64_t now_ms);
  /// Returns when `tick` is next due.
  std::uint64_t due_ms() const;

  std::size_t in_flight_count() const noexcept {
    return calls_.size();
  }

private:
  struct pending_call {
    call_to_shard content;
    std::string sent_to_address; ///< Empty while the call is queued.
    error last_refusal;          ///< The most recent refusal.
    call_budget::reservation budget_reservation;
    bool has_drain_deadline = false; ///< True if the drain of its origin has shortened its timeout.
    bool is_cancelled = false;
  };
  using pending_call_map = std::map<wire::call_id, pending_call>;

  /// All calls for one shard.
  struct shard_queue {
    std::optional<owner_endpoint> owner;
    std::set<wire::call_id> unsent_calls;
    std::set<wire::call_id> calls_in_flight; ///< Calls awaiting a reply or refusal.
    revision owner_token_at_send{};          ///< The owner's fencing token at the last send.
    std::string relay_at_send;               ///< The relay's address at the last send, or empty.
    std::uint64_t retry_round = 1;
    bool is_round_refused = false;   ///< True from a refusal until the next round starts.
    wire::call_id probe{};           ///< See `try_start_round`.
    std::uint32_t unsent_depth = 0;  ///< An upper bound for the depth of the unsent calls.
    std::uint32_t refused_depth = 0; ///< The depth of the first refused call of the last round.
    std::uint64_t refusing_since_ms = 0;
    std::uint64_t backoff_ms = 0;
    std::uint64_t not_before_ms = 0; ///< Until this time, only calls beyond `refused_depth` are
                                     ///< sent.
  };

  struct connection {
    bool is_open = false;
    bool is_connecting = false;
    std::uint64_t backoff_ms = 0;
    std::uint64_t not_before_ms = 0; ///< The earliest time to reconnect.
    error failure;
    /// The name of the process at this address. Empty unless a call has had to wait for this
    /// connection.
    std::string process;
    /// If connecting still fails after this time, the process is reported as unreachable.
    std::uint64_t report_unreachable_at_ms = never;
    bool is_reported_unreachable = false;
  };

  // -- outbound_queues.cpp
  void send_queued_calls(std::uint32_t number, shard_queue& queue, std::uint64_t now_ms);
  void send_queued_calls_to_address(const std::string& address, std::uint64_t now_ms);
  bool ensure_connected(std::uint32_t number, shard_queue& queue, std::uint64_t now_ms);
  void back_off_until(std::uint32_t number, shard_queue& x, std::uint64_t until_ms);
  void on_round_refused(std::uint32_t number, shard_queue& queue, std::uint32_t depth,
                        std::uint64_t now_ms);
  bool try_start_round(shard_queue& queue, std::uint64_t now_ms);
  static void start_round(shard_queue& queue);
  void send_nested_calls(shard_queue& queue, std::uint32_t beyond_depth, std::uint64_t now_ms);
  void send_call(shard_queue& queue, wire::call_id id, std::uint64_t round, std::uint64_t now_ms);
  static bool has_calls_on_other_route(const shard_queue& queue);
  static error second_relay_error();
  void enqueue(pending_call_map::iterator entry);
  error check_exit_handler_may_wait(const call_to_shard& content, const shard_queue& queue,
                                    std::uint64_t now_ms) const;

  void on_connect_failed(const std::string& address, connection& failed, std::uint64_t now_ms);
  void retry_connection(const std::string& address, std::uint64_t now_ms);
  void shorten_deadline_if_drain_is_overdue(pending_call_map::iterator entry, std::uint64_t now_ms);
  pending_call_map::iterator complete_call(pending_call_map::iterator entry,
                                           result<shared_bytes> answer);
  pending_call_map::iterator fail_without_reply(pending_call_map::iterator entry, errc unsent,
                                                const std::string& reason);
  std::string timeout_reason(const pending_call& call) const;

  outbound_options options_;
  error refusal_;
  std::uint64_t next_id_;
  pending_call_map calls_;
  std::set<std::pair<std::uint64_t, wire::call_id>> deadlines_;
  std::map<calling_shard, std::uint64_t> drains_; ///< When each draining shard becomes overdue.
  std::set<std::pair<std::uint64_t, calling_shard>> drain_timers_;
  call_budget budget_;
  std::map<std::uint32_t, shard_queue> queues_;
  std::map<std::string, connection> connections_;
  /// When each shard's backoff expires.
  std::set<std::pair<std::uint64_t, std::uint32_t>> backoff_timers_;
  /// The time of the next connection attempt for each failed address.
  std::set<std::pair<std::uint64_t, std::string>> reconnect_timers_;
  effects effects_;
};

} // namespace quorate::calls
