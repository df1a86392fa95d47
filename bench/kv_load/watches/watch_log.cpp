#include "bench/kv_load/watches/watch_log.hpp"

#include <algorithm>
#include <cstddef>
#include <tuple>

namespace quorate::bench {

namespace {

auto sort_key(const key_change& x) {
  return std::tuple{x.revision, x.key};
}

bool is_before(const key_change& a, const key_change& b) {
  return sort_key(a) < sort_key(b);
}

bool is_expected_by_watch(const watch_log& log, const key_change& x) {
  return x.key >= log.first_key && x.key < log.end_key && x.revision >= log.start_revision
         && x.revision <= log.target_revision
         && std::none_of(log.compaction_gaps.begin(), log.compaction_gaps.end(),
                         [&](const watch_log::revision_gap& gap) {
                           return x.revision >= gap.first_revision
                                  && x.revision <= gap.last_revision;
                         });
}

} // namespace

void sort_by_revision(std::vector<key_change>& all) {
  std::sort(all.begin(), all.end(), is_before);
}

void check_watch(watch_counts& into, const watch_log& log,
                 const std::vector<key_change>& acknowledged, std::int64_t from_ns,
                 std::int64_t until_ns) {
  ++into.watches;
  into.events += log.events.size();
  into.compaction_gap_count += log.compaction_gaps.size();
  for (std::size_t i = 1; i < log.events.size(); ++i)
    into.repeated_events += log.events[i].revision < log.events[i - 1].revision ? 1 : 0;
  auto received = log.events;
  sort_by_revision(received); // Keys of one revision come in any order.
  auto next = received.begin();
  const auto take = [&] {
    const auto same = next++;
    into.repeated_events += next != received.end() && sort_key(*same) == sort_key(*next) ? 1 : 0;
    const bool in_time = same->at_ns >= from_ns && same->at_ns < until_ns;
    into.events_in_window += in_time ? 1 : 0;
    return in_time;
  };
  for (const auto& write : acknowledged) {
    while (next != received.end() && is_before(*next, write))
      take();
    if (next == received.end() || is_before(write, *next)) {
      into.missed_events += is_expected_by_watch(log, write) ? 1 : 0;
      continue;
    }
    const auto late_ns = std::max<std::int64_t>(next->at_ns - write.at_ns, 0);
    if (take())
      into.latencies.record(static_cast<std::uint64_t>(late_ns));
  }
  while (next != received.end())
    take();
}

} // namespace quorate::bench
