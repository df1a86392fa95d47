// Range reads at the current or an earlier revision.
#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/prefetch.hpp"
#include "runtime/kv/indexed_ranges.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/records.hpp"
#include "runtime/kv/store.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::kv {

namespace {

/// A begin and end iterator into a key map.
using iterator_range = std::pair<key_map::const_iterator, key_map::const_iterator>;

/// Iterates over two disjoint maps in merged key order.
class merging_key_iterator {
public:
  merging_key_iterator(iterator_range a, iterator_range b, bool descending)
    : first_range_(a),
      second_range_(b),
      descending_(descending) {
    // nop
  }

  /// Returns the next entry, or null at the end.
  const key_entry* next() {
    const auto* a = peek(first_range_);
    const auto* b = peek(second_range_);
    const bool is_a = b == nullptr || (a != nullptr && (b->first < a->first) == descending_);
    auto& from = is_a ? first_range_ : second_range_;
    if (from.first == from.second)
      return nullptr;
    if (descending_)
      --from.second;
    else
      ++from.first;
    return is_a ? a : b;
  }

private:
  const key_entry* peek(const iterator_range& x) const {
    if (x.first == x.second)
      return nullptr;
    return descending_ ? &*std::prev(x.second) : &*x.first;
  }

  iterator_range first_range_;
  iterator_range second_range_;
  bool descending_;
};

struct matched_key {
  const std::string* key;
  const key_version* version;
};

/// Collects the records of a reply. Short values are prefetched and copied in batches into one
/// buffer, so the scan doesn't stall on a cache miss per value.
class record_collector {
public:
  explicit record_collector(bool with_values) : with_values_(with_values) {
    // nop
  }

  std::size_t size() const noexcept {
    return records_.size() + pending_count_;
  }
  /// Returns the records' estimated size in a reply.
  std::size_t reply_bytes() const noexcept {
    return reply_bytes_;
  }

  /// Adds a record. `key` and `item` must stay valid until `take_records` is called.
  void add(const std::string& key, const key_version& item) {
    reply_bytes_ += record_bytes(key.size(), with_values_ ? item.value.size() : 0);
    base::prefetch(key.data(), key.size());
    if (needs_value_copy(item))
      base::prefetch(item.value.view().data(), item.value.size());
    pending_records_[pending_count_++] = {&key, &item};
    if (pending_count_ == pending_records_.size())
      flush_pending();
  }

  std::vector<record> take_records() {
    if (size() == 1)
      records_.push_back(
        record_of(*pending_records_[0].key, *pending_records_[0].version, with_values_));
    else
      flush_pending();
    return std::move(records_);
  }

private:
  bool needs_value_copy(const key_version& x) const {
    return with_values_ && !x.value.is_shared();
  }

  void flush_pending() {
    std::string copied;
    std::size_t length = 0;
    for (std::size_t i = 0; i < pending_count_; ++i)
      length += needs_value_copy(*pending_records_[i].version)
                  ? pending_records_[i].version->value.size()
                  : 0;
    copied.reserve(length);
    for (std::size_t i = 0; i < pending_count_; ++i)
      if (needs_value_copy(*pending_records_[i].version))
        copied += pending_records_[i].version->value.view();
    const shared_bytes buffer{std::move(copied)};
    std::size_t offset = 0;
    for (std::size_t i = 0; i < pending_count_; ++i) {
      const auto& [key, version] = pending_records_[i];
      const bool shares = with_values_ && !needs_value_copy(*version);
      records_.push_back(record_of(*key, *version, shares));
      if (!needs_value_copy(*version))
        continue;
      records_.back().value = buffer.share(buffer.view().substr(offset, version->value.size()));
      offset += version->value.size();
    }
    pending_count_ = 0;
  }

  bool with_values_;
  std::array<matched_key, 32> pending_records_{}; ///< The first `pending_count_` are valid.
  std::size_t pending_count_ = 0;
  std::size_t reply_bytes_ = 0;
  std::vector<record> records_;
};

} // namespace

