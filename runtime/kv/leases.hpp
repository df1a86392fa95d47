// Which keys go when a lease ends.
#pragma once

#include "quorate/types.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace quorate::kv {

/// Compares what pointers point at.
struct string_pointer_less {
  bool operator()(const std::string* a, const std::string* b) const {
    return *a < *b;
  }
};

/// The leases of a store. How long one has still to live isn't here: that is only known to whoever
/// leads (runtime/driver/lease_clock.hpp).
///
/// Thread safety: none. Complexity: O(log leases), and O(log keys) to attach.
class leases {
public:
  struct lease {
    std::uint64_t ttl_ms = 0;
    std::set<const std::string*, string_pointer_less> keys; ///< In the store's maps, where they
                                                            ///< stay.
  };
  using map = std::map<lease_id, lease>;

  /// False: there is one of that id.
  bool add(lease_id id, std::uint64_t ttl_ms);
  /// It has to be there, and have no keys any more.
  void remove(lease_id id);

  /// Null: there is none.
  const lease* find(lease_id id) const;

  void attach(lease_id id, const std::string& key);
  void detach(lease_id id, const std::string& key);

  const map& by_id() const noexcept {
    return by_id_;
  }
  std::size_t size() const noexcept {
    return by_id_.size();
  }
  /// Of ids and times: what hangs on them is in the hashes of the keys. O(1).
  std::uint64_t hash() const noexcept {
    return hash_sum_;
  }

private:
  map by_id_;
  std::uint64_t hash_sum_ = 0;
};

} // namespace quorate::kv
