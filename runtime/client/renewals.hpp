// When the leases of a process are to be kept alive, and which of them it has to count as lost.
// Pure.
//
// A lease's time counts from when the request left that was answered last, so it is over here
// before the cluster ends it.
//
// Thread safety: none; one owner. Complexity: O(log leases) for each lease.
#pragma once

#include "quorate/types.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace quorate::client_side {

/// Requests in the time of a lease: two of them may fail before it is lost.
inline constexpr std::uint64_t renewals_per_ttl = 3;

class renewals {
public:
  /// It was granted or kept alive by a request that left then.
  void renewed(lease_id id, std::uint64_t ttl_ms, std::uint64_t sent_ms);
  void remove(lease_id id);

  /// Those whose time is over: they are forgotten.
  std::vector<lease_id> take_expired(std::uint64_t now_ms);
  /// Those that are kept alive by one request, which leaves now. Beside what is due, it takes what
  /// would be soon.
  std::vector<lease_id> take_due(std::uint64_t now_ms);
  /// That request failed: it is repeated after a pause.
  void renewal_failed(const std::vector<lease_id>& ids, std::uint64_t now_ms);

  std::optional<std::uint64_t> next_due_ms() const;

private:
  struct lease {
    std::uint64_t expires_ms = 0;
    std::uint64_t due_ms = 0; ///< When something is to be done for it: as in `due_`.
    bool is_renewing = false; ///< A request for it is under way.
  };

  void schedule(lease_id id, lease& x, std::uint64_t due_ms);

  std::map<lease_id, lease> leases_;
  std::set<std::pair<std::uint64_t, lease_id>> due_;
};

} // namespace quorate::client_side
