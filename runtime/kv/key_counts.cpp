#include "runtime/kv/key_counts.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/base/work_meter.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <iterator>

namespace quorate::kv {

namespace {

/// Segments stay in the CPU cache, so adding up this many costs as much as visiting one key.
constexpr std::size_t segments_per_visited_key = 8;

/// Counts the keys in [`from`, `to`) by visiting them.
std::uint64_t count_by_visiting(const key_map& keys, const std::string& from, const std::string& to,
                                base::work_budget& budget) {
  const auto count = static_cast<std::size_t>(
    std::distance(keys.lower_bound(from), keys.lower_bound(to)));
  base::charge(budget, count);
  return count;
}

} // namespace

std::size_t key_counts::segment_keys_for(const base::work_budget& budget) noexcept {
  constexpr std::size_t segments_per_step = 32;
  return std::clamp<std::size_t>(budget.keys_per_step() / segments_per_step, 2, 512);
}

key_counts::segment_map::iterator key_counts::segment_of(std::string_view key) {
  return std::prev(segments_.upper_bound(key));
}

/// Merges a nearly empty segment into its predecessor, so that the index shrinks with the store.
void key_counts::decrement(segment_map::iterator segment) {
  if (--segment->second > segment_keys_ / 4 || segment == segments_.begin())
    return;
  if (!mutated(mutant::merged_segment_loses_keys))
    std::prev(segment)->second += segment->second;
  segments_.erase(segment);
}

/// Splits segments off the front of the segment of `bound` until that segment is small. Returns
/// false if the budget is spent first.
bool key_counts::split_segment_of(const std::string& bound, const key_map& keys,
                                  base::work_budget& budget) {
  for (auto segment = segment_of(bound); segment->second > 2 * segment_keys_;
       segment = segment_of(bound)) {
    if (budget.is_spent())
      return false;
    const auto first_of_rest = std::next(keys.lower_bound(segment->first),
                                         static_cast<std::ptrdiff_t>(segment_keys_));
    segments_.emplace_hint(std::next(segment), first_of_rest->first,
                           segment->second - segment_keys_);
    segment->second = segment_keys_;
    base::charge(budget, segment_keys_);
  }
  return true;
}

std::optional<std::uint64_t> key_counts::count(const key_map& keys, const key_range& range,
                                               base::work_budget& budget) {
  if (is_empty(range))
    return 0;
  if (!is_active())
    segments_.emplace(std::string{}, keys.size());
  segment_keys_ = segment_keys_for(budget);
  if (!split_segment_of(range.from, keys, budget) || !split_segment_of(range.to, keys, budget))
    return std::nullopt;
  const auto first = segment_of(range.from);
  const auto last = range.to.empty() ? segments_.end() : segment_of(range.to);
  std::uint64_t total = 0;
  std::size_t segment_count = 0;
  for (auto segment = first; segment != last; ++segment, ++segment_count)
    total += segment->second;
  base::charge(budget, segment_count / segments_per_visited_key);
  if (last != segments_.end())
    total += count_by_visiting(keys, last->first, range.to, budget);
  return total - count_by_visiting(keys, first->first, range.from, budget);
}

} // namespace quorate::kv
