#include "runtime/kv/range_scan.hpp"

#include "runtime/base/prefetch.hpp"
#include "runtime/base/work_meter.hpp"
#include "runtime/kv/key_walk.hpp"
#include "runtime/kv/records.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

namespace quorate::kv {

namespace {

/// Appends records to a reply. Short values are prefetched and copied in batches into one buffer,
/// so the scan doesn't stall on a cache miss per value.
class record_collector {
public:
  record_collector(std::vector<record>& records, bool with_values)
    : records_(records),
      with_values_(with_values) {}

  /// `key` and `content` must stay valid until `flush` is called.
  void add(const std::string& key, const key_version& content) {
    base::prefetch(key.data(), key.size());
    if (needs_value_copy(content))
      base::prefetch(content.value.view().data(), content.value.size());
    pending_[pending_count_++] = {&key, &content};
    if (pending_count_ == pending_.size())
      flush();
  }

  void flush() {
    if (pending_count_ == 1)
      records_.push_back(record_of(*pending_[0].key, *pending_[0].content, with_values_));
    else if (pending_count_ > 1)
      flush_into_one_buffer();
    pending_count_ = 0;
  }

private:
  struct pending_record {
    const std::string* key;
    const key_version* content;
  };

  bool needs_value_copy(const key_version& content) const {
    return with_values_ && !content.value.is_shared();
  }

  /// In a unity build, GCC would otherwise not inline the appends.
  [[gnu::flatten]] void flush_into_one_buffer() {
    std::size_t length = 0;
    for (std::size_t i = 0; i < pending_count_; ++i)
      length += needs_value_copy(*pending_[i].content) ? pending_[i].content->value.size() : 0;
    std::string copied;
    copied.reserve(length);
    for (std::size_t i = 0; i < pending_count_; ++i)
      if (needs_value_copy(*pending_[i].content))
        copied += pending_[i].content->value.view();
    const shared_bytes buffer{std::move(copied)};
    const char* next_value = buffer.view().data();
    for (std::size_t i = 0; i < pending_count_; ++i) {
      const auto& [key, content] = pending_[i];
      if (needs_value_copy(*content)) {
        const std::string_view value{next_value, content->value.size()};
        records_.emplace_back(record_of(*key, *content, false)).value = buffer.share(value);
        next_value += value.size();
      } else {
        records_.push_back(record_of(*key, *content, with_values_));
      }
    }
  }

  std::vector<record>& records_;
  bool with_values_;
  std::array<pending_record, 32> pending_{}; ///< The first `pending_count_` are valid.
  std::size_t pending_count_ = 0;
};

std::size_t reply_bytes_of(const range_query& query, const key_entry& key,
                           const key_version& content) {
  return record_bytes(key.first.size(), query.keys_only ? 0 : content.value.size());
}

/// Returns how many keys a count visits before it uses the index. An active index makes each
/// insertion more expensive, so only a large range activates it.
std::uint64_t keys_counted_without_index(const store& source, const base::work_budget& budget) {
  const auto segment_keys = key_counts::segment_keys_for(budget);
  return source.has_key_counts() ? segment_keys / 8 : 4 * segment_keys;
}

} // namespace

range_scan::range_scan(const store& source, const range_query& query, const read_view& view,
                       const scan_options& options)
  : options_(options),
    position_{view.first_later_event} {
  if (auto readable = view.check_readable(query.at_revision); !readable) {
    fail(readable.error());
    return;
  }
  position_.first_undone_event = view.first_event_after(query.at_revision, source.events());
  if (query.sort_by != sort_target::key && !query.count_only)
    phase_ = phase::collecting_candidates;
}

bool range_scan::run(const store& source, const range_query& query, base::work_budget& budget) {
  while (phase_ != phase::done && !budget.is_spent()) {
    if (phase_ == phase::scanning)
      scan(source, query, budget);
    else if (phase_ == phase::counting_live_keys)
      count_live_keys(source, query, budget);
    else if (phase_ == phase::undoing_counted_events)
      undo_counted_events(source, query, budget);
    else if (phase_ == phase::collecting_candidates)
      collect_candidates(source, query, budget);
    else
      emit_sorted(source, query, budget);
  }
  return phase_ == phase::done;
}

result<range_result> range_scan::take_result() {
  if (failure_.code != errc::none)
    return std::move(failure_);
  return std::move(result_);
}

void range_scan::fail(error reason) {
  failure_ = std::move(reason);
  phase_ = phase::done;
}

// -- ranges in key order --------------------------------------------------------------------------

void range_scan::scan(const store& source, const range_query& query, base::work_budget& budget) {
  const bool counts = query.with_count || options_.always_counts;
  const auto visited_count_max = record_count_ + keys_counted_without_index(source, budget);
  bool only_counts = query.count_only || result_.has_more;
  const bool has_filters = has_revision_filters(query);
  const auto record_count_max = query.limit != 0 ? query.limit : ~std::uint64_t{0};
  record_collector found{result_.records, !query.keys_only};
  const auto visit = [&](const key_entry& key, const key_version& content) {
    if (only_counts && may_count_by_index_ && result_.count > visited_count_max) {
      phase_ = phase::counting_live_keys;
      return walk_action::pause;
    }
    ++result_.count;
    if (only_counts || (has_filters && !passes_revision_filters(query, content)))
      return walk_action::proceed;
    if (reply_bytes_ >= options_.page_bytes || record_count_ == record_count_max) {
      result_.has_more = true;
      only_counts = true;
      return counts ? walk_action::proceed : walk_action::finish;
    }
    const auto bytes = reply_bytes_of(query, key, content);
    reply_bytes_ += bytes;
    ++record_count_;
    if (options_.keeps_records) {
      found.add(key.first, content);
      base::charge(budget, 0, bytes);
    }
    return walk_action::proceed;
  };
  if (walk_keys(source, query.keys, query.descending, position_, budget, visit)) {
    phase_ = phase::done;
    if (result_.has_more && !counts)
      result_.count = 0;
  }
  found.flush();
}

/// Counts the keys that exist now, or returns to the scan if that is cheaper than undoing the
/// events since the revision.
void range_scan::count_live_keys(const store& source, const range_query& query,
                                 base::work_budget& budget) {
  const auto live_count = source.count_live_keys(query.keys, budget);
  if (!live_count)
    return;
  counted_events_end_ = source.events().end_event_number();
  may_count_by_index_ = counted_events_end_ - position_.first_undone_event <= *live_count;
  phase_ = may_count_by_index_ ? phase::undoing_counted_events : phase::scanning;
  if (may_count_by_index_)
    result_.count = *live_count;
}

void range_scan::undo_counted_events(const store& source, const range_query& query,
                                     base::work_budget& budget) {
  while (counted_events_end_ != position_.first_undone_event) {
    if (budget.is_spent())
      return;
    base::charge(budget, 1);
    const auto& undone = source.events().event_at(--counted_events_end_);
    if ((undone.is_deletion || !undone.previous_content) && in_range(query.keys, undone.key->first))
      result_.count = undone.is_deletion ? result_.count + 1 : result_.count - 1;
  }
  phase_ = phase::done;
}

// -- sorted ranges --------------------------------------------------------------------------------

/// Orders a heap so that its top is the next record of the reply.
class range_scan::sort_order {
public:
  sort_order(const store& source, const range_query& query, event_number first_undone_event,
             base::work_budget& budget)
    : events_(&source.events()),
      query_(&query),
      first_undone_event_(first_undone_event),
      budget_(&budget) {}

