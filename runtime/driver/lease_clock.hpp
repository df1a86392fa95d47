// How long the leases of the store have still to live, as their leader counts.
#pragma once

#include "quorate/types.hpp"
#include "runtime/kv/leases.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace quorate::driver {

/// Made anew with each leadership, which gives every lease its full time again: only the leader
/// that answered a keep-alive knows of it. Times are those in which the node was awake, so a lease
/// doesn't end because the process stood still.
///
/// Thread safety: none. Complexity: O(log leases) for each lease.
class lease_clock {
public:
  /// The leadership is established: leases that were there before count from `now_ms`.
  void begin(std::uint64_t now_ms) noexcept {
    started_ms_ = now_ms;
  }

  /// Adds some of the leases that were there before. Even 250,000 are added before the first one
  /// can end.
  void schedule_existing(const kv::leases& leases);

  /// It lives for that long from now on, if that is longer than it had.
  void extend(lease_id id, std::uint64_t ttl_ms, std::uint64_t now_ms);
  /// No lease ends before: a keep-alive may be on its way.
  void pause_until(std::uint64_t ms) noexcept {
    pause_until_ms_ = ms;
  }

  /// Leases whose time is over, up to `keys_max` keys on them, but for the first. They are to be
  /// ended by the entry that is proposed next.
  std::vector<lease_id> take_expired(const kv::leases& leases, std::size_t keys_max,
                                     std::uint64_t now_ms);
  /// That entry stands at `at`; none: it was refused, and they are due again.
  void on_expiry_proposed(std::vector<lease_id> expired, log_index index, std::uint64_t now_ms);
  /// The log has been applied up to there. Whether that ended some.
  bool on_applied(log_index up_to);
  /// Whether an entry that ends it is under way.
  bool is_expiring(lease_id id) const {
    return expiring_.count(id) != 0;
  }

  std::uint64_t remaining_ms(lease_id id, std::uint64_t ttl_ms, std::uint64_t now_ms) const;

private:
  struct proposed_expiry {
    log_index index{};
    std::vector<lease_id> leases;
  };

  void schedule(lease_id id, std::uint64_t due_ms);

  std::uint64_t started_ms_ = 0;
  std::uint64_t pause_until_ms_ = 0;
  bool existing_scheduled_ = false;
  lease_id last_scheduled_{};
  std::map<lease_id, std::uint64_t> expiry_by_lease_;
  std::set<std::pair<std::uint64_t, lease_id>> expiry_queue_;
  std::deque<proposed_expiry> proposed_;
  std::set<lease_id> expiring_; ///< All of `proposed_`.
};

} // namespace quorate::driver
