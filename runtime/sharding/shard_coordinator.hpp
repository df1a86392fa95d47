// Assigns the shards of one set to its members. The oldest member is the coordinator. If the
// coordinator leaves unowned shards unassigned for too long, a standby assigns them, so that
// hand-offs needn't wait for a dead coordinator's lease to expire. Each write compares and
// increments a plan version, so two coordinators can't interleave their plans.
//
// Some state exists only in memory, such as when a member joined and which member failed to claim a
// shard. A new coordinator lacks it, and merely waits longer or retries an assignment.
//
// Thread safety: not thread-safe. Complexity: O(shards + members) per plan, and O(log shards) per
// changed key.
#pragma once

#include "runtime/client/range_cache.hpp"
#include "runtime/client/store_request.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/keys.hpp"
#include "runtime/sharding/plan.hpp"
#include "runtime/sharding/reachability.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace quorate::sharding {

class shard_coordinator {
public:
  /// `self` is this process's name, and `joined` the revision at which it joined the set.
  shard_coordinator(const std::string& name, std::uint32_t count, std::string self, revision joined,
                    bool is_standby = false);

  bool is_standby() const noexcept {
    return is_standby_;
  }

  /// Returns the key range whose changes must be passed to `on_change`.
  kv::key_range watched_key_range() const;
  void on_change(const std::vector<client_side::range_cache::change>& updates, revision as_of,
                 std::uint64_t now_ms);

  /// Sets the members to which this process has no connection. They get no further shards, unless
  /// no other member can take them.
  void set_unreached_members(const std::set<std::string>& names, std::uint64_t now_ms);

  std::optional<request> next_request(std::uint64_t now_ms);
  void on_reply(store_response reply, std::uint64_t now_ms);
  /// Returns whether all shards that were free at revision `since` are assigned, or can't be
  /// assigned now.
  bool has_assigned_free_shards(revision since, std::uint64_t now_ms) const noexcept {
    const bool is_current = observed_revision_ >= std::max(since, last_write_revision_)
                            && now_ms < next_plan_ms_;
    return !request_in_flight_ && (is_current || backoff_.has_failed());
  }
  std::uint64_t due_ms() const noexcept {
    return request_in_flight_ || observed_revision_ < last_write_revision_
             ? never
             : std::max(next_plan_ms_, backoff_.not_before_ms());
  }

private:
  struct process {
    revision join_revision{}; ///< Zero if not a member.
    std::uint64_t weight = 0;
    std::uint64_t membership_changed_ms = 0; ///< When the process joined, left, or was first seen.
    std::uint64_t death_count = 0;           ///< Number of deaths recorded in the store.
    bool has_unrecorded_death = false;       ///< A death that isn't recorded in the store yet.
    bool has_successor = false; ///< True if a restarted process waits to take over this name.
    std::size_t assigned_shard_count = 0; ///< The number of assigned shards.
    std::uint64_t shard_quota = no_quota;
    bool is_evicted = false;
  };

  struct shard {
    std::string assignee;           ///< The assigned process, or empty.
    std::string duplicate_assignee; ///< A second assignee, whose key must be deleted.
    bool is_owned = false;
    /// True if the coordinator is moving the shard, so the unassignment doesn't count as a failure
    /// of its owner.
    bool moved_by_coordinator = false;
    revision assignment_revision{};       ///< The revision of the last assignment.
    std::uint64_t assignment_seen_ms = 0; ///< When that assignment was seen.
    std::string avoided_process; ///< A process that gave up the shard or failed to claim it.
    std::uint64_t avoid_process_until_ms = 0;
  };

  process& find_or_add_process(const std::string& name, std::uint64_t now_ms);
  void apply_key_change(const shard_key& key, const std::optional<kv::record>& current,
                        std::uint64_t now_ms);
  static bool needs_no_replanning(const shard_key& key, const std::optional<kv::record>& current);
  void on_member_key_changed(process& member, const std::optional<kv::record>& current,
                             std::uint64_t now_ms);
  void on_assignment_key_changed(const shard_key& key, const std::optional<kv::record>& current,
                                 std::uint64_t now_ms);

  bool may_rebalance(std::uint64_t now_ms);
  bool is_in_crash_backoff(const process& x, std::uint64_t now_ms);
  bool is_reserved_for_successor(const process& x, std::uint64_t now_ms);
  std::map<std::string, member_index> add_members_to_plan(plan_input& input, std::uint64_t now_ms);
  shard_in_plan to_plan_entry(shard& entry, const std::map<std::string, member_index>& members,
                              std::uint64_t now_ms);
  std::set<std::string> unreachable_members() const;
  std::vector<shard_change> plan_as_coordinator(const plan_input& input, std::uint64_t now_ms);
  std::vector<shard_change> plan_as_standby(plan_input input, std::uint64_t now_ms);
  void remove_departed_processes();
  void add_death_counts_to_txn(txns::txn_builder& write, std::uint64_t now_ms);
  void add_shard_move_to_txn(txns::txn_builder& write, const shard_change& move);

  /// Returns whether `at_ms` has passed. Otherwise schedules a wakeup for that time.
  bool is_due_or_set_timer(std::uint64_t at_ms, std::uint64_t now_ms) noexcept {
    if (now_ms < at_ms)
      next_plan_ms_ = std::min(next_plan_ms_, at_ms);
    return now_ms >= at_ms;
  }

  shard_keys keys_;
  std::string own_process_name_;
  revision join_revision_;
  bool is_standby_;
  std::uint64_t standby_takeover_ms_ = never; ///< When a standby stops waiting for the coordinator.
  /// The plan version that this coordinator last tried to write.
  std::uint64_t written_plan_version_ = 0;
  unreachable_reports unreachable_reports_;
  std::set<std::string> unreached_members_;
  std::map<std::string, process> processes_;
  std::vector<shard> shards_;
  std::vector<std::string> member_names_; ///< The members' names, by `member_index`.
  std::uint64_t plan_version_ = 0;
  revision observed_revision_{};   ///< The store revision that this state reflects.
  revision last_write_revision_{}; ///< Planning waits until this write has been observed.
  /// Time of the earliest join that hasn't been followed by a rebalance yet, or 0.
  std::uint64_t first_pending_join_ms_ = 0;
  std::uint64_t last_join_ms_ = 0;
  std::uint64_t next_plan_ms_ = never; ///< When to plan again.
  retry_backoff backoff_;
  bool request_in_flight_ = false;
};

} // namespace quorate::sharding
