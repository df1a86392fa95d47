// A client's side of the protocol, pure: finds the leader, opens a session, retries, and answers
// each call once.
//
// Calls in, requests and answers out. A write keeps its session and sequence number through all
// retries, so it takes effect at most once; a call whose deadline passes is answered
// `deadline_exceeded` if nothing was sent for it, and `outcome_unknown` if it is a write that may
// have been proposed.
//
// Across a network, whoever is slow isn't asked again, for that would make it slower. A request
// that got no answer in time is waited for where it is (`caller_options::waits`), and the others
// are asked in few bytes who leads: only if that is somebody else, it is repeated there.
//
// A node that can't be reached from here is asked by way of one that can (`detours`). The request
// stays the same, so a write still takes effect once.
//
// Thread safety: none; one owner. Complexity: O(log calls) an event, and for each call that is due.
#pragma once

#include "messages/controller.hpp"
#include "messages/kv.hpp"
#include "messages/membership.hpp"
#include "messages/ops.hpp"
#include "messages/store.hpp"
#include "messages/wire.hpp"
#include "runtime/base/boxed.hpp"
#include "runtime/base/random.hpp"
#include "runtime/client/detours.hpp"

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

/// Tells the calls of one caller apart.
using call_id = strong<struct client_call_tag, std::uint64_t>;

/// A call as the user made it.
using client_request = std::variant<kv::put, kv::erase, kv::read_request, kv::change,
                                    kv::invocation, kv::store_request,
                                    membership::reconfigure_request, ops::question,
                                    ops::nodes_request, ops::transfer_request, auth::change>;

/// Its final answer.
using client_reply = std::variant<error, kv::write_result, kv::read_result, kv::store_reply,
                                  membership::reconfigure_reply, base::boxed<ops::question_reply>,
                                  base::boxed<ops::nodes_reply>, ops::transfer_reply>;

/// What connections carry for callers. The last two enclose one of the others, and no caller says
/// them itself.
using request_content = std::variant<
  kv::request, kv::store_request, membership::reconfigure_request, ops::question,
  ops::nodes_request, ops::transfer_request, wire::forward_request, wire::forwarded_request>;

/// One request to one node. The attempt comes back with the reply.
struct outgoing_request {
  std::string address;
  std::uint64_t attempt = 0;
  request_content content;
  std::uint64_t deadline_ms = 0; ///< Then nobody waits for the reply any more.
  std::string forward_to;        ///< `to` is to forward it to that address; empty: `to` answers.
  std::uint64_t connect_until_ms = 0; ///< Refused if there is no connection by then; 0: any time.
  principal requester{};
};

/// The last one only answers what was forwarded for others than callers.
using reply_content = std::variant<error, kv::reply, kv::store_reply, membership::reconfigure_reply,
                                   base::boxed<ops::question_reply>, base::boxed<ops::nodes_reply>,
                                   ops::transfer_reply, base::boxed<node_status>>;

/// Its user sets it when it waits no more. It is looked at before each attempt; may be null.
using cancellation_flag = std::shared_ptr<const std::atomic<bool>>;

struct submit_options {
  /// Until its deadline, if that of the options is later.
  std::uint64_t timeout_ms = std::numeric_limits<std::uint64_t>::max();
  principal requester{};
  cancellation_flag abandoned{};
};

struct finished_call {
  call_id id{};
  client_reply content;
};

struct caller_effects {
  std::vector<outgoing_request> requests;
  std::vector<finished_call> finished;
};

struct caller_options {
  std::vector<std::string> nodes; ///< Addresses where the cluster may be found.
  std::string local_node; ///< The node of this process, which answers local reads; empty: any may.
  std::uint64_t deadline_ms = 10'000; ///< For each call, from its submission.
  /// A request without an answer for so long is repeated, unless the caller `waits`.
  std::uint64_t attempt_ms_max = 1'000;
  /// Each request is answered, or `node_gone` says that it won't be: so it is repeated only if
  /// somebody else leads, for whom the caller looks after `attempt_ms_max`.
  bool reliable_transport = false;
  /// Between attempts, doubled up to the maximum, jittered. What has failed for long fails longer:
  /// then it is a part of that time.
  std::uint64_t backoff_ms_min = 5;
  std::uint64_t backoff_ms_max = 250;
  std::size_t writes_in_flight_max = 128; ///< Below what a session remembers.
  std::size_t calls_waiting_max = 65'536; ///< More are refused as `overloaded`.
  /// A connection is waited for only so long where another node can forward the request.
  std::uint64_t connect_ms_max = 1'000;
};

class caller {
public:
  caller(caller_options from, base::random rng);

  // -- events -------------------------------------------------------------------------------------

  void submit(call_id id, client_request request, std::uint64_t now_ms, submit_options terms = {});
  void received(std::uint64_t attempt, reply_content reply, std::uint64_t now_ms);
  /// The node there is gone: what was asked of it is asked elsewhere.
  void on_disconnect(const std::string& address, std::uint64_t now_ms);
  /// Nodes may come and go; the newest list counts.
  void nodes_changed(std::vector<std::string> addresses, std::string local_node = {});
  void tick(std::uint64_t now_ms);
  /// Answers everything with `why`.
  void stop(errc reason);

