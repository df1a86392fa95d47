// Checks the invariants of sharding against the log's owners and assignments, and against the user
// callbacks.
//
// Thread safety: not thread-safe. Errors: a failed check throws `violation`.
#pragma once

#include "runtime/sharding/keys.hpp"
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
  struct shard_set_config {
    std::string name; ///< The shard set's name.
    std::uint32_t shard_count = 0;
    /// If a user callback takes longer than this, its process may lose the shard.
    micros callback_timeout = 0;
    micros lease_ttl = 0; ///< The TTL of process leases.
  };

  shard_checks(const ledger& log, coverage& situations, shard_set_config config);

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
  std::uint64_t acquisition_count() const noexcept {
    return acquisition_count_;
  }
  /// Returns the number of assignments added or removed so far.
  std::uint64_t assignment_change_count() const noexcept {
    return assignment_change_count_;
  }
  /// Includes the dead processes whose leases haven't expired yet.
  std::size_t member_count() const noexcept {
    return members_.size();
  }
  std::size_t owned_shard_count() const noexcept {
    return owner_token_by_shard_.size();
  }
  /// Returns whether a process may still believe that it owns the shard under `token`. A release is
  /// known immediately; a lease expiry may be noticed slightly late.
  bool may_still_assume_ownership(std::uint32_t shard, revision token, micros now);
  /// Whether a write under this fencing token would succeed.
  bool is_token_current(std::uint32_t shard, revision token, micros now);
  /// Counts the process's active shards whose token matches the log.
  std::size_t active_shard_count_of(worker_number owner) const;

private:
  enum class ownership_phase { acquiring, active, releasing };
  struct ownership {
    revision fencing_token{};
    lease_id lease{}; ///< The lease that ownership is attached to.
    ownership_phase stage = ownership_phase::acquiring;
    micros callback_started_at = 0;  ///< When the latest callback started.
    bool callback_timed_out = false; ///< A callback timed out, so the shard may have moved.
  };

  /// Returns whether the lease expired so long ago that even a process with a slow clock must have
  /// noticed.
  bool must_have_noticed_expiry(lease_id lease, micros now) const;
  void apply_event(const sharding::shard_key& key, const store_model::event& event);
  bool has_callback_timed_out(const ownership& x, micros now) const;

  const ledger& log_;
  coverage& coverage_;
  shard_set_config config_;
  sharding::shard_keys keys_;
  std::map<std::pair<worker_number, std::uint32_t>, ownership> ownerships_;
  std::map<std::uint32_t, revision> newest_token_by_shard_;
  /// Maps each shard and fencing token to the lease under which the shard was acquired.
  std::map<std::pair<std::uint32_t, revision>, lease_id> acquisition_leases_;
  std::size_t checked_event_count_ = 0;                    ///< Store events checked so far.
  std::map<std::uint32_t, revision> owner_token_by_shard_; ///< Each owned shard's token.
  std::vector<std::set<std::string>> assignees_by_shard_; ///< The processes assigned to each shard.
  std::map<lease_id, micros> lease_expired_at_;           ///< When each process lease expired.
  std::set<lease_id> host_leases_; ///< The leases that peers may revoke at any time.
  std::set<std::string> members_;
  std::uint64_t acquisition_count_ = 0;
  std::uint64_t assignment_change_count_ = 0;
};

} // namespace quorate::sim
