// The client protocol as a state machine without I/O: finds the leader, opens a session, retries,
// and completes each call exactly once.
//
// A write keeps its session and sequence number through all retries, so it takes effect at most
// once. At its deadline, a call fails with `outcome_unknown` if it is a write that may have been
// proposed, and with `deadline_exceeded` otherwise.
//
// Over a reliable transport (`caller_options::reliable_transport`), a request isn't resent to a
// slow node, because that would add to its load. Instead, the client keeps waiting and sends small
// probes to other nodes. It resends the request only if they report a different leader.
//
// A request for an unreachable node is forwarded by a reachable node (`forwarding_routes`). The
// request is unchanged, so a write still takes effect at most once.
//
// Thread safety: not thread-safe. Complexity: O(log calls) per event and per due call.
#pragma once

#include "messages/controller.hpp"
#include "messages/kv.hpp"
#include "messages/membership.hpp"
#include "messages/ops.hpp"
#include "messages/store.hpp"
#include "messages/wire.hpp"
#include "runtime/base/boxed.hpp"
#include "runtime/base/random.hpp"
#include "runtime/client/forwarding_routes.hpp"

#include <atomic>
#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::client_side {

/// Identifies a call within one caller.
using call_id = strong<struct client_call_tag, std::uint64_t>;

/// A request as the user submitted it.
using client_request = std::variant<kv::put, kv::erase, kv::read_request, kv::change,
                                    kv::procedure_invocation, kv::store_request,
                                    membership::reconfigure_request, ops::question,
                                    ops::nodes_request, ops::transfer_request, auth::change>;

/// The final result of a `client_request`.
using client_reply = std::variant<error, kv::write_result, kv::read_result, kv::store_reply,
                                  membership::reconfigure_reply, base::boxed<ops::question_reply>,
                                  base::boxed<ops::nodes_reply>, ops::transfer_reply>;

/// A request on the wire. The two forwarding types wrap another request; `caller` never creates
/// them.
using request_content = std::variant<
  kv::request, kv::store_request, membership::reconfigure_request, ops::question,
  ops::nodes_request, ops::transfer_request, wire::forward_request, wire::forwarded_request>;

/// One request to one node. The reply is matched by its attempt number.
struct outgoing_request {
  std::string address;
  std::uint64_t attempt_id = 0;
  request_content content;
  std::uint64_t deadline_ms = 0; ///< The reply is no longer needed after this time.
  std::string forward_to; ///< The final destination, if the receiver should forward the request.
  std::uint64_t connect_deadline_ms = 0; ///< The deadline for connecting, or 0 for none.
  principal requester{};
};

/// A reply on the wire. `node_status` occurs only for forwarded status requests, which `caller`
/// doesn't send.
using reply_content = std::variant<error, kv::reply, kv::store_reply, membership::reconfigure_reply,
                                   base::boxed<ops::question_reply>, base::boxed<ops::nodes_reply>,
                                   ops::transfer_reply, base::boxed<node_status>>;

/// Set by the user to cancel a call. Checked before each attempt. May be null.
using cancellation_flag = std::shared_ptr<const std::atomic<bool>>;

struct submit_options {
  /// The call's timeout. The shorter of this and `caller_options::deadline_ms` applies.
  std::uint64_t timeout_ms = std::numeric_limits<std::uint64_t>::max();
  principal requester{};
  cancellation_flag cancelled{};
};

struct finished_call {
  call_id id{};
  client_reply content;
};

struct caller_effects {
  std::vector<outgoing_request> requests;
  std::vector<finished_call> finished_calls;
};

struct caller_options {
  std::vector<std::string> nodes; ///< Addresses where the cluster may be found.
  std::string local_node; ///< This process's node, for local reads. If empty, any node serves them.
  std::uint64_t deadline_ms = 10'000; ///< The timeout of each call.
  /// The timeout of one attempt, after which it is retried unless `reliable_transport` is set.
  std::uint64_t attempt_timeout_ms = 1'000;
  /// Whether every request gets either a reply or `on_disconnect`. If so, a slow attempt triggers a
  /// leader probe, and is retried only if the leader has changed.
  bool reliable_transport = false;
  /// Bounds of the exponential retry backoff, which has jitter. For a call that has been failing
  /// for long, the upper bound grows in proportion to the call's age.
  std::uint64_t backoff_ms_min = 5;
  std::uint64_t backoff_ms_max = 250;
  /// Must be less than the number of replies that the cluster caches per session for deduplication.
  std::size_t writes_in_flight_max = 128;
  std::size_t pending_calls_max = 65'536; ///< Further calls fail with `overloaded`.
  /// Timeout for connecting directly to a node. Applies only if another node could forward the
  /// request instead.
  std::uint64_t connect_timeout_ms = 1'000;
};

class caller {
public:
  caller(caller_options from, base::random rng);

  // -- events -------------------------------------------------------------------------------------

  void submit(call_id id, client_request request, std::uint64_t now_ms,
              submit_options call_options = {});
  void on_reply(std::uint64_t attempt, reply_content reply, std::uint64_t now_ms);
  /// Retries the requests that were in flight to a disconnected node.
  void on_disconnect(const std::string& address, std::uint64_t now_ms);
  /// Replaces the list of node addresses.
  void set_node_addresses(std::vector<std::string> addresses, std::string local_node = {});
  void tick(std::uint64_t now_ms);
  /// Fails all calls with `reason`, or with `outcome_unknown` if they may have been proposed.
  void stop(errc reason);

  caller_effects take_effects();

