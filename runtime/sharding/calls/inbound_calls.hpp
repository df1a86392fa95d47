// The calls that a process handles as the owner of shards: one bounded queue per key, which is also
// the mailbox of the key's entity.
//
// Example:
//   calls.set_lease_valid_until(lease_expiry);
//   calls.prepare_shard(7, token);
//   calls.activate_shard(7, token);           // accepts calls for shard 7
//   calls.on_request(caller, id, request, now);
//   while (auto call = calls.next_call(now))  // run the handler, then `complete_call`
//   calls.drain(7, reason, now);              // until `drained_shards` has the shard
//
// A call starts only before its deadline, and while this process certainly owns the shard. A reply
// leaves only while the process owns the shard; otherwise the caller gets `outcome_unknown`. Calls
// for one key start one at a time, and keys take turns, those with the deepest nested call first.
// A call whose reply would come too late fails with `overloaded`; see `queue_forecast`.
//
// A draining shard still accepts the nested calls that may be needed to finish a running call:
// those that are deeper than its shallowest running call. That depth only rises, so the drain ends
// under any load, and a drain waits only for drains at a greater depth, so drains form no cycle.
//
// Thread safety: not thread-safe. Complexity: O(log calls) per event; O(calls) when a connection
// closes or a shard drains, and one to ten times per second while calls are queued.
#pragma once

#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "messages/calls.hpp"
#include "messages/wire.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/shard_of.hpp"
#include "runtime/client/store_request.hpp"
#include "runtime/sharding/calls/call_budget.hpp"
#include "runtime/sharding/calls/handler_threads.hpp"
#include "runtime/sharding/calls/queue_forecast.hpp"
#include "runtime/sharding/calls/started_call.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::calls {

using sharding::never;

struct inbound_options {
  std::string shard_set_name; ///< The name of the set.
  sharding::shard_layout layout{};
  std::uint64_t callback_timeout_ms = 30'000;
  std::size_t mailbox_max = limits::calls_in_flight_max; ///< Maximum queued calls per key.
  /// True if entities handle the calls, which are then fetched with `take_entity_input` instead of
  /// `next_call`.
  bool has_entities = false;
  std::size_t handler_threads_max = SIZE_MAX; ///< See `handler_threads`.
  std::uint64_t queue_delay_ms_max = never;

  /// How long a drain waits for deferred replies, and accepts nested calls.
  std::uint64_t drain_timeout_ms() const noexcept {
    return (callback_timeout_ms + 1) / 2;
  }
  /// How long the outgoing calls of a draining shard keep their own timeouts.
  std::uint64_t drain_grace_ms(stop_reason reason) const noexcept {
    return reason == stop_reason::shard_lost ? 0 : drain_timeout_ms();
  }
};

struct inbound_counts {
  std::uint64_t queued = 0;
  std::uint64_t expired_total = 0;
  std::uint64_t rejected_total = 0;
  std::uint64_t starved_total = 0; ///< The rejected calls that were nested, and found no thread.
};

class inbound_calls {
public:
  explicit inbound_calls(inbound_options options)
    : options_(std::move(options)),
      threads_(options_.handler_threads_max) {
    // nop
  }

  // -- shards ---------------------------------------------------------------------------------------

  /// Records that this process owns the shard. Calls are refused until `activate_shard`.
  void prepare_shard(std::uint32_t number, revision token);
  /// Starts accepting calls for the shard once `on_begin` has returned. Does nothing if the shard
  /// was lost meanwhile.
  void activate_shard(std::uint32_t number, revision token);
  /// Starts a shard's hand-off: refuses its queued calls, so that callers retry at the next owner,
  /// and waits for its running calls. After half of the callback timeout, stops accepting nested
  /// calls, and fails the calls whose handler has returned without replying.
  void drain(std::uint32_t number, stop_reason reason, std::uint64_t now_ms);
  /// Handles a shard that another process may already own: refuses its queued calls, so that
  /// callers retry there, and fails its running calls.
  void on_shard_lost(std::uint32_t number);
  /// Sets the time until which the process's lease is certainly valid. Zero means that it has
  /// expired, which fails all running calls, even if the process gets a new lease.
  void set_lease_valid_until(std::uint64_t ms);
  /// Refuses all queued and future calls, so that callers retry at the next owners.
  void close();

  // -- callers --------------------------------------------------------------------------------------

  void on_request(caller_id caller, wire::call_id id, request content, std::uint64_t now_ms);
  /// Drops a disconnected caller's queued calls, and suppresses the replies to its running calls.
  void on_disconnect(caller_id caller);
  /// Drops the call that the notice names, unless that call has started.
  void on_cancellation(caller_id caller, const request& notice, std::uint64_t now_ms);

