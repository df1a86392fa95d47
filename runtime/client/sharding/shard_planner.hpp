// Assigns the shards of one set to its members. The oldest member is the coordinator. A standby
// assigns only shards without an owner, and only if the coordinator doesn't, so that a dead
// coordinator blocks no hand-off until its lease expires. Each change compares and increments a
// step number, so two planners can't mix their plans.
//
// What it remembers for itself alone (how long somebody has been there, who hasn't taken a shard)
// is lost with it. The next one then waits a little longer, or tries once more.
//
// Thread safety: none; one owner. Complexity: O(shards + members) a change of the plan, and
// O(log shards) to notice one.
#pragma once

#include "runtime/client/range_copy.hpp"
#include "runtime/client/sharding/keys.hpp"
#include "runtime/client/sharding/plan.hpp"
#include "runtime/client/sharding/reachability.hpp"
#include "runtime/client/sharding/request.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace quorate::sharding {

class shard_coordinator {
public:
  /// `self`: the process that plans, and since when it is a member.
  shard_coordinator(const std::string& name, std::uint32_t count, std::string self, revision joined,
                    bool is_standby = false);

  bool is_standby() const noexcept {
    return is_standby_;
  }

  /// All keys of these shards, which it has to know.
  kv::key_range keys() const;
  void on_change(const std::vector<client_side::range_cache::change>& updates, revision as_of,
                 std::uint64_t now_ms);

  std::optional<request> next_request(std::uint64_t now_ms);
  void on_reply(store_response reply, std::uint64_t now_ms);
  /// Everything that was free then has an owner, or can't have one now.
  bool has_planned(revision since, std::uint64_t now_ms) const noexcept {
    const bool is_current = revision_ >= std::max(since, last_write_revision_) && now_ms < due_ms_;
    return !request_in_flight_ && (is_current || backoff_.has_failed());
  }
  std::uint64_t due_ms() const noexcept {
    return request_in_flight_ || revision_ < last_write_revision_
             ? never
             : std::max(due_ms_, backoff_.not_before_ms());
  }

private:
  struct process {
    revision joined{}; ///< Zero: it isn't there.
    std::uint64_t weight = 0;
    std::uint64_t changed_ms = 0; ///< When it came or went, or was first heard of.
    std::uint64_t deaths = 0;     ///< As written down.
    bool has_died = false;        ///< Once more, which isn't written down yet.
    bool has_successor = false;   ///< Its next life waits for the name.
    std::size_t shards = 0;       ///< That are assigned to it.
    std::uint64_t quota = no_quota;
    bool is_evicted = false;
  };

  struct shard {
    std::string owner;              ///< To whom it is assigned; empty: to nobody.
    std::string duplicate_assignee; ///< Somebody to whom it is assigned, too: by mistake.
    bool held = false;
    bool moved_by_plan = false;    ///< By the plan, so its owner hasn't failed.
    revision assigned_at{};        ///< Its last assignment.
    std::uint64_t assigned_ms = 0; ///< When that was noticed.
    std::string avoided_process;   ///< Who has given it back by itself, or hasn't taken it,
    std::uint64_t avoids_until_ms = 0;
  };

  process& find_or_add_process(const std::string& name, std::uint64_t now_ms);
  void apply(const shard_key& key, const std::optional<kv::record>& current, std::uint64_t now_ms);
  static bool is_expected_change(const shard_key& key, const std::optional<kv::record>& current);
  void on_member(process& member, const std::optional<kv::record>& current, std::uint64_t now_ms);
  void on_assigned(const shard_key& key, const std::optional<kv::record>& current,
                   std::uint64_t now_ms);

  bool may_rebalance(std::uint64_t now_ms);
  bool is_in_crash_backoff(const process& x, std::uint64_t now_ms);
  bool is_reserved_for_successor(const process& x, std::uint64_t now_ms);
  std::map<std::string, member_index> add_members(plan_input& input, std::uint64_t now_ms);
  shard_in_plan to_plan_entry(shard& entry, const std::map<std::string, member_index>& members,
                              std::uint64_t now_ms);
  std::set<std::string> unreachable_members() const;
  std::vector<shard_change> coordinator_changes(const plan_input& input, std::uint64_t now_ms);
  std::vector<shard_change> standby_changes(plan_input input, std::uint64_t now_ms);
  void remove_departed();
  void record_deaths(txns::txn_builder& write, std::uint64_t now_ms);
  void add_move(txns::txn_builder& write, const shard_change& move);

  /// Whether that time has come; else it is when to look again.
  bool is_due(std::uint64_t at_ms, std::uint64_t now_ms) noexcept {
    if (now_ms < at_ms)
      due_ms_ = std::min(due_ms_, at_ms);
    return now_ms >= at_ms;
  }

  shard_keys keys_;
  std::string self_;
  revision joined_;
  bool is_standby_;
  std::uint64_t takeover_ms_ = never; ///< When a standby stops waiting for the coordinator.
  std::uint64_t own_step_ = 0;        ///< The step number of this planner's last request.
  unreachable_reports unreachable_;
  std::map<std::string, process> processes_;
  std::vector<shard> shards_;
  std::vector<std::string> names_; ///< Of the members in the present picture.
  std::uint64_t step_ = 0;
  revision revision_{};             ///< What is known is as of then.
  revision last_write_revision_{};  ///< Of its own last change, which it has to know to go on.
  std::uint64_t first_join_ms_ = 0; ///< Of those that the plan doesn't consider yet; 0: none.
  std::uint64_t last_join_ms_ = 0;
  std::uint64_t due_ms_ = never; ///< When there may be something to change.
  retry_backoff backoff_;
  bool request_in_flight_ = false;
};

} // namespace quorate::sharding
