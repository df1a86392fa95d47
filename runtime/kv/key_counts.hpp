// Counts the keys of a large range without visiting them.
#pragma once

#include "messages/txn.hpp"
#include "runtime/base/work_budget.hpp"
#include "runtime/kv/history.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::kv {

/// Divides the key space into segments, and tracks the number of keys in each segment. A count adds
/// up the segments of a range, and visits keys only in the first and the last segment.
///
/// The index is a local cache. It starts with the first count, so a store whose clients never count
/// large ranges pays nothing. Counts split oversized segments on demand.
///
/// Thread safety: not thread-safe. Memory: one key per segment.
class key_counts {
public:
  /// Returns the target number of keys per segment, a small part of a step.
  static std::size_t segment_keys_for(const base::work_budget& budget) noexcept;

  bool is_active() const noexcept {
    return !segments_.empty();
  }

  /// The owner of the map must report each insertion and removal. O(log segments).
  void on_inserted(std::string_view key) {
    if (is_active())
      ++segment_of(key)->second;
  }
  void on_erased(std::string_view key) {
    if (is_active())
      decrement(segment_of(key));
  }

  /// Returns the number of `keys` in `range`, or nullopt if splitting segments has spent the
  /// budget. The next call continues the splitting. O(segments + keys per segment), amortized.
  std::optional<std::uint64_t> count(const key_map& keys, const key_range& range,
                                     base::work_budget& budget);

private:
  /// Maps the lower bound of each segment to its number of keys. The first bound is empty.
  using segment_map = std::map<std::string, std::uint64_t, std::less<>>;

  segment_map::iterator segment_of(std::string_view key);
  void decrement(segment_map::iterator segment);
  bool split_segment_of(const std::string& bound, const key_map& keys, base::work_budget& budget);

  segment_map segments_;
  std::size_t segment_keys_ = 0;
};

} // namespace quorate::kv