  // -- handlers -------------------------------------------------------------------------------------

  /// Returns whether a call is ready, and the thread limit lets it start.
  bool has_ready_calls() const noexcept {
    return !ready_queues_.empty() && threads_.may_start(ready_queues_.begin()->first > 0);
  }
  /// Starts and returns the next ready call, if any. The caller must run its handler immediately,
  /// and then call `on_handler_returned`.
  std::optional<started_call> next_call(std::uint64_t now_ms);
  void on_handler_returned(started_call_id id);
  /// A handler that has a queue of its own passes the time at which the call left that queue.
  void complete_call(started_call_id id, reply content, std::uint64_t now_ms,
                     std::uint64_t handler_started_ms = 0);
  /// Lets the next call for the same key start before this call has a reply.
  void unblock_key(started_call_id id);
  /// Declares that the call may wait for long on purpose. It then counts as neither stuck nor in
  /// flight.
  void declare_waiting(started_call_id id);
  /// Records that the shard waits for an outgoing call, to any set. `handler` is the running
  /// handler that makes the call, or zero for an entity or a callback, which occupy no thread.
  void on_nested_call_started(std::uint32_t shard, started_call_id handler);
  void on_nested_call_completed(std::uint32_t shard, started_call_id handler);

  // -- entities -------------------------------------------------------------------------------------

  /// Returns whether the entity table has input. Finished calls count only if `awaits_replies` is
  /// set.
  bool has_entity_input(bool awaits_replies) const noexcept;
  entity_input take_entity_input(std::uint64_t now_ms);
  void apply_entity_output(entity_output output, std::uint64_t now_ms);
  /// Called when the entity table is destroyed. Stops accepting calls, and lets draining shards
  /// finish without waiting for entities.
  void detach_entities();

  // -- effects --------------------------------------------------------------------------------------

  struct outgoing_reply {
    caller_id caller{};
    wire::call<reply> message;
  };
  struct outgoing_refusal {
    caller_id caller{};
    wire::call_refused message;
  };
  struct effects {
    std::vector<outgoing_reply> replies;
    std::vector<outgoing_refusal> refusals;
    std::vector<drained_shard> drained_shards;
    std::vector<cancelled_call> cancelled_calls;
  };
  effects take_effects() {
    reject_starved_calls();
    return std::exchange(effects_, {});
  }
  void tick(std::uint64_t now_ms);
  std::uint64_t due_ms() const;

  /// The keys of the calls that have exceeded the callback timeout.
  std::vector<std::string> keys_of_stuck_calls(std::uint64_t now_ms) const;
  /// Returns the number of queued and running calls.
  std::size_t in_flight_count() const noexcept {
    return running_calls_.size() - waiting_count_ + budget_.call_count();
  }
  inbound_counts counts() const noexcept {
    return {budget_.call_count(), expired_total_, rejected_total_, starved_total_};
  }

private:
  struct queued_call {
    wire::call_id id{};
    started_call call;
    call_budget::reservation budget_reservation{};
  };
  struct key_queue;
  using key_queue_map = std::map<std::pair<std::uint32_t, std::string>, key_queue>;
  /// Queues whose first call can start: the deepest first, and otherwise in order of insertion.
  using ready_queue_map = std::multimap<std::uint32_t, key_queue_map::iterator, std::greater<>>;
  struct key_queue {
    std::list<queued_call> calls;
    started_call_id blocking_call{}; ///< The running call for which the queue waits.
    std::size_t nested_call_count = 0;
    /// The greatest depth of a call since `nested_call_count` was zero. Earlier calls inherit it,
    /// because the nested call waits for them.
    std::uint32_t depth = 0;
    std::optional<ready_queue_map::iterator> ready_position;
    std::list<started_call_id> started_calls; ///< Those that have no reply, and aren't waiting.
    queue_forecast forecast;

    std::size_t unanswered_count() const noexcept {
      return calls.size() + started_calls.size();
    }
  };

  struct running_call {
    caller_id caller{};
    wire::call_id id{};
    std::uint32_t shard = 0;
    std::uint32_t depth = 0;
    std::string key;
    std::uint64_t started_ms = 0;
    std::uint64_t arrived_ms = 0;
    /// Valid while the call blocks that queue, or has an `unanswered_position`.
    key_queue_map::iterator queue;
    std::optional<std::list<started_call_id>::iterator> unanswered_position;
    bool has_found_key_idle = false;
    bool is_in_handler = false;
    bool blocks_queue = true;
    std::uint64_t left_after_ms = 0; ///< The call's age when its caller left.
    bool has_replied = false;
    bool is_waiting = false;
  };
  using running_call_map = std::map<started_call_id, running_call>;

