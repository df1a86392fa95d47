// A process's membership in one shard set. Joins the set, claims the shards assigned to it, runs
// the user's callbacks, and releases shards that are no longer assigned.
//
// Acquire: assigned by the coordinator -> claimed in the store -> `on_begin`.
// Release: unassigned -> `on_end` -> released in the store.
//
// A shard therefore starts only after its previous owner has stopped it. There are two exceptions,
// in which the previous owner may still be running the shard: its callback timed out, or its lease
// expired or was revoked.
//
// Thread safety: not thread-safe. Complexity: O(log shards) per event.
#pragma once

#include "quorate/entities/stop_reason.hpp"
#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "runtime/client/range_cache.hpp"
#include "runtime/client/store_request.hpp"
#include "runtime/sharding/keys.hpp"
#include "runtime/sharding/member_reports.hpp"
#include "runtime/sharding/member_txn_factory.hpp"
#include "runtime/sharding/process_entry.hpp"
#include "runtime/sharding/reachability.hpp"
#include "runtime/sharding/start_breaker.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace quorate::sharding {

struct shard_options {
  std::string name;
  std::uint32_t shard_count = 64;
  std::uint32_t weight = 1;
  std::string user_data;
  std::string address; ///< Empty if the process accepts no calls.
  /// A shard is released if its callback takes longer than this.
  std::uint64_t callback_timeout_ms = 30'000;
  shard_hash hash = shard_hash::fnv1a;
  /// If true, `shard_count` applies only until the set has a stored count. Requires weight 0.
  bool follows_shard_count = false;
  bool is_qualified = false; ///< The process may also join a restricted set (restriction.hpp).
  /// The store fences every effect of the set's owners, including their replies, so an owner may
  /// lose its shards at any time (ADR 48).
  bool is_fenced = false;

  shard_layout layout() const noexcept {
    return {shard_count, hash};
  }
};

/// Returns the count of the stored layout `recorded`, if a process with `options` follows it.
std::optional<std::uint32_t> count_to_follow(const shard_options& options,
                                             std::string_view recorded);

/// A request to run the user's `on_begin` or `on_end` for a shard.
struct shard_event {
  std::uint32_t shard_number = 0;
  revision token{}; ///< The fencing token: the revision of the claim.
  bool is_start = false;
  stop_reason reason = stop_reason::none; ///< Why the shard is released.

  /// Whether another process may own the shard already.
  bool is_lost() const noexcept {
    return reason == stop_reason::shard_lost;
  }
};

class shard_owner {
public:
  shard_owner(shard_options options, std::string process);

  // -- process state ------------------------------------------------------------------------------

  /// Sets the process's lease, or zero for none. Any change of lease loses all owned shards.
  void set_lease(lease_id lease, name_registration_state name, std::uint64_t now_ms);
  void on_assignments_changed(const std::vector<client_side::range_cache::change>& updates,
                              revision as_of, std::uint64_t now_ms);
  /// Reports the stored layout to a process with weight 0. If a host has replaced the layout, which
  /// deletes the callers' member keys, the process joins again.
  void on_layout_changed(const kv::record& stored);
  /// Returns the key range of this process's assignments.
  kv::key_range assignment_key_range() const;
  /// Schedules a comparison of the locally owned shards with the store. Needed when watch events
  /// may have been missed, for example after a restore.
  void request_ownership_check() noexcept {
    needs_ownership_check_ = true;
  }
  /// Returns whether the store disagrees about this process's membership or shards. The process
  /// must then replace its lease.
  bool has_diverged_from_store() const noexcept {
    return has_diverged_from_store_;
  }
  /// Reports to the coordinator how this process reaches `owner`.
  void set_route(const std::string& owner, route_kind route);
  /// Publishes a problem for the health checks, or withdraws it if `value` is nullopt.
  void set_health_report(shard_key_kind kind, const std::optional<std::string>& value) {
    reports_entities_ = reports_entities_ || kind == shard_key_kind::troubled_entities;
    fault_reports_.set(keys_.health_report_key(kind, process_name_), value);
  }

  // -- store requests, one at a time --------------------------------------------------------------

  std::optional<request> next_request(std::uint64_t now_ms);
  void on_reply(store_response reply, std::uint64_t now_ms);
  std::uint64_t due_ms() const;

  // -- user callbacks -----------------------------------------------------------------------------

  std::vector<shard_event> take_events();
  /// Reports that a shard's callback has returned. If it `failed`, the shard is released.
  void on_callback_returned(std::uint32_t number, bool failed, std::uint64_t now_ms);

  /// Restarts the timeouts of the running `on_end` callbacks, which are waiting for a paced
  /// passivation that makes progress.
  void extend_hand_off(std::uint64_t now_ms);

  /// Releases all shards, and claims no more.
  void drain(std::uint64_t now_ms);
  /// While set, a draining process stays in the shard set. The coordinator uses this to reassign
  /// its own shards before leaving, which is faster than waiting for a new coordinator to read all
  /// keys.
  void set_leave_postponed(bool stays) noexcept {
    is_leave_postponed_ = stays;
  }
  /// Returns the revision of the latest shard release.
  revision last_release_revision() const noexcept {
    return last_release_revision_;
  }
  /// Returns whether the drain is complete: the process has no shards and has left the set.
  bool is_drained() const;
  bool is_draining() const noexcept {
    return is_draining_;
  }
  /// Whether a callback is running, and hasn't timed out.
  bool has_pending_callbacks() const noexcept {
    return !callback_deadlines_.empty();
  }
  /// Whether a callback has thrown or timed out during the drain, or has outlasted the lease.
  bool has_failed_hand_off() const noexcept {
    return has_failed_hand_off_;
  }

