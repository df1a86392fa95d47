// Read sets and write sets, and a map from keys to the log index until which they are in use.
//
// Thread safety: none; values.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/types.hpp"
#include "messages/txn.hpp"

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::procedures {

struct key_set {
  std::vector<std::string> keys;
  std::vector<kv::key_range> ranges;
  std::vector<lease_id> leases; ///< In a write set: the leases that are granted or removed.

  void add(const kv::key_range& more);
  /// Returns the approximate memory use.
  std::size_t bytes() const noexcept;
};

/// Returns all keys that the transaction may write in any branch. O(size).
key_set write_set_of(const kv::txn& transaction);
/// Returns all keys and leases that the command of a log entry may write.
key_set write_set_of(const shared_bytes& command);

/// Records until which log index each key, range and lease is in use. A lookup returns the highest
/// index among the overlapping records, or 0 if there is none.
///
/// Complexity: O(log keys + ranges), plus the keys within a queried range. Range writes are rare.
class keys_in_use {
public:
  void mark_in_use(const key_set& accessed, log_index until);
  /// Removes the in-use records with an index up to `applied`. Requires that `mark_in_use` was
  /// called in ascending index order.
  void remove_up_to(log_index applied);

  log_index in_use_until_index(std::string_view key) const;
  log_index in_use_until_index(const kv::key_range& keys) const;
  log_index in_use_until_index(lease_id lease) const;
  log_index in_use_until_index(const key_set& accessed) const;

private:
  using key_map = std::map<std::string, log_index, std::less<>>;

  key_map keys_;
  std::deque<std::pair<log_index, std::string>> keys_by_index_;
  std::deque<std::pair<log_index, kv::key_range>> ranges_;
  std::map<lease_id, log_index> leases_;
};

} // namespace quorate::procedures