  const key_version& content_of(const sort_candidate& candidate) const {
    const auto& state = candidate.key->second;
    if (candidate.content == &state.current && state.newest_event >= first_undone_event_)
      candidate.content = &events_->content_before(*candidate.key, first_undone_event_);
    return *candidate.content;
  }

  /// Returns true if `a` comes after `b` in the reply.
  bool operator()(const sort_candidate& a, const sort_candidate& b) const {
    const int order = compare(a, b);
    return order == 0 ? a.key_rank > b.key_rank : (order > 0) != query_->descending;
  }

private:
  int compare(const sort_candidate& a, const sort_candidate& b) const {
    if (query_->sort_by != sort_target::value)
      return a.sort_number < b.sort_number ? -1 : a.sort_number > b.sort_number ? 1 : 0;
    const auto first = content_of(a).value.view();
    const auto second = content_of(b).value.view();
    constexpr std::size_t compared_bytes_per_copied_byte = 8;
    budget_->spend(1, std::min(first.size(), second.size()) / compared_bytes_per_copied_byte);
    return first.compare(second);
  }

  const history* events_;
  const range_query* query_;
  event_number first_undone_event_;
  base::work_budget* budget_;
};

void range_scan::collect_candidates(const store& source, const range_query& query,
                                    base::work_budget& budget) {
  const sort_order order{source, query, position_.first_undone_event, budget};
  const auto has_too_many_keys = [this] {
    return !options_.truncates_sorted_range && result_.count > limits::keys_per_change_max;
  };
  const auto visit = [&](const key_entry& key, const key_version& content) {
    ++result_.count;
    if (passes_revision_filters(query, content)) {
      sort_heap_.push_back({&key, &content, sort_number_of(query.sort_by, content), result_.count});
      std::push_heap(sort_heap_.begin(), sort_heap_.end(), order);
    }
    return has_too_many_keys() ? walk_action::finish : walk_action::proceed;
  };
  if (!walk_keys(source, query.keys, false, position_, budget, visit))
    return;
  if (has_too_many_keys())
    return fail(
      make_error(errc::too_many_keys, "at most " + std::to_string(limits::keys_per_change_max)
                                        + " keys can be sorted by something other than the key."));
  phase_ = phase::emitting_sorted;
}

void range_scan::emit_sorted(const store& source, const range_query& query,
                             base::work_budget& budget) {
  const sort_order order{source, query, position_.first_undone_event, budget};
  while (!sort_heap_.empty() && (query.limit == 0 || record_count_ < query.limit)) {
    if (budget.is_spent())
      return;
    const auto& key = *sort_heap_.front().key;
    const auto& content = order.content_of(sort_heap_.front());
    const auto bytes = reply_bytes_of(query, key, content);
    if (reply_bytes_ + bytes > std::max(options_.page_bytes, limits::txn_reply_bytes_max)) {
      if (!options_.truncates_sorted_range)
        return fail(sorted_range_too_large_error());
      break;
    }
    reply_bytes_ += bytes;
    ++record_count_;
    if (options_.keeps_records)
      result_.records.push_back(record_of(key.first, content, !query.keys_only));
    base::charge(budget, 1, options_.keeps_records ? bytes : 0);
    std::pop_heap(sort_heap_.begin(), sort_heap_.end(), order);
    sort_heap_.pop_back();
  }
  result_.has_more = !sort_heap_.empty();
  phase_ = phase::done;
}

} // namespace quorate::kv