  // -- status -------------------------------------------------------------------------------------

  /// Returns the revision of the join, which orders the members, or zero if not a member.
  revision join_revision() const noexcept {
    return join_revision_;
  }
  /// Returns whether this process has registered to take over its name from an earlier process
  /// whose lease is still alive.
  bool is_waiting_as_successor() const noexcept {
    return is_waiting_as_successor_;
  }
  lease_id lease() const noexcept {
    return lease_;
  }
  std::uint32_t shard_count() const noexcept {
    return options_.shard_count;
  }
  /// Returns an error if the process can't join because the set has a different layout.
  const error& layout_mismatch_error() const noexcept {
    return layout_mismatch_error_;
  }
  /// Returns the error of the last request, or `errc::none` after a success.
  const error& last_error() const noexcept {
    return backoff_.last_error();
  }
  bool has_no_shards() const;
  /// Returns the shards whose callback has timed out or failed recently.
  std::vector<std::uint32_t> stuck_shards() const;

private:
  enum class shard_run_state { idle, starting, running, stopping };

  struct shard {
    bool is_assigned = false;
    revision assignment_revision{}; ///< The revision that `is_assigned` reflects.
    revision token{};               ///< The fencing token; zero unless owned.
    bool claim_in_doubt = false;    ///< True if a claim was sent but its outcome is unknown.
    bool is_releasing = false;      ///< A release was sent, so another process may own the shard.
    shard_run_state run_state = shard_run_state::idle;
    revision token_at_start{};              ///< The token that the user was given.
    std::uint64_t callback_deadline_ms = 0; ///< When the running callback times out.
    bool callback_timed_out = false; ///< The shard is released without waiting for the callback.
    /// True for a while after a callback of this shard failed. The shard isn't claimed meanwhile.
    bool in_cooldown = false;

    /// Ignores stale information, because replies and watch events can arrive out of order.
    void update_assignment(bool now_assigned, revision at) noexcept {
      if (at < assignment_revision)
        return;
      is_assigned = now_assigned;
      assignment_revision = at;
    }
  };

  enum class request_kind {
    none,
    register_successor,
    join,
    publish_drain,
    claim_and_release,
    leave,
    report_faults,
    verify_ownership
  };
  using timers = std::set<std::pair<std::uint64_t, std::uint32_t>>;

  bool should_own(const shard& x) const;
  void reconcile_shard(std::uint32_t number, shard& entry, std::uint64_t now_ms);
  void reconcile_all_shards(std::uint64_t now_ms);
  void start_callback(std::uint32_t number, shard& entry, bool is_start, std::uint64_t now_ms);
  void restart_callback_timeout(std::uint32_t number, shard& entry, std::uint64_t now_ms);
  void process_timers(std::uint64_t now_ms);
  void on_callback_failure(std::uint32_t number, shard& failed, std::uint64_t now_ms);
  void report_shard_quota();
  void check_invariants() const; ///< Defined in invariants.cpp.

  request start_request(request_kind kind, kv::txn content);
  member_txn_factory txn_factory() const;
  kv::txn build_claim_release_txn();

  void on_successor_published(const kv::change_result& done);
  void on_ownership_verified(const kv::change_result& done);
  bool adopt_shard_count(std::string_view recorded);
  void on_other_layout(std::string_view recorded);
  void rejoin_if_layout_replaced();
  void on_joined(const kv::change_result& done);
  void on_batch_applied(const kv::change_result& done, std::uint64_t now_ms);
  void on_claim_result(shard& entry, const kv::block_result& done, revision applied_at,
                       std::uint64_t now_ms);

  shard_options options_;
  shard_keys keys_;
  std::string process_name_;
  lease_id lease_{};
  name_registration_state name_state_ = name_registration_state::unknown;
  bool is_waiting_as_successor_ = false; ///< True once the successor key is written.
  revision join_revision_{};
  bool may_be_member_ = false; ///< True if a join request may have been applied.
  error layout_mismatch_error_;
  revision layout_written_at_{};  ///< The latest revision from `on_layout_changed`.
  revision layout_compared_at_{}; ///< When a request last compared the stored layout, or zero.
  bool is_draining_ = false;
  bool drain_published_ = false;
  /// True if the in-flight transaction also publishes that this process is draining.
  bool batch_publishes_drain_ = false;
  /// When to publish in a separate write that this process is draining, unless a shard release has
  /// published it by then.
  std::uint64_t publish_drain_at_ms_ = 0;
  bool is_leave_postponed_ = false;
  bool has_failed_hand_off_ = false;
  bool needs_ownership_check_ = false;
  bool has_diverged_from_store_ = false;
  /// True if writing the fault reports just failed. Pending claims and releases are then sent
  /// before the retry.
  bool last_report_failed_ = false;
  start_breaker circuit_breaker_;
  member_reports fault_reports_;
  bool reports_entities_ = false;
  revision last_release_revision_{};
  retry_backoff backoff_;
  request_kind request_in_flight_ = request_kind::none;
  lease_id request_lease_{};                    ///< The lease under which the request was made.
  std::vector<std::uint32_t> claims_in_flight_; ///< The claims of the in-flight batch, in order.
  std::vector<std::uint32_t> releases_in_flight_;
  std::map<std::uint32_t, shard> shards_; ///< Every shard ever assigned to this process.
  std::set<std::uint32_t> shards_to_claim_;
  std::set<std::uint32_t> shards_to_release_;
  timers callback_deadlines_;    ///< The timeouts of running callbacks.
  timers shard_cooldown_timers_; ///< The expiry times of the shards' cooldowns.
  std::vector<shard_event> events_;
};

} // namespace quorate::sharding
