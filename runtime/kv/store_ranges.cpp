// Lookups of keys and ranges, and views for reads.
#include "runtime/kv/indexed_ranges.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/range_scan.hpp"
#include "runtime/kv/store.hpp"

#include <string>
#include <string_view>

namespace quorate::kv {

result<void> read_view::check_readable(revision at) const {
  if (!at || (at >= oldest_revision_in_memory && at <= current_revision))
    return {};
  const bool is_compacted = at < oldest_revision_in_memory;
  const auto nearest = !is_compacted                   ? current_revision
                       : at < oldest_retained_revision ? oldest_retained_revision
                                                       : oldest_revision_in_memory;
  auto reason = make_error(
    is_compacted ? errc::compacted : errc::future_revision,
    (is_compacted ? "history starts at revision " : "the store is at revision ")
      + std::to_string(nearest.value) + ", and revision " + std::to_string(at.value)
      + " was requested.");
  reason.at = nearest;
  return reason;
}

const key_entry* store::find_entry(const std::string& key) const {
  const auto live = live_key_index_.find_with_fallback(live_keys_, key);
  if (live != live_keys_.end())
    return &*live;
  const auto gone = tombstones_.find(key);
  return gone != tombstones_.end() ? &*gone : nullptr;
}

const key_entry* store::first_key_at_or_after(std::string_view key) const {
  const auto found = live_keys_.lower_bound(key);
  return found != live_keys_.end() ? &*found : nullptr;
}

entry_range store::live_entries_in(const key_range& keys) const {
  return find_range(live_keys_, live_key_index_, keys);
}

entry_range store::tombstones_in(const key_range& keys) const {
  return find_range(tombstones_, tombstone_index_, keys);
}

result<range_result> store::range(const range_query& query, std::size_t bytes_max) const {
  base::work_budget unlimited;
  range_scan scan{*this, query, view(), {bytes_max}};
  scan.run(*this, query, unlimited);
  return scan.take_result();
}

} // namespace quorate::kv
