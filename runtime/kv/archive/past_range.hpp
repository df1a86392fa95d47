// A range at a revision that has left the memory.
//
// A key that was there then either has the same content still at the first revision in memory, or
// one event in between has replaced it. So the answer is the store's for the first kind, merged
// with what the chunks have of the second.
#pragma once

#include "quorate/result.hpp"
#include "messages/txn.hpp"
#include "runtime/kv/archive/chunk.hpp"
#include "runtime/kv/store.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace quorate::kv {

/// Thread safety: none. Memory: one answer and one chunk. Complexity: O(events since its revision).
class past_range {
public:
  /// Whether the store's own `range` lacks what this takes, and the archive hasn't lost it.
  static bool is_needed(const range_query& spec, const store& source) noexcept {
    return spec.at_revision && spec.at_revision < source.readable_from()
           && spec.at_revision >= source.retained_from();
  }

  explicit past_range(range_query spec, std::size_t bytes_max = limits::range_page_bytes);

  const range_query& query() const noexcept {
    return query_;
  }
  /// The event that it needs next.
  const history_position& next_position() const noexcept {
    return next_;
  }
  /// `from` has that event.
  void add_chunk(const chunk& from, const store& source);
  /// Whether it has come to what the store has now.
  bool is_complete(const store& source) const noexcept {
    return next_.at_revision > source.readable_from();
  }
  /// As `store::range` would have answered. The last call, when it is complete.
  result<range_result> finish(const store& source);

private:
  bool truncate_to_page();

  range_query query_;
  std::size_t bytes_max_;
  history_position next_;
  std::vector<record> found_;
  bool has_more_ = false;            ///< Than is in `found_`.
  std::int64_t key_count_delta_ = 0; ///< How many more the range had than it has at `next_`.
};

} // namespace quorate::kv