result<void> store::check_revision_readable(revision rev) const {
  if (!rev || (rev >= compacted_revision_ && rev <= current_revision_))
    return {};
  const bool gone = rev < compacted_revision_;
  const auto first = rev < oldest_retained_revision() ? oldest_retained_revision()
                                                      : compacted_revision_;
  auto reason = make_error(
    gone ? errc::compacted : errc::future_revision,
    gone ? "history starts at revision " + std::to_string(first.value) + ", and revision "
             + std::to_string(rev.value) + " was requested."
         : "the store is at revision " + std::to_string(current_revision_.value) + ", and revision "
             + std::to_string(rev.value) + " was requested.");
  reason.at = gone ? first : current_revision_;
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

/// Calls `visit(key, key_version)` for each key that existed at the revision, until it returns
/// false.
template <class Visit>
void store::visit_range(const key_range& keys, revision at, bool descending, Visit visit) const {
  auto [low, high] = find_range(live_keys_, live_key_index_, keys);
  const auto since = at ? history_.first_at_or_after(revision{at.value + 1})
                        : history_.end_event_number();
  if (since == history_.end_event_number() || mutated(mutant::range_reads_the_present)) {
    while (low != high) {
      const auto& next = descending ? *--high : *low++;
      if (!visit(next.first, next.second.current))
        return;
    }
    return;
  }
  merging_key_iterator all{{low, high}, find_range(tombstones_, keys), descending};
  while (const auto* next = all.next()) {
    const auto& was = history_.content_before(*next, since);
    if (was && !visit(next->first, was))
      return;
  }
}

result<range_result> store::range(const range_query& query, std::size_t bytes_max) const {
  if (auto readable = check_revision_readable(query.at_revision); !readable)
    return readable.error();
  if (query.sort_by != sort_target::key && !query.count_only)
    return read_sorted_range(query, bytes_max, over_limit::refuse);
  range_result out;
  record_collector found{!query.keys_only};
  visit_range(query.keys, query.at_revision, query.descending,
              [&](const std::string& key, const key_version& item) {
                ++out.count;
                if (query.count_only || out.has_more || !passes_revision_filters(query, item))
                  return true;
                out.has_more = found.reply_bytes() >= bytes_max
                               || (query.limit != 0 && found.size() == query.limit);
                if (out.has_more)
                  return query.with_count;
                found.add(key, item);
                return true;
              });
  out.records = found.take_records();
  if (out.has_more && !query.with_count)
    out.count = 0;
  return out;
}

result<range_result> store::range_after_writes(const range_query& query) const {
  if (query.sort_by != sort_target::key && !query.count_only)
    return read_sorted_range(query, limits::txn_reply_bytes_max, over_limit::truncate);
  return range(query, limits::txn_reply_bytes_max);
}

/// Collects all matching keys, then sorts them. Ties stay in key order.
result<range_result> store::read_sorted_range(const range_query& query, std::size_t bytes_max,
                                              over_limit policy) const {
  const bool may_refuse = policy == over_limit::refuse;
  range_result out;
  std::vector<matched_key> matches;
  visit_range(query.keys, query.at_revision, false,
              [&](const std::string& key, const key_version& item) {
                ++out.count;
                if (passes_revision_filters(query, item))
                  matches.push_back({&key, &item});
                return !may_refuse || out.count <= limits::keys_per_change_max;
              });
  if (may_refuse && out.count > limits::keys_per_change_max)
    return make_error(errc::too_many_keys,
                      "at most " + std::to_string(limits::keys_per_change_max)
                        + " keys can be sorted by something other than the key.");
  std::stable_sort(matches.begin(), matches.end(), [&](const matched_key& a, const matched_key& b) {
    return query.descending ? sorts_before(query.sort_by, *b.version, *a.version)
                            : sorts_before(query.sort_by, *a.version, *b.version);
  });
  out.has_more = query.limit != 0 && query.limit < matches.size();
  if (out.has_more)
    matches.resize(query.limit);
  std::size_t bytes = 0;
  for (const auto& each : matches) {
    out.records.push_back(record_of(*each.key, *each.version, !query.keys_only));
    bytes += size_of(out.records.back());
    if (bytes <= std::max(bytes_max, limits::txn_reply_bytes_max))
      continue;
    if (may_refuse)
      return sorted_range_too_large_error();
    out.records.pop_back();
    out.has_more = true;
    break;
  }
  return out;
}

} // namespace quorate::kv
