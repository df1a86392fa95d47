#include "runtime/kv/archive/past_range.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/records.hpp"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

namespace quorate::kv {

namespace {

/// Returns true if `a` comes before `b` in the query's sort order. Ties stay in ascending key
/// order, even in a descending sort.
bool precedes_in_reply(const range_query& query, const record& a, const record& b) {
  const auto& [low, high] = query.descending ? std::tie(b, a) : std::tie(a, b);
  if (query.sort_by == sort_target::key)
    return low.key < high.key;
  return sorts_before(query.sort_by, low, high)
         || (!sorts_before(query.sort_by, high, low) && a.key < b.key);
}

bool needs_values(const range_query& query) {
  return !query.keys_only || query.sort_by == sort_target::value;
}

} // namespace

past_range::past_range(range_query spec, std::size_t bytes_max)
  : query_(std::move(spec)),
    bytes_max_(query_.sort_by == sort_target::key
                 ? bytes_max
                 : std::max(bytes_max, limits::txn_reply_bytes_max)),
    next_event_position_{revision{query_.at_revision.value + 1}, 0} {
  // nop
}

void past_range::add_chunk(const chunk& from, const store& source) {
  QUORATE_CHECK(from.descriptor().contains(next_event_position_), "at",
                next_event_position_.at_revision.value);
  const history_position memory{revision{source.oldest_revision_in_memory().value + 1}, 0};
  for (auto archived = from.first_at_or_after(next_event_position_),
            end = from.first_at_or_after(memory);
       archived < end; ++archived) {
    if (!in_range(query_.keys, archived->key))
      continue;
    if (!mutated(mutant::past_range_miscounts))
      key_count_delta_ += (archived->old_version ? 1 : 0) - (archived->new_version ? 1 : 0);
    const auto& was = archived->old_version;
    const bool existed = was
                         && (was.mod_revision <= query_.at_revision
                             || mutated(mutant::past_range_takes_later_value));
    if (existed && !query_.count_only && passes_revision_filters(query_, was))
      records_.push_back(record_of(archived->key, was, needs_values(query_)));
  }
  next_event_position_ = std::min(from.descriptor().to, memory);
  has_more_ = truncate_to_page() || has_more_;
}

/// Sorts the records and truncates them to one reply. Returns true if any were dropped.
bool past_range::truncate_to_page() {
  std::sort(records_.begin(), records_.end(),
            [this](const record& a, const record& b) { return precedes_in_reply(query_, a, b); });
  std::size_t kept = 0;
  for (std::size_t bytes = 0;
       kept < records_.size() && bytes < bytes_max_ && (query_.limit == 0 || kept < query_.limit);)
    bytes += size_of(records_[kept++]);
  const bool had_more = kept < records_.size();
  records_.resize(kept);
  return had_more;
}

range_query past_range::query_for_unchanged_keys(const store& source) const {
  QUORATE_CHECK(is_complete(source), "at", next_event_position_.at_revision.value);
  auto unchanged = query_;
  unchanged.at_revision = source.oldest_revision_in_memory();
  unchanged.keys_only = !needs_values(query_);
  unchanged.max_mod_revision = query_.max_mod_revision
                                 ? std::min(query_.max_mod_revision, query_.at_revision)
                                 : query_.at_revision;
  return unchanged;
}

/// Each of the two lists is complete or fills a page, so the merged page misses no key.
result<range_result> past_range::merge(range_result unchanged) {
  result<range_result> out{std::move(unchanged)};
  std::move(out->records.begin(), out->records.end(), std::back_inserter(records_));
  out->has_more = truncate_to_page() || has_more_ || out->has_more;
  const bool is_sorted = query_.sort_by != sort_target::key;
  if (is_sorted && out->has_more && (query_.limit == 0 || records_.size() < query_.limit))
    return sorted_range_too_large_error();
  for (auto& each : records_)
    if (query_.keys_only)
      each.value = {};
  out->records = std::move(records_);
  const bool is_counted = is_sorted || query_.with_count || !out->has_more;
  out->count = is_counted ? out->count + static_cast<std::uint64_t>(key_count_delta_) : 0;
  return out;
}

} // namespace quorate::kv
