// A process's part in the shards of one name: it joins, takes what the plan assigns to it, calls
// its user, and gives back what it isn't to have any more.
//
//   assigned by the plan -> held in the store -> begun by the user
//   not assigned any more -> ended by the user -> free in the store
//
// So whoever begins a shard knows that its former holder has ended it, unless that one was lost:
// its lease is over then, and it may not know it yet.
//
// Thread safety: none; one owner. Complexity: O(log shards) an event.
#pragma once

#include "quorate/entities/stop_reason.hpp"
#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "runtime/client/range_copy.hpp"
#include "runtime/client/sharding/keys.hpp"
#include "runtime/client/sharding/member_reports.hpp"
#include "runtime/client/sharding/member_writes.hpp"
#include "runtime/client/sharding/process_entry.hpp"
#include "runtime/client/sharding/request.hpp"
#include "runtime/client/sharding/start_breaker.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace quorate::sharding {

struct shard_options {
  std::string name;
  std::uint32_t count = 64;
  std::uint32_t weight = 1;
  std::string value;
  std::string address; ///< Where it takes calls; empty: it takes none.
  /// A callback that takes longer gets its shard taken from it.
  std::uint64_t callback_timeout_ms = 30'000;
  shard_hash hash = shard_hash::fnv1a;

  shard_layout layout() const noexcept {
    return {count, hash};
  }
};

/// Begins or ends a shard at its user.
struct shard_event {
  std::uint32_t number = 0;
  revision token{}; ///< Since when this process holds it.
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

  // -- what it knows of its process ---------------------------------------------------------------

  /// `lease` none: the process has none, so nothing is held any more.
  void on_lease(lease_id lease, name_state name, std::uint64_t now_ms);
  void on_assigned(const std::vector<client_side::range_cache::change>& updates, revision as_of,
                   std::uint64_t now_ms);
  /// The keys of all that is assigned to it.
  kv::key_range assigned_keys() const;
  /// The store's history has a gap, as after a restore: compares the owned shards with the store.
  void verify_ownership() noexcept {
    needs_verification_ = true;
  }
  /// The store disagrees about what this process owns. Only a new lease repairs that.
  bool has_diverged() const noexcept {
    return has_diverged_;
  }
  /// Reports to the coordinator whether this process can connect to `owner`.
  void set_reachable(const std::string& owner, bool is_reachable);

  // -- requests, as those of `process_entry` ------------------------------------------------------

  std::optional<request> next_request(std::uint64_t now_ms);
  void on_reply(store_response reply, std::uint64_t now_ms);
  std::uint64_t due_ms() const;

  // -- its user -----------------------------------------------------------------------------------

  std::vector<shard_event> take_events();
  /// `failed`: the callback has thrown, so the shard is given back.
  void on_callback_returned(std::uint32_t number, bool failed, std::uint64_t now_ms);

  /// Gives all back, and takes nothing any more.
  void drain(std::uint64_t now_ms);
  /// Whoever plans gives away what it had before it takes its leave: the next one would have to
  /// read the whole plan first.
  void set_delay_leave(bool stays) noexcept {
    delays_leave_ = stays;
  }
  /// As of when all is given back.
  revision last_release_revision() const noexcept {
    return last_release_revision_;
  }
  /// It has given all back and taken its leave, or lost everything.
  bool is_drained() const;
  bool is_draining() const noexcept {
    return is_draining_;
  }
  /// Whether a callback is running, and hasn't timed out.
  bool awaits_callbacks() const noexcept {
    return !callback_deadlines_.empty();
  }
  /// Whether a shard was released during the drain although its callback had thrown or timed out.
  bool has_failed_hand_off() const noexcept {
    return has_failed_hand_off_;
  }

  // -- how it stands ------------------------------------------------------------------------------

