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
  std::uint64_t patience_ms = 30'000;
  shard_hash hash = shard_hash::fnv1a;

  shard_layout layout() const noexcept {
    return {count, hash};
  }
};

/// Begins or ends a shard at its user.
struct shard_call {
  std::uint32_t number = 0;
  revision token{}; ///< Since when this process holds it.
  bool begins = false;
  stop_reason reason = stop_reason::none; ///< Why the shard is released.

  /// Whether another process may own the shard already.
  bool is_lost() const noexcept {
    return reason == stop_reason::shard_lost;
  }
};

class shard_holder {
public:
  shard_holder(shard_options how, std::string process);

  // -- what it knows of its process ---------------------------------------------------------------

  /// `lease` none: the process has none, so nothing is held any more.
  void on_lease(lease_id lease, name_state name, std::uint64_t now_ms);
  void on_assigned(const std::vector<client_side::range_copy::change>& news, revision at,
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
  void answered(answer what, std::uint64_t now_ms);
  std::uint64_t due_ms() const;

  // -- its user -----------------------------------------------------------------------------------

  std::vector<shard_call> take_calls();
  /// `failed`: the callback has thrown, so the shard is given back.
  void returned(std::uint32_t number, bool failed, std::uint64_t now_ms);

  /// Gives all back, and takes nothing any more.
  void drain(std::uint64_t now_ms);
  /// Whoever plans gives away what it had before it takes its leave: the next one would have to
  /// read the whole plan first.
  void stay_until_planned(bool stays) noexcept {
    stays_ = stays;
  }
  /// As of when all is given back.
  revision free_since() const noexcept {
    return free_since_;
  }
  /// It has given all back and taken its leave, or lost everything.
  bool is_drained() const;
  bool is_draining() const noexcept {
    return drains_;
  }
  /// Whether a callback is running, and hasn't timed out.
  bool awaits_callbacks() const noexcept {
    return !callbacks_.empty();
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
    return is_heir_;
  }
  /// It can't take part: others have joined with another count.
  const error& refusal() const noexcept {
    return refusal_;
  }
  /// Why the cluster has refused its last request, unless it was answered.
  const error& failure() const noexcept {
    return pace_.failure();
  }
  /// Shards whose callback takes longer than allowed, or has failed lately.
  std::vector<std::uint32_t> hanging() const;

private:
  enum class user_state { idle, begins, has, ends };

  struct shard {
    bool assigned = false;
    revision known_at{};     ///< As of when `assigned` is known.
    revision token{};        ///< Zero: not held.
    bool is_unclear = false; ///< Perhaps the store says that this process holds it.
    bool returns = false;    ///< It is being given back, and perhaps others have it already.
    user_state user = user_state::idle;
    revision begun{};           ///< The token that the user was given.
    std::uint64_t hangs_ms = 0; ///< When the present callback has taken too long.
    bool hangs = false;         ///< It has: the shard is given back before it returns.
    bool rests = false;         ///< A callback has hung or failed: others may have it.

    /// Answers and watches overtake each other.
    void learn(bool is_assigned, revision at) noexcept {
      if (at < known_at)
        return;
      assigned = is_assigned;
      known_at = at;
    }
  };

  enum class step { none, wait, join, drain, exchange, leave, report, verify };
  using timers = std::set<std::pair<std::uint64_t, std::uint32_t>>;

  bool wants(const shard& x) const;
  void review(std::uint32_t number, shard& x, std::uint64_t now_ms);
  void review_all(std::uint64_t now_ms);
  void call(std::uint32_t number, shard& x, bool begins, std::uint64_t now_ms);
  void look_at_clock(std::uint64_t now_ms);
  void on_failure(std::uint32_t number, shard& failed, std::uint64_t now_ms);
  void report_quota();
  bool has_nothing() const;

  request ask(step what, kv::txn content);
  member_writes writes() const;
  kv::txn exchange();

  void on_waiting(const kv::change_result& done);
  void on_verified(const kv::change_result& done);
  void refuse_layout(std::string_view recorded);
  void on_joined(const kv::change_result& done);
  void on_exchanged(const kv::change_result& done, std::uint64_t now_ms);
  void on_claimed(shard& x, const kv::block_done& done, revision at, std::uint64_t now_ms);

  shard_options how_;
  shard_keys keys_;
  std::string process_;
  lease_id lease_{};
  name_state name_ = name_state::unknown;
  bool is_heir_ = false; ///< The others know that it waits for its name.
  revision joined_{};
  bool may_be_member_ = false; ///< It has asked to be one.
  error refusal_;
  bool drains_ = false;
  bool others_know_ = false;  ///< That it drains.
  bool says_so_ = false;      ///< In the exchange that is under way.
  std::uint64_t says_ms_ = 0; ///< It says so then, if it has given back nothing before.
  bool stays_ = false;
  bool has_failed_hand_off_ = false;
  bool needs_verification_ = false;
  bool has_diverged_ = false;
  bool last_report_failed_ = false; ///< Then claims and releases go first.
  start_breaker breaker_;
  member_reports reports_;
  revision free_since_{};
  request_pace pace_;
  step under_way_ = step::none;
  lease_id asked_by_{};                ///< The lease under which the request was made.
  std::vector<std::uint32_t> claimed_; ///< The shards that it is about, in this order.
  std::vector<std::uint32_t> released_;
  std::map<std::uint32_t, shard> shards_; ///< All that were ever assigned to it.
  std::set<std::uint32_t> to_claim_;
  std::set<std::uint32_t> to_release_;
  timers callbacks_; ///< Those under way.
  timers rests_;     ///< When a shard is wanted again: all that have `shard::rests`.
  std::vector<shard_call> calls_;
};

} // namespace quorate::sharding