  struct owned_shard {
    revision token{};
    bool is_active = false;
  };
  struct draining_shard {
    drain_start start;
    std::multiset<std::uint32_t> running_call_depths;
    std::uint64_t last_progress_ms = 0; ///< When the drain started, or a call last finished.
    /// When to fail the calls that still have no reply. Set to `never` once that time has passed.
    std::uint64_t abandon_calls_at_ms = 0;
    bool awaits_entities = false;
    bool is_graceful = true;
  };

  // -- inbound_queues.cpp
  bool owns_target_shard(const request& content, std::uint64_t now_ms) const;
  bool is_blocked_by_drain(const request& content, std::uint64_t now_ms) const;
  error check_layout(const request& content) const;
  void refuse_as_not_owner(const queued_call& queued);
  void fail_queued_call(const queued_call& queued, error reason);
  key_queue_map::iterator open_queue(const request& content, std::uint64_t now_ms);
  void admit(queued_call queued, std::uint64_t now_ms);
  void on_call_queued(key_queue& queue, const queued_call& queued, std::uint64_t now_ms);
  void on_call_dequeued(key_queue& queue, const queued_call& queued);
  queued_call pop_queued_call(key_queue& queue);
  started_call start_call(key_queue_map::iterator queue, queued_call queued, std::uint64_t now_ms);
  void reject_starved_calls();
  template <class Predicate>
  void remove_queued_calls_if(key_queue_map::iterator queue, Predicate should_remove);
  void mark_queue_ready_or_erase(key_queue_map::iterator queue);
  void refuse_queued_calls(std::uint32_t number);
  void stop_accepting_calls(std::uint32_t number);
  void on_lease_overdue(std::uint32_t number);
  void requeue(started_call call, std::uint64_t now_ms);
  void schedule_expiry_sweep(std::uint64_t expiry_ms, std::uint64_t now_ms);
  void remove_expired_calls(std::uint64_t now_ms);

  // -- inbound_overload.cpp
  call_allowance allowance_of(const started_call& call) const noexcept;
  bool may_lack_threads() const noexcept;
  error check_deadline(const key_queue& queue, const started_call& call,
                       std::uint64_t now_ms) const;
  std::uint64_t start_by_ms(const key_queue& queue, const started_call& call,
                            std::uint64_t now_ms) const;
  void expire_queued_call(key_queue& queue, const queued_call& queued, std::uint64_t now_ms);
  void record_drop(key_queue& queue, bool has_found_key_idle, std::uint64_t wait_ms,
                   std::uint64_t now_ms);
  void record_reply(const running_call& running, const reply& content,
                    std::uint64_t handler_started_ms, std::uint64_t now_ms);
  void remove_from_unanswered(running_call& running);

  // -- inbound_calls.cpp
  void send_reply(running_call& running, reply content);
  void fail_for_lost_shard(running_call& running);
  void unblock_key_queue(running_call& running);
  void remove_running_call(running_call_map::iterator running);
  void abandon_if_overdue(running_call_map::iterator running);
  void complete_drain_if_idle(std::uint32_t number);

  inbound_options options_;
  handler_threads threads_;
  std::map<std::uint32_t, std::size_t> outstanding_calls_by_shard_;
  std::map<std::uint32_t, owned_shard> owned_shards_;
  std::map<std::uint32_t, draining_shard> draining_shards_;
  std::uint64_t lease_valid_until_ms_ = 0;
  bool is_closed_ = false;
  key_queue_map queues_;
  ready_queue_map ready_queues_;
  queue_forecast thread_forecast_; ///< Covers the keys that wait for a handler thread.
  call_budget budget_;
  running_call_map running_calls_;
  std::size_t waiting_count_ = 0; ///< Among the `running_calls_`.
  std::uint64_t last_started_call_id_ = 0;
  std::uint64_t next_expiry_sweep_ms_ = never; ///< When expired calls are removed from the queues.
  /// A lower bound for `abandon_calls_at_ms` of all draining shards.
  std::uint64_t next_abandon_check_ms_ = never;
  /// For each caller and shard, the latest `request::retry_round` in which a call was refused.
  /// Later calls of that round are refused too, to preserve their order.
  std::map<std::pair<caller_id, std::uint32_t>, std::uint64_t> last_refused_retry_round_;
  std::uint64_t expired_total_ = 0;
  std::uint64_t rejected_total_ = 0;
  std::uint64_t starved_total_ = 0;
  entity_input entity_input_;
  effects effects_;
};

} // namespace quorate::calls