  /// Returns the timeout of each call.
  std::uint64_t deadline_ms() const noexcept {
    return options_.deadline_ms;
  }
  /// Returns when `tick` is next due, or nullopt if no timer is pending.
  std::optional<std::uint64_t> next_due_ms() const;

private:
  struct pending_call {
    client_request request;
    principal requester;
    cancellation_flag cancelled;
    std::uint64_t started_ms = 0;
    std::uint64_t deadline_ms = 0;
    std::uint64_t sequence = 0;            ///< A write's sequence number; 0 until assigned.
    std::uint64_t attempt_id = 0;          ///< The attempt in flight, or 0.
    std::uint64_t attempt_deadline_ms = 0; ///< When the attempt times out; 0 for never.
    std::uint64_t retry_at_ms = 0;         ///< The earliest time of the next attempt.
    std::uint64_t backoff_ms = 0;
    std::uint64_t due_ms = 0;            ///< This call's key in `timers_`.
    std::uint32_t attempts_in_doubt = 0; ///< Number of attempts that may have taken effect.
    std::string target;                  ///< The node that should handle the request.
    std::string forwarder;               ///< The forwarding node; empty if sent directly.
    bool allows_follower = false;        ///< True if the target needn't be the leader.
    std::string last_error;              ///< Why the last attempt was refused, if one was.

    bool was_sent_to(const std::string& address) const noexcept {
      return (forwarder.empty() ? target : forwarder) == address;
    }
  };

  /// Ids reserved for the caller's internal requests.
  static constexpr call_id open_session_call_id{0};
  static constexpr call_id leader_probe_call_id{~std::uint64_t{0}};
  static constexpr call_id direct_probe_call_id{~std::uint64_t{1}};

  void start_attempt(call_id id, pending_call& pending, std::uint64_t now_ms);
  request_content make_write_request(const pending_call& pending) const;
  void start_waiting_writes(std::uint64_t now_ms);
  void open_session(std::uint64_t now_ms);
  void schedule_retry(call_id id, pending_call& pending, std::uint64_t now_ms);
  void update_timer(call_id id, pending_call& pending);
  void on_timer(call_id id, pending_call& pending, std::uint64_t now_ms);
  void on_expired_session(call_id id, pending_call& pending, std::uint64_t now_ms);
  void requeue_write(call_id id, pending_call& pending, std::uint64_t now_ms);
  void apply_leader_hint(const error& reason, const std::string& address);
  void clear_attempt(call_id id, pending_call& pending);
  pending_call& find_pending_call(call_id id);
  void finish_call(call_id id, client_reply content);
  void expire_call(call_id id, const pending_call& pending);
  void on_session_reply(const reply_content& reply, std::uint64_t now_ms);
  void fail_waiting_writes(const error& reason);
  bool is_retryable(errc code, const pending_call& pending) const;
  std::uint64_t lowest_pending_sequence() const;

  // -- routing (caller_routing.cpp) ---------------------------------------------------------------
  std::string leader_or_next_node(std::uint64_t now_ms);
  std::string choose_target_node(pending_call& pending, std::uint64_t now_ms);
  void choose_route(outgoing_request& out, pending_call& pending, std::uint64_t now_ms);
  void send_direct_probe(const std::string& address, std::uint64_t now_ms);
  void on_direct_probe_reply(const reply_content& reply);
  void update_routes(pending_call& pending, const reply_content& reply, std::uint64_t now_ms);
  bool retry_needs_forwarder(const pending_call& pending) const;

  // -- detecting a new leader (leader_probe.cpp) --------------------------------------------------
  void mark_stalled(call_id id, pending_call& pending, std::uint64_t now_ms);
  void probe_if_stalled(std::uint64_t now_ms);
  void probe_leader(std::uint64_t now_ms);
  void send_leader_probe(const std::string& address, std::uint64_t now_ms);
  std::uint64_t next_probe_ms(std::uint64_t now_ms) const;
  void on_leader_probe_reply(const reply_content& reply, std::uint64_t now_ms);
  void redirect_to_leader(const std::string& leader, std::uint64_t now_ms);

  caller_options options_;
  base::random rng_;
  std::string leader_address_;
  /// The leader that a probe's result has replaced. A node without a log can name a former leader
  /// for seconds, so the caller returns to this address if the named node is down.
  std::string leader_before_probe_;
  forwarding_routes routes_;
  std::uint64_t direct_probe_attempt_ = 0; ///< The attempt that tests a direct connection, or 0.
  std::string direct_probe_address_;       ///< The node being probed directly.
  std::size_t next_node_index_ = 0;
  /// The replicas that the last keep-alive's reply has named. They are the last resort, because a
  /// client behind a proxy can't reach them.
  std::vector<std::string> named_replicas_;
  /// Until this time, local reads go to the leader, because the local node has no replica.
  std::uint64_t skip_local_node_until_ms_ = 0;
  kv::session_id session_{};
  /// The internal call that opens a session. Its `attempt_id` is 0 unless a request is in flight.
  pending_call session_request_;
  std::set<call_id> stalled_calls_; ///< Calls whose target is slow and may no longer lead.
  pending_call leader_probe_;       ///< The leader probe, active while calls are stalled.
  std::uint64_t next_sequence_ = 1;
  std::uint64_t next_attempt_id_ = 1;
  std::map<call_id, pending_call> calls_;
  std::map<std::uint64_t, call_id> calls_by_attempt_;
  std::map<std::uint64_t, call_id> writes_by_sequence_; ///< Unfinished writes by sequence number.
  std::deque<call_id> waiting_writes_; ///< Writes that await a session or an in-flight slot.
  std::set<std::pair<std::uint64_t, call_id>> timers_; ///< Timers of user and internal calls.
  caller_effects effects_;
};

} // namespace quorate::client_side
