// Schedules the keep-alives of a process's leases, and detects their expiry. Has no I/O.
//
// A TTL counts from when the last acknowledged request was sent, so a lease expires here before it
// expires in the cluster.
//
// Thread safety: not thread-safe. Complexity: O(log leases) for each lease.
#pragma once

#include "quorate/types.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace quorate::client_side {

/// Keep-alives are sent several times per TTL, so that a failed one doesn't lose the lease.
inline constexpr std::uint64_t renewals_per_ttl = 3;

class keep_alive_scheduler {
public:
  /// Records a successful grant or keep-alive whose request was sent at `sent_ms`.
  void on_renewed(lease_id id, std::uint64_t ttl_ms, std::uint64_t sent_ms);
  void remove(lease_id id);

  /// Removes and returns the expired leases.
  std::vector<lease_id> take_expired_leases(std::uint64_t now_ms);
  /// Returns the leases to renew in one request now, including those that are due soon.
  std::vector<lease_id> take_leases_to_renew(std::uint64_t now_ms);
  /// Schedules a retry after a failed keep-alive.
  void on_renewal_failed(const std::vector<lease_id>& ids, std::uint64_t now_ms);

  std::optional<std::uint64_t> next_due_ms() const;

private:
  struct lease {
    std::uint64_t expires_ms = 0;
    std::uint64_t due_ms = 0; ///< This lease's key in `timers_`.
    bool is_renewing = false; ///< A keep-alive is in flight.
  };

  void set_timer(lease_id id, lease& x, std::uint64_t due_ms);

  std::map<lease_id, lease> leases_;
  std::set<std::pair<std::uint64_t, lease_id>> timers_;
};

} // namespace quorate::client_side
