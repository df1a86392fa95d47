// Checks that watches received every write, and measures their latency. No I/O.
#pragma once

#include "bench/kv_load/histogram.hpp"

#include <cstdint>
#include <vector>

namespace quorate::bench {

/// A change of a key. `at_ns` is the time when the write was sent or the event was received.
struct key_change {
  std::uint64_t revision = 0;
  std::int64_t at_ns = 0;
  std::uint32_t key = 0;
};

/// The events that one watch received, in arrival order.
struct watch_log {
  std::uint32_t first_key = 0; ///< The watched keys are [first_key, end_key).
  std::uint32_t end_key = 0;
  std::uint64_t start_revision = 0;  ///< The watch's start revision.
  std::uint64_t target_revision = 0; ///< The revision that the watch must reach.
  std::vector<key_change> events;
  /// An inclusive range of revisions that the watch lost to compaction.
  struct revision_gap {
    std::uint64_t first_revision = 0;
    std::uint64_t last_revision = 0;
  };
  std::vector<revision_gap> compaction_gaps;
};

struct watch_counts {
  std::uint64_t watches = 0;
  std::uint64_t events = 0;
  std::uint64_t events_in_window = 0;     ///< Events received within the measurement window.
  std::uint64_t missed_events = 0;        ///< Acknowledged changes that a watch did not receive.
  std::uint64_t repeated_events = 0;      ///< Duplicate or out-of-order events.
  std::uint64_t compaction_gap_count = 0; ///< Number of times a watch fell behind compaction.
  histogram latencies;                    ///< From write to event, within the measurement window.

  bool has_no_violations() const noexcept {
    return missed_events == 0 && repeated_events == 0;
  }
};

/// Checks a watch's events against `acknowledged`, which must be sorted by revision. Extra events
/// are allowed, because some writes have an unknown outcome. O(changes + events) per watch.
void check_watch(watch_counts& into, const watch_log& log,
                 const std::vector<key_change>& acknowledged, std::int64_t from_ns,
                 std::int64_t until_ns);

/// Sorts by revision, then by key.
void sort_by_revision(std::vector<key_change>& all);

} // namespace quorate::bench
