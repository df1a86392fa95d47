#include "bench/kv_load/watches/watch_log.hpp"

#include <algorithm>
#include <cstddef>
#include <tuple>

namespace quorate::bench {

namespace {

auto sort_key(const change& x) {
  return std::tuple{x.revision, x.key};
}

bool is_before(const change& a, const change& b) {
  return sort_key(a) < sort_key(b);
}

bool must_receive(const watch_log& log, const change& x) {
  return x.key >= log.from && x.key < log.to && x.revision >= log.first && x.revision <= log.until
         && std::none_of(log.compacted.begin(), log.compacted.end(),
                         [&](const watch_log::gap& gap) {
                           return x.revision >= gap.from && x.revision <= gap.to;
                         });
}

} // namespace

void sort_by_revision(std::vector<change>& all) {
  std::sort(all.begin(), all.end(), is_before);
}

void check_watch(watch_counts& into, const watch_log& log, const std::vector<change>& acknowledged,
                 std::int64_t from_ns, std::int64_t until_ns) {
  ++into.watches;
  into.events += log.events.size();
  into.compacted += log.compacted.size();
  for (std::size_t i = 1; i < log.events.size(); ++i)
    into.repeated += log.events[i].revision < log.events[i - 1].revision ? 1 : 0;
  auto received = log.events;
  sort_by_revision(received); // Keys of one revision come in any order.
  auto next = received.begin();
  const auto take = [&] {
    const auto same = next++;
    into.repeated += next != received.end() && sort_key(*same) == sort_key(*next) ? 1 : 0;
    const bool in_time = same->at_ns >= from_ns && same->at_ns < until_ns;
    into.events_in_window += in_time ? 1 : 0;
    return in_time;
  };
  for (const auto& write : acknowledged) {
    while (next != received.end() && is_before(*next, write))
      take();
    if (next == received.end() || is_before(write, *next)) {
      into.missed += must_receive(log, write) ? 1 : 0;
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
