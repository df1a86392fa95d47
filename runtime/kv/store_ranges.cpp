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
class merged_keys {
public:
  merged_keys(iterator_range a, iterator_range b, bool descending)
    : a_(a),
      b_(b),
      descending_(descending) {
    // nop
  }

  /// Returns the next entry, or null at the end.
  const key_entry* next() {
    const auto* a = front(a_);
    const auto* b = front(b_);
    const bool is_a = b == nullptr || (a != nullptr && (b->first < a->first) == descending_);
    auto& from = is_a ? a_ : b_;
    if (from.first == from.second)
      return nullptr;
    if (descending_)
      --from.second;
    else
      ++from.first;
    return is_a ? a : b;
  }

private:
  const key_entry* front(const iterator_range& x) const {
    if (x.first == x.second)
      return nullptr;
    return descending_ ? &*std::prev(x.second) : &*x.first;
  }

  iterator_range a_;
  iterator_range b_;
  bool descending_;
};

struct found_key {
  const std::string* key;
  const content* item;
};

/// Collects the records of a reply. Short values are prefetched and copied in batches into one
/// buffer, so the scan doesn't stall on a cache miss per value.
class record_list {
public:
  explicit record_list(bool with_values) : with_values_(with_values) {
    // nop
  }

  std::size_t size() const noexcept {
    return records_.size() + pending_count_;
  }
  /// Returns the records' estimated size in a reply.
  std::size_t bytes() const noexcept {
    return bytes_;
  }

  /// Both arguments must stay valid until `take`.
  void add(const std::string& key, const content& item) {
    bytes_ += record_bytes(key.size(), with_values_ ? item.value.size() : 0);
    base::prefetch(key.data(), key.size());
    if (is_copied(item))
      base::prefetch(item.value.view().data(), item.value.size());
    pending_[pending_count_++] = {&key, &item};
    if (pending_count_ == pending_.size())
      flush_pending();
  }

  std::vector<record> take() {
    if (size() == 1)
      records_.push_back(record_of(*pending_[0].key, *pending_[0].item, with_values_));
    else
      flush_pending();
    return std::move(records_);
  }

private:
  bool is_copied(const content& x) const {
    return with_values_ && !x.value.is_shared();
  }

  void flush_pending() {
    std::string copied;
    std::size_t length = 0;
    for (std::size_t i = 0; i < pending_count_; ++i)
      length += is_copied(*pending_[i].item) ? pending_[i].item->value.size() : 0;
    copied.reserve(length);
    for (std::size_t i = 0; i < pending_count_; ++i)
      if (is_copied(*pending_[i].item))
        copied += pending_[i].item->value.view();
    const shared_bytes buffer{std::move(copied)};
    std::size_t offset = 0;
    for (std::size_t i = 0; i < pending_count_; ++i) {
      const auto& [key, item] = pending_[i];
      const bool shares = with_values_ && !is_copied(*item);
      records_.push_back(record_of(*key, *item, shares));
      if (!is_copied(*item))
        continue;
      records_.back().value = buffer.share(buffer.view().substr(offset, item->value.size()));
      offset += item->value.size();
    }
    pending_count_ = 0;
  }

  bool with_values_;
  std::array<found_key, 32> pending_{}; ///< The first `pending_count_` are valid.
  std::size_t pending_count_ = 0;
  std::size_t bytes_ = 0;
  std::vector<record> records_;
};

} // namespace

result<void> store::check_revision(revision rev) const {
  if (!rev || (rev >= compacted_ && rev <= current_))
    return {};
  const bool gone = rev < compacted_;
  const auto first = rev < retained_from() ? retained_from() : compacted_;
  auto reason = make_error(
    gone ? errc::compacted : errc::future_revision,
    gone ? "history starts at revision " + std::to_string(first.value) + ", and revision "
             + std::to_string(rev.value) + " was requested."
         : "the store is at revision " + std::to_string(current_.value) + ", and revision "
             + std::to_string(rev.value) + " was requested.");
  reason.at = gone ? first : current_;
  return reason;
}

