// A range read that can be spread over several driver steps.
#pragma once

#include "quorate/result.hpp"
#include "messages/txn.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/work_budget.hpp"
#include "runtime/kv/read_view.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace quorate::kv {

class store;

struct scan_options {
  /// No record is added once the records have this size. A sorted range isn't paginated, and may
  /// have `limits::txn_reply_bytes_max`.
  std::size_t page_bytes = limits::range_page_bytes;
  /// If false, the result has its count and `has_more`, and the records are only measured.
  bool keeps_records = true;
  bool always_counts = false; ///< Counts as if the query had `with_count`.
  /// Truncates a sorted range that exceeds its limits, instead of refusing it.
  bool truncates_sorted_range = false;
};

/// Reads a range as of a view, while the store may change between the calls of `run`.
///
/// Thread safety: not thread-safe. Complexity: O(log n + keys visited + their later events). A
/// count costs O(segments + events since the revision), or a visit of each key if that is cheaper.
class range_scan {
public:
  range_scan(const store& source, const range_query& query, const read_view& view,
             const scan_options& options = {});

  /// Continues the scan, and returns true once it is complete. Pass the same query each time.
  bool run(const store& source, const range_query& query, base::work_budget& budget);

  /// Errors: `compacted` and `future_revision`, with the nearest readable revision in `error::at`;
  /// `too_many_keys` and `response_too_large` for a sorted range.
  result<range_result> take_result();

  /// This event and all later events must stay in memory until the scan is complete.
  event_number first_needed_event() const noexcept {
    return position_.first_undone_event;
  }
  /// Returns the size of the records found so far, whether or not they are kept.
  std::size_t reply_bytes() const noexcept {
    return reply_bytes_;
  }
  /// Estimates the memory that the scan holds.
  std::size_t memory_bytes() const noexcept {
    return reply_bytes_ + sort_heap_.capacity() * sizeof(sort_candidate);
  }

private:
  enum class phase : std::uint8_t {
    scanning,
    counting_live_keys,
    undoing_counted_events,
    collecting_candidates,
    emitting_sorted,
    done,
  };

  struct sort_candidate {
    const key_entry* key = nullptr;
    /// Becomes stale if it points to the key's current content, and the key changes.
    mutable const key_version* content = nullptr;
    std::uint64_t sort_number = 0; ///< The version or revision to sort by.
    std::uint64_t key_rank = 0;    ///< Keeps ties in key order.
  };
  class sort_order;

  void scan(const store& source, const range_query& query, base::work_budget& budget);
  void count_live_keys(const store& source, const range_query& query, base::work_budget& budget);
  void undo_counted_events(const store& source, const range_query& query,
                           base::work_budget& budget);
  void collect_candidates(const store& source, const range_query& query, base::work_budget& budget);
  void emit_sorted(const store& source, const range_query& query, base::work_budget& budget);
  void fail(error reason);

  scan_options options_;
  phase phase_ = phase::scanning;
  walk_position position_;
  range_result result_;
  error failure_;
  std::size_t reply_bytes_ = 0;
  std::uint64_t record_count_ = 0;
  bool may_count_by_index_ = true;
  event_number counted_events_end_ = 0; ///< The count still includes the events before this one.
  std::vector<sort_candidate> sort_heap_;
};

} // namespace quorate::kv
