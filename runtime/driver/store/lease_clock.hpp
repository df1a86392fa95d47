// The leader's expiry times for the store's leases.
#pragma once

#include "quorate/types.hpp"
#include "messages/store.hpp"
#include "runtime/kv/leases.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace quorate::driver {

/// Each new leader creates a new clock and gives every lease its full TTL, because keep-alives are
/// not replicated. Times exclude process pauses, so a paused leader expires no lease early.
///
/// Thread safety: not thread-safe. Complexity: O(log leases) for each lease.
class lease_clock {
public:
  /// Starts the TTL of all existing leases at `now_ms`. Called when leadership is established.
  void start_inherited_lease_ttls(std::uint64_t now_ms) noexcept {
    started_ms_ = now_ms;
  }

  /// Sets the expiry times of the next batch of leases inherited from earlier leaders. The batches
  /// are large enough to schedule 250,000 leases before any lease can expire.
  void schedule_inherited_leases(const kv::leases& leases);

  /// Moves the lease's expiry to `now_ms + ttl_ms`, unless it is already later.
  void extend(lease_id id, std::uint64_t ttl_ms, std::uint64_t now_ms);
  /// Keeps the lease for at least `hold_ms`. An inherited lease keeps its full `ttl_ms`, even if
  /// its expiry isn't scheduled yet.
  void hold(lease_id id, std::uint64_t ttl_ms, std::uint64_t hold_ms, std::uint64_t now_ms);
  /// Makes the next `take_expired` end the lease, although its TTL hasn't passed.
  void expire(lease_id id) {
    if (!is_expiring(id))
      schedule_expiry(id, 0);
  }
  /// Discards the expiry time of a revoked lease, whose id may be used again.
  void forget(lease_id id);
  /// During the next `grace_ms`, leases expire that much later, because keep-alives may still be
  /// queued. Further calls prolong this period, but delay no lease by more than `grace_ms`.
  void start_grace_period(std::uint64_t now_ms, std::uint64_t grace_ms) noexcept {
    grace_ends_ms_ = now_ms + grace_ms;
    grace_ms_ = grace_ms;
  }

  /// Removes and returns expired leases with at most `keys_max` attached keys in total; the first
  /// lease may exceed that. The caller must propose their expiry next.
  std::vector<lease_id> take_expired(const kv::leases& leases, std::size_t keys_max,
                                     std::uint64_t now_ms);
  /// Records the log index of the entry that expires these leases. Index 0 means that the proposal
  /// failed; the leases are then scheduled to expire again immediately.
  void on_expiry_proposed(std::vector<lease_id> expired, log_index index, std::uint64_t now_ms);
  /// Discards the expiry entries up to the applied index, and returns whether there were any.
  bool on_applied(log_index up_to);
  /// Returns whether the lease's expiry is proposed but not yet applied.
  bool is_expiring(lease_id id) const {
    return expiring_leases_.count(id) != 0;
  }

  std::uint64_t remaining_ms(lease_id id, std::uint64_t ttl_ms, std::uint64_t now_ms) const;

  /// Returns the remaining times of the next batch of retention leases, if a checkpoint is due.
  /// Checkpoints are frequent at first, so that even a short leadership records most of its time.
  kv::lease_checkpoint take_checkpoint(const kv::leases& leases, std::uint64_t now_ms);

private:
  struct proposed_expiry {
    log_index index{};
    std::vector<lease_id> leases;
  };

  void schedule_expiry(lease_id id, std::uint64_t due_ms);

  std::uint64_t started_ms_ = 0;
  std::uint64_t grace_ends_ms_ = 0;
  std::uint64_t grace_ms_ = 0;
  bool inherited_leases_scheduled_ = false;
  lease_id last_scheduled_lease_{};
  std::uint64_t next_checkpoint_ms_ = 0;
  lease_id checkpoint_cursor_{}; ///< The last lease that the current pass has visited.
  std::map<lease_id, std::uint64_t> expiry_by_lease_;
  std::set<std::pair<std::uint64_t, lease_id>> expiry_queue_;
  std::deque<proposed_expiry> proposed_expiries_;
  std::set<lease_id> expiring_leases_; ///< All leases in `proposed_expiries_`.
};

} // namespace quorate::driver