  /// Since when it takes part, which orders the members; zero: it doesn't yet.
  revision joined() const noexcept {
    return joined_;
  }
  /// Whether the process waits for its name, and has checked the set's layout.
  bool is_successor() const noexcept {
    return is_successor_;
  }
  /// It can't take part: others have joined with another count.
  const error& refusal() const noexcept {
    return refusal_;
  }
  /// Why the cluster has refused its last request, unless it was answered.
  const error& failure() const noexcept {
    return backoff_.failure();
  }
  /// Shards whose callback takes longer than allowed, or has failed lately.
  std::vector<std::uint32_t> stuck_shards() const;

private:
  enum class user_state { idle, starting, running, stopping };

  struct shard {
    bool assigned = false;
    revision known_at{};         ///< As of when `assigned` is known.
    revision token{};            ///< Zero: not held.
    bool claim_in_doubt = false; ///< Perhaps the store says that this process holds it.
    bool is_releasing = false;   ///< It is being given back, and perhaps others have it already.
    user_state user = user_state::idle;
    revision started_token{};               ///< The token that the user was given.
    std::uint64_t callback_deadline_ms = 0; ///< When the present callback has taken too long.
    bool callback_timed_out = false;        ///< It has: the shard is given back before it returns.
    bool in_cooldown = false;               ///< A callback has hung or failed: others may have it.

    /// Answers and watches overtake each other.
    void update_assignment(bool is_assigned, revision at) noexcept {
      if (at < known_at)
        return;
      assigned = is_assigned;
      known_at = at;
    }
  };

  enum class step { none, wait, join, drain, batch, leave, report, verify };
  using timers = std::set<std::pair<std::uint64_t, std::uint32_t>>;

  bool should_own(const shard& x) const;
  void reconcile(std::uint32_t number, shard& entry, std::uint64_t now_ms);
  void reconcile_all(std::uint64_t now_ms);
  void start_callback(std::uint32_t number, shard& entry, bool is_start, std::uint64_t now_ms);
  void process_timers(std::uint64_t now_ms);
  void on_failure(std::uint32_t number, shard& failed, std::uint64_t now_ms);
  void report_quota();
  bool has_no_shards() const;

  request start_request(step kind, kv::txn content);
  member_writes writes() const;
  kv::txn build_batch();

  void on_successor_published(const kv::change_result& done);
  void on_verified(const kv::change_result& done);
  void refuse_layout(std::string_view recorded);
  void on_joined(const kv::change_result& done);
  void on_batch_applied(const kv::change_result& done, std::uint64_t now_ms);
  void on_claimed(shard& entry, const kv::block_result& done, revision applied_at,
                  std::uint64_t now_ms);

  shard_options options_;
  shard_keys keys_;
  std::string process_;
  lease_id lease_{};
  name_state name_state_ = name_state::unknown;
  bool is_successor_ = false; ///< The others know that it waits for its name.
  revision joined_{};
  bool may_be_member_ = false; ///< It has asked to be one.
  error refusal_;
  bool is_draining_ = false;
  bool drain_published_ = false;          ///< That it drains.
  bool batch_publishes_drain_ = false;    ///< In the exchange that is under way.
  std::uint64_t publish_drain_at_ms_ = 0; ///< It says so then, if it has given back nothing before.
  bool delays_leave_ = false;
  bool has_failed_hand_off_ = false;
  bool needs_verification_ = false;
  bool has_diverged_ = false;
  bool last_report_failed_ = false; ///< Then claims and releases go first.
  start_breaker breaker_;
  member_reports reports_;
  revision last_release_revision_{};
  retry_backoff backoff_;
  step in_flight_ = step::none;
  lease_id request_lease_{};           ///< The lease under which the request was made.
  std::vector<std::uint32_t> claimed_; ///< The shards that it is about, in this order.
  std::vector<std::uint32_t> released_;
  std::map<std::uint32_t, shard> shards_; ///< All that were ever assigned to it.
  std::set<std::uint32_t> to_claim_;
  std::set<std::uint32_t> to_release_;
  timers callback_deadlines_; ///< Those under way.
  timers cooldowns_;          ///< When a shard is wanted again: all that have `shard::rests`.
  std::vector<shard_event> events_;
};

} // namespace quorate::sharding
