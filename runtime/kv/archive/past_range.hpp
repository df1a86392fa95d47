// Reads a range at a revision that is no longer in memory.
//
// A key that existed at that revision is either unchanged at the oldest in-memory revision, or was
// replaced by an archived event. The result merges the unchanged keys from the store with the
// replaced contents from the chunks.
#pragma once

#include "quorate/result.hpp"
#include "messages/txn.hpp"
#include "runtime/kv/archive/chunk.hpp"
#include "runtime/kv/store.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace quorate::kv {

/// Thread safety: not thread-safe. Memory: one reply and one chunk. Complexity: O(events since the
/// queried revision).
class past_range {
public:
  /// Returns true if the queried revision is in the archive but no longer in memory.
  static bool needs_archive(const range_query& spec, const store& source) noexcept {
    return spec.at_revision && spec.at_revision < source.oldest_revision_in_memory()
           && spec.at_revision >= source.oldest_retained_revision();
  }

  explicit past_range(range_query spec, std::size_t bytes_max = limits::range_page_bytes);

  const range_query& query() const noexcept {
    return query_;
  }
  /// Returns the position of the next event needed.
  const history_position& next_event_position() const noexcept {
    return next_event_position_;
  }
  /// Processes a chunk, which must contain `next_event_position()`.
  void add_chunk(const chunk& from, const store& source);
  /// Returns true once the scan has reached the in-memory history.
  bool is_complete(const store& source) const noexcept {
    return next_event_position_.at_revision > source.oldest_revision_in_memory();
  }
  /// After `is_complete`, returns the query that finds the keys that haven't changed since the
  /// queried revision. Run it with `page_bytes()`.
  range_query query_for_unchanged_keys(const store& source) const;
  std::size_t page_bytes() const noexcept {
    return bytes_max_;
  }
  /// Returns the result that `store::range` would have returned. Call it once.
  result<range_result> merge(range_result unchanged);

private:
  bool truncate_to_page();

  range_query query_;
  std::size_t bytes_max_;
  history_position next_event_position_;
  std::vector<record> records_;
  bool has_more_ = false; ///< True if `records_` was truncated to one page.
  /// The range's key count at the queried revision minus its key count at `next_event_position_`.
  std::int64_t key_count_delta_ = 0;
};

} // namespace quorate::kv
