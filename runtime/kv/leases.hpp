// Tracks leases and the keys attached to them.
#pragma once

#include "quorate/types.hpp"
#include "runtime/base/work_budget.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace quorate::kv {

/// Orders string pointers by the strings' contents.
struct string_pointer_less {
  bool operator()(const std::string* a, const std::string* b) const {
    return *a < *b;
  }
};

/// The leases of a store. Only the leader tracks their remaining time
/// (runtime/driver/store/lease_clock.hpp).
///
/// Thread safety: not thread-safe. Complexity: O(log leases), and O(log keys) to attach.
class leases {
public:
  struct lease {
    std::uint64_t ttl_ms = 0;
    /// The attached keys. The pointers refer to the strings in the store's maps, whose addresses
    /// are stable.
    std::set<const std::string*, string_pointer_less> keys;
  };
  using map = std::map<lease_id, lease>;

  /// Returns false if the id is in use.
  bool add(lease_id id, std::uint64_t ttl_ms);
  /// Removes a lease, which must exist and have no attached keys.
  void remove(lease_id id);
  /// Lowers a TTL, but not to zero, which means an unknown lease. Ignores a missing lease.
  void shorten(lease_id id, std::uint64_t ttl_ms);

  /// Returns null if the lease doesn't exist.
  const lease* find(lease_id id) const;

  void attach(lease_id id, const std::string& key);
  void detach(lease_id id, const std::string& key);

  /// Frees leases until the budget is spent; see `store::free_some`.
  void free_some(base::work_budget& budget);

  const map& by_id() const noexcept {
    return by_id_;
  }
  std::size_t size() const noexcept {
    return by_id_.size();
  }
  /// Returns the hash of all lease ids and TTLs. Attached keys are omitted, because each key's hash
  /// already includes its lease. O(1).
  std::uint64_t hash() const noexcept {
    return hash_sum_;
  }

private:
  map by_id_;
  std::uint64_t hash_sum_ = 0;
};

/// Returns whether the lease measures the retention of job results or of idempotency keys. No
/// release renews such a lease, or attaches other keys to it. O(key length).
bool is_retention_lease(const leases::lease& lease);

} // namespace quorate::kv
