// The keys that something reads, or may write, and a set of those that are marked with an entry of
// the log.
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
  std::vector<lease_id> leases; ///< Of a write: those that begin or end by it.

  void add(const kv::key_range& more);
  /// What it takes in memory, about.
  std::size_t bytes() const noexcept;
};

/// All that it may write, in whichever branch. O(size).
key_set writes_of(const kv::txn& transaction);
/// Likewise, of the payload of an entry.
key_set writes_of(const shared_bytes& command);

/// Footprints, each until an entry is applied. What is asked for gets the latest of those entries
/// that touch it; 0: none does.
///
/// Complexity: O(log keys + ranges), and for a range the keys in it. Few writes are of ranges.
class marked_keys {
public:
  void mark(const key_set& accessed, log_index until);
  /// Forgets the marks up to there, if they were made in ascending order.
  void remove_up_to(log_index applied);

  log_index marked_until(std::string_view key) const;
  log_index marked_until(const kv::key_range& keys) const;
  log_index marked_until(lease_id lease) const;
  log_index marked_until(const key_set& accessed) const;

private:
  using key_map = std::map<std::string, log_index, std::less<>>;

  key_map keys_;
  std::deque<std::pair<log_index, std::string>> keys_by_index_;
  std::deque<std::pair<log_index, kv::key_range>> ranges_;
  std::map<lease_id, log_index> leases_;
};

} // namespace quorate::procedures
