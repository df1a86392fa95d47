// What processes may do with the shards that they share: by the log, which says who holds and who
// is to have each shard, and by what their users are told.
//
// Thread safety: none. Errors: a broken promise is a `violation`.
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

/// One life of a process: one that is started again gets another number.
using worker_number = std::uint64_t;

class shard_checks {
public:
  struct limits {
    std::string name; ///< Of the shards.
    std::uint32_t count = 0;
    micros callback_timeout = 0; ///< A callback that takes longer may lose its shard.
    micros ttl = 0;              ///< Of the processes' leases.
  };

  shard_checks(const ledger& log, coverage& situations, limits config);

  // -- what users are told ------------------------------------------------------------------------------------------

  void on_acquire(worker_number owner, std::uint32_t shard, revision token, micros now);
  void on_release(worker_number owner, std::uint32_t shard, micros now);
  /// A callback has returned. `failed`: what it should begin hasn't begun.
  void on_callback_returned(worker_number owner, std::uint32_t shard, bool failed, micros now);
  void on_process_exit(worker_number owner);
  /// A process that doesn't stand still knows when its lease is over.
  void require_released_after_expiry(worker_number owner, micros now);

  // -- the log ------------------------------------------------------------------------------------------------------

  /// All that is committed by now.
  void check_new_events(micros now);
  /// How often a process has taken a shard.
  std::uint64_t claims() const noexcept {
    return claims_;
  }
  /// How often the plan has given a shard to a process, or taken one from it.
  std::uint64_t assignment_changes() const noexcept {
    return assignment_changes_;
  }
  std::size_t held() const noexcept {
    return held_.size();
  }
  /// Whether a process may think that it holds a shard since then. One that gives it back knows
  /// that; one whose lease is over may notice a little later, by its own clock.
  bool may_be_held(std::uint32_t shard, revision token, micros now);
  /// Whether a write under this fencing token would succeed.
  bool is_held(std::uint32_t shard, revision token, micros now);
  /// The shards whose user works on them, under the token that the log knows.
  std::size_t active_shards_of(worker_number owner) const;

private:
  enum class phase { acquiring, active, releasing };
  struct ownership {
    revision token{};
    lease_id lease{}; ///< On which the shard hangs.
    phase stage = phase::acquiring;
    micros callback_started_at = 0; ///< When its last callback was called.
    bool was_too_slow = false;      ///< Others may have had it since.
  };

  /// By the clock of a process, which may be slower than that of the leader.
  bool expired_long_ago(lease_id lease, micros now) const;
  void apply_event(const sharding::shard_key& key, const store_model::event& event);
  bool is_too_slow(const ownership& x, micros now) const;

  const ledger& log_;
  coverage& situations_;
  limits config_;
  sharding::shard_keys keys_;
  std::map<std::pair<worker_number, std::uint32_t>, ownership> ownerships_;
  std::map<std::uint32_t, revision> newest_tokens_;
  std::map<std::pair<std::uint32_t, revision>, lease_id> acquisition_leases_; ///< All that have
                                                                              ///< begun.
  std::size_t seen_ = 0;                         ///< Events of the log.
  std::map<std::uint32_t, revision> held_;       ///< Since when.
  std::vector<std::set<std::string>> assignees_; ///< To whom the plan gives each shard.
  std::map<lease_id, micros> lease_expired_at_;  ///< Of processes, since when.
  std::uint64_t claims_ = 0;
  std::uint64_t assignment_changes_ = 0;
};

} // namespace quorate::sim