  caller_effects take_effects();

  /// Of each call, from its submission.
  std::uint64_t deadline_ms() const noexcept {
    return options_.deadline_ms;
  }
  /// When `tick` has something to do next; none: nothing is under way.
  std::optional<std::uint64_t> next_due_ms() const;

private:
  struct pending_call {
    client_request request;
    principal requester;
    cancellation_flag abandoned;
    std::uint64_t started_ms = 0;
    std::uint64_t deadline_ms = 0;
    std::uint64_t sequence = 0;         ///< Of a write that was given one.
    std::uint64_t attempt = 0;          ///< Under way; 0: none.
    std::uint64_t attempt_until_ms = 0; ///< 0: it is waited for.
    std::uint64_t retry_ms = 0;         ///< Not before.
    std::uint64_t backoff_ms = 0;
    std::uint64_t due_ms = 0;   ///< When `tick` has something to do for it.
    std::uint32_t attempts = 0; ///< Requests that may have been proposed.
    std::string target;         ///< The node that is to answer,
    std::string forwarder;      ///< and the one that forwards the request there; empty: none.
    std::uint32_t unsupported_forwards = 0; ///< Attempts that failed because a build doesn't know
                                            ///< forwarding.
    bool allows_follower = false;           ///< Any replica may answer: that one needn't lead.
    std::string last_error;                 ///< Why the last attempt was refused, if one was.

    bool was_sent_to(const std::string& address) const noexcept {
      return (forwarder.empty() ? target : forwarder) == address;
    }
  };

  /// Under which the caller's own requests travel; users' calls never have them.
  static constexpr call_id session_call{0};
  static constexpr call_id probe_call{~std::uint64_t{0}};
  static constexpr call_id direct_probe_call{~std::uint64_t{1}};

  void start(call_id id, pending_call& pending, std::uint64_t now_ms);
  request_content write_request(const pending_call& pending) const;
  void start_writes(std::uint64_t now_ms);
  void open_session(std::uint64_t now_ms);
  void retry(call_id id, pending_call& pending, std::uint64_t now_ms);
  void schedule(call_id id, pending_call& pending);
  void on_timer(call_id id, pending_call& pending, std::uint64_t now_ms);
  void on_expired_session(call_id id, pending_call& pending, std::uint64_t now_ms);
  void resubmit(call_id id, pending_call& pending, std::uint64_t now_ms);
  void apply_leader_hint(const error& reason, const std::string& address);
  void clear_attempt(call_id id, pending_call& pending);
  pending_call& find(call_id id);
  void finish(call_id id, client_reply content);
  void expire(call_id id, const pending_call& pending);
  void on_session_reply(const reply_content& reply, std::uint64_t now_ms);
  void fail_waiting_writes(const error& reason);
  bool is_retryable(errc code, const pending_call& pending) const;
  std::uint64_t lowest_pending_sequence() const;

  // -- whom a call is for, and the way there (ways.cpp) -------------------------------------------
  std::string leader_or_next_node(std::uint64_t now_ms);
  std::string target_of(pending_call& pending, std::uint64_t now_ms);
  void choose_route(outgoing_request& out, pending_call& pending, std::uint64_t now_ms);
  void send_direct_probe(const std::string& address, std::uint64_t now_ms);
  void on_direct_probe_reply(const reply_content& reply);
  void update_routes(pending_call& pending, const reply_content& reply, std::uint64_t now_ms);
  bool will_be_forwarded(const pending_call& pending) const;

  // -- whether somebody else leads meanwhile (leader_probe.cpp) ----------------------------------------
  void mark_stalled(call_id id, pending_call& pending, std::uint64_t now_ms);
  void probe_if_stalled(std::uint64_t now_ms);
  void probe_leader(std::uint64_t now_ms);
  void send_probe(const std::string& address, std::uint64_t now_ms);
  std::uint64_t next_probe_ms(std::uint64_t now_ms) const;
  void on_probe_reply(const reply_content& reply, std::uint64_t now_ms);
  void redirect_to_leader(const std::string& leader, std::uint64_t now_ms);

  caller_options options_;
  base::random rng_;
  std::string leader_;
  forwarding_routes routes_;
  std::uint64_t direct_probe_attempt_ = 0; ///< The attempt that asks a node itself again; 0: none
                                           ///< yet.
  std::string direct_probe_address_;       ///< That node.
  std::size_t next_node_ = 0;
  kv::session_id session_{};
  pending_call session_request_; ///< The session request; `attempt` is 0 while none is under way.
  std::set<call_id> stalled_calls_; ///< Under way where perhaps nobody leads any more.
  pending_call probe_;              ///< The question who leads, as long as there are such.
  std::uint64_t next_sequence_ = 1;
  std::uint64_t next_attempt_ = 1;
  std::map<call_id, pending_call> calls_;
  std::map<std::uint64_t, call_id> attempts_;
  std::map<std::uint64_t, call_id> sequences_; ///< Writes with a number, lowest first.
  std::deque<call_id> waiting_writes_; ///< For a session, or for room among those in flight.
  std::set<std::pair<std::uint64_t, call_id>> due_; ///< Of all calls and the caller's own.
  caller_effects effects_;
};

} // namespace quorate::client_side
