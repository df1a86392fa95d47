// Checks the invariants of sharding against the log's owners and assignments, and against the user
// callbacks.
//
// Thread safety: not thread-safe. Errors: a failed check throws `violation`.
#pragma once

#include "runtime/client/sharding/keys.hpp"
#include "tests/sim/cluster/events.hpp"
#include "tests/sim/models/ledger.hpp"
#include "tests/sim/runner/coverage.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::sim {

/// Identifies a process incarnation; a restarted process gets a new number.
using worker_number = std::uint64_t;

class shard_checks {
public:
  struct limits {
    std::string name; ///< The shard set's name.
    std::uint32_t count = 0;
    micros callback_timeout = 0; ///< A callback that takes longer may lose its shard.
    micros ttl = 0;              ///< The TTL of process leases.
  };

  shard_checks(const ledger& log, coverage& situations, limits config);

  // -- user callbacks -----------------------------------------------------------------------------

  void on_acquire(worker_number owner, std::uint32_t shard, revision token, micros now);
  void on_release(worker_number owner, std::uint32_t shard, micros now);
  /// Records that a callback returned. If it `failed`, the shard does not become active.
  void on_callback_returned(worker_number owner, std::uint32_t shard, bool failed, micros now);
  void on_process_exit(worker_number owner);
  /// Checks that an unpaused process has released its shards after its lease expired.
  void require_released_after_expiry(worker_number owner, micros now);

  // -- the log ------------------------------------------------------------------------------------------------------

  /// Checks the newly committed events.
  void check_new_events(micros now);
  /// Returns the number of shard acquisitions so far.
  std::uint64_t claims() const noexcept {
    return claims_;
  }
  /// Returns the number of assignments added or removed so far.
  std::uint64_t assignment_changes() const noexcept {
    return assignment_changes_;
  }
  std::size_t held() const noexcept {
    return held_.size();
  }
  /// Returns whether a process may still believe that it owns the shard under `token`. A release is
  /// known immediately; a lease expiry may be noticed slightly late.
  bool may_be_held(std::uint32_t shard, revision token, micros now);
  /// Whether a write under this fencing token would succeed.
  bool is_held(std::uint32_t shard, revision token, micros now);
  /// Counts the process's active shards whose token matches the log.
  std::size_t active_shards_of(worker_number owner) const;

private:
  enum class phase { acquiring, active, releasing };
  struct ownership {
    revision token{};
    lease_id lease{}; ///< The lease that ownership is attached to.
    phase stage = phase::acquiring;
    micros callback_started_at = 0; ///< When the latest callback started.
    bool was_too_slow = false;      ///< A callback timed out, so the shard may have moved.
  };

  /// Returns whether the lease expired so long ago that even a process with a slow clock must have
  /// noticed.
  bool expired_long_ago(lease_id lease, micros now) const;
  void apply_event(const sharding::shard_key& key, const store_model::event& event);
  bool is_too_slow(const ownership& x, micros now) const;

  const ledger& log_;
  coverage& situations_;
  limits config_;
  sharding::shard_keys keys_;
  std::map<std::pair<worker_number, std::uint32_t>, ownership> ownerships_;
  std::map<std::uint32_t, revision> newest_tokens_;
  /// The lease of each acquisition.
  std::map<std::pair<std::uint32_t, revision>, lease_id> acquisition_leases_;
  std::size_t seen_ = 0;                         ///< Store events checked so far.
  std::map<std::uint32_t, revision> held_;       ///< Each owned shard's token.
  std::vector<std::set<std::string>> assignees_; ///< The processes assigned to each shard.
  std::map<lease_id, micros> lease_expired_at_;  ///< When each process lease expired.
  std::uint64_t claims_ = 0;
  std::uint64_t assignment_changes_ = 0;
};

} // namespace quorate::sim