const key_entry* store::find_entry(const std::string& key) const {
  const auto live = index_.find_in(live_, key);
  if (live != live_.end())
    return &*live;
  const auto gone = tombstones_.find(key);
  return gone != tombstones_.end() ? &*gone : nullptr;
}

const key_entry* store::first_at_or_after(std::string_view key) const {
  const auto found = live_.lower_bound(key);
  return found != live_.end() ? &*found : nullptr;
}

/// Calls `visit(key, content)` for each key that existed at the revision, until it returns false.
template <class Visit>
void store::visit_range(const key_range& keys, revision at, bool descending, Visit visit) const {
  auto [low, high] = find_range(live_, index_, keys);
  const auto since = at ? history_.first_at_or_after(revision{at.value + 1}) : history_.end();
  if (since == history_.end() || mutated(mutant::range_reads_the_present)) {
    while (low != high) {
      const auto& next = descending ? *--high : *low++;
      if (!visit(next.first, next.second.current))
        return;
    }
    return;
  }
  merged_keys all{{low, high}, find_range(tombstones_, keys), descending};
  while (const auto* next = all.next()) {
    const auto& was = history_.content_before(*next, since);
    if (was && !visit(next->first, was))
      return;
  }
}

result<range_result> store::range(const range_query& query, std::size_t bytes_max) const {
  if (auto readable = check_revision(query.at_revision); !readable)
    return readable.error();
  if (query.sort_by != ordering::key && !query.count_only)
    return sorted_range(query, bytes_max, over_limit::refuse);
  range_result out;
  record_list found{!query.keys_only};
  visit_range(query.keys, query.at_revision, query.descending,
              [&](const std::string& key, const content& item) {
                ++out.count;
                if (query.count_only || out.more || !passes_filters(query, item))
                  return true;
                out.more = found.bytes() >= bytes_max
                           || (query.limit != 0 && found.size() == query.limit);
                if (out.more)
                  return query.with_count;
                found.add(key, item);
                return true;
              });
  out.records = found.take();
  if (out.more && !query.with_count)
    out.count = 0;
  return out;
}

result<range_result> store::range_after_writes(const range_query& query) const {
  if (query.sort_by != ordering::key && !query.count_only)
    return sorted_range(query, limits::txn_reply_bytes_max, over_limit::truncate);
  return range(query, limits::txn_reply_bytes_max);
}

/// Collects all matching keys, then sorts them. Ties stay in key order.
result<range_result> store::sorted_range(const range_query& query, std::size_t bytes_max,
                                         over_limit policy) const {
  const bool may_refuse = policy == over_limit::refuse;
  range_result out;
  std::vector<found_key> matches;
  visit_range(query.keys, query.at_revision, false,
              [&](const std::string& key, const content& item) {
                ++out.count;
                if (passes_filters(query, item))
                  matches.push_back({&key, &item});
                return !may_refuse || out.count <= limits::keys_per_change_max;
              });
  if (may_refuse && out.count > limits::keys_per_change_max)
    return make_error(errc::too_many_keys,
                      "at most " + std::to_string(limits::keys_per_change_max)
                        + " keys can be sorted by something other than the key.");
  std::stable_sort(matches.begin(), matches.end(), [&](const found_key& a, const found_key& b) {
    return query.descending ? sorts_before(query.sort_by, *b.item, *a.item)
                            : sorts_before(query.sort_by, *a.item, *b.item);
  });
  out.more = query.limit != 0 && query.limit < matches.size();
  if (out.more)
    matches.resize(query.limit);
  std::size_t bytes = 0;
  for (const auto& each : matches) {
    out.records.push_back(record_of(*each.key, *each.item, !query.keys_only));
    bytes += size_of(out.records.back());
    if (bytes <= std::max(bytes_max, limits::txn_reply_bytes_max))
      continue;
    if (may_refuse)
      return sorted_range_too_large_error();
    out.records.pop_back();
    out.more = true;
    break;
  }
  return out;
}

} // namespace quorate::kv
