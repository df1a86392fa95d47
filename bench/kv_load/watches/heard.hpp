// Whether watches heard all that was written, and how long it took. Pure.
#pragma once

#include "bench/kv_load/histogram.hpp"

#include <cstdint>
#include <vector>

namespace quorate::bench {

/// A key as it changed at a revision: when the write was sent, or when a watch heard of it.
struct change {
  std::uint64_t revision = 0;
  std::int64_t at_ns = 0;
  std::uint32_t key = 0;
};

/// What one watch heard, in that order.
struct watch_log {
  std::uint32_t from = 0; ///< Its keys: this one, and those below `to`.
  std::uint32_t to = 0;
  std::uint64_t first = 0; ///< The first revision that it looked at.
  std::uint64_t until = 0; ///< It had to come as far as this one.
  std::vector<change> events;
  /// Up to the second revision, everything from the first one on was compacted.
  struct gap {
    std::uint64_t from = 0;
    std::uint64_t to = 0;
  };
  std::vector<gap> compacted;
};

struct watch_counts {
  std::uint64_t watches = 0;
  std::uint64_t events = 0;
  std::uint64_t events_in_window = 0; ///< Within the measured time.
  std::uint64_t missed = 0;           ///< Acknowledged changes that a watch didn't hear of.
  std::uint64_t repeated = 0;         ///< Events that came again, or after later ones.
  std::uint64_t compacted = 0;        ///< How often a watch came too late.
  histogram latencies;                ///< From the call of the write to the event, of the same.

  bool good() const noexcept {
    return missed == 0 && repeated == 0;
  }
};

/// Changes that are known for certain, in the order of their revisions. A watch may hear of others,
/// whose writers don't know what became of them. O(changes + events) for each watch.
void check_watch(watch_counts& into, const watch_log& log, const std::vector<change>& acknowledged,
                 std::int64_t from_ns, std::int64_t until_ns);

/// Brings them into that order.
void sort_by_revision(std::vector<change>& all);

} // namespace quorate::bench
