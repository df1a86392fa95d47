#include "runtime/raft/log.hpp"

#include "runtime/base/check.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::raft {

std::size_t approximate_entry_bytes(const entry& item) noexcept {
  constexpr std::size_t fixed = 32;
  constexpr std::size_t each_replica = 20;
  std::size_t cost = fixed + item.payload.size();
  if (item.config)
    cost += each_replica
            * (item.config->voters.size() + item.config->outgoing.size()
               + item.config->learners.size());
  return cost;
}

namespace {

/// How many compacted entries are freed per append and per compaction, so that freeing outpaces the
/// log's growth.
constexpr std::size_t entries_freed_per_append = 4;
constexpr std::size_t entries_freed_per_compaction = 1'024;

} // namespace

log::log(log_position before) : position_before_first_(before) {
  // nop
}

log_position log::last() const noexcept {
  if (empty())
    return position_before_first_;
  return {entries_.back().index, entries_.back().entry_term};
}

std::optional<term> log::term_at(log_index index) const noexcept {
  if (index == position_before_first_.index)
    return position_before_first_.entry_term;
  if (index < position_before_first_.index || index > last().index)
    return std::nullopt;
  return find(index)->entry_term;
}

bool log::contains(log_position position) const noexcept {
  auto here = term_at(position.index);
  return here && *here == position.entry_term;
}

const entry& log::entry_at(log_index index) const {
  QUORATE_CHECK(index >= first_index() && index <= last().index, "index", index.value, "first",
                first_index().value, "last", last().index.value);
  return *find(index);
}

bool log::is_not_newer_than(log_position other) const noexcept {
  auto local = last();
  if (other.entry_term != local.entry_term)
    return other.entry_term > local.entry_term;
  return other.index >= local.index;
}

log_position log::last_possible_match(log_position limit) const noexcept {
  if (limit.index < position_before_first_.index)
    return limit;
  // Terms never fall, so the entries with a term that is low enough are a prefix.
  auto end = find(log_index{std::min(limit.index, last().index).value + 1});
  auto above = std::upper_bound(begin(), end, limit.entry_term,
                                [](term t, const entry& x) { return t < x.entry_term; });
  if (above == begin())
    return position_before_first_;
  const auto& found = *std::prev(above);
  return {found.index, found.entry_term};
}

std::vector<entry> log::slice(log_index from, log_index to) const {
  if (from > to)
    return {};
  QUORATE_CHECK(from >= first_index() && to <= last().index, "from", from.value, "to", to.value,
                "first", first_index().value, "last", last().index.value);
  return {find(from), find(log_index{to.value + 1})};
}

std::vector<entry> log::slice_bounded(log_index from, std::size_t entries_max,
                                      std::size_t bytes_max) const {
  auto end = last().index;
  if (from > end)
    return {};
  std::size_t bytes = approximate_entry_bytes(entry_at(from));
  auto last_index = from;
  // Always include one entry, however large; otherwise it could never be replicated.
  while (last_index < end && last_index.value - from.value + 1 < entries_max) {
    bytes += approximate_entry_bytes(entry_at(log_index{last_index.value + 1}));
    if (bytes > bytes_max)
      break;
    ++last_index.value;
  }
  return slice(from, last_index);
}

void log::append_entry(entry item) {
  auto end = last();
  QUORATE_CHECK(item.index.value == end.index.value + 1, "index", item.index.value, "last",
                end.index.value);
  QUORATE_CHECK(item.entry_term >= end.entry_term, "index", item.index.value, "term",
                item.entry_term.value, "last_term", end.entry_term.value);
  QUORATE_CHECK((item.kind == entry_kind::membership) == (item.config != nullptr), "index",
                item.index.value);
  held_bytes_ += approximate_entry_bytes(item);
  entries_.push_back(std::move(item));
  free_compacted_entries(entries_freed_per_append);
}

void log::truncate_from(log_index from) {
  QUORATE_CHECK(from >= first_index(), "from", from.value, "first", first_index().value);
  for (; !empty() && entries_.back().index >= from; entries_.pop_back())
    held_bytes_ -= approximate_entry_bytes(entries_.back());
}

void log::compact_to(log_index index) {
  QUORATE_CHECK(index <= last().index, "to", index.value, "last", last().index.value);
  if (index >= first_index()) {
    const auto count = static_cast<std::size_t>(index.value - position_before_first_.index.value);
    position_before_first_ = {index, find(index)->entry_term};
    unfreed_entry_count_ += count;
  }
  free_compacted_entries(entries_freed_per_compaction);
}

void log::free_compacted_entries(std::size_t count_max) {
  for (; unfreed_entry_count_ > 0 && count_max > 0; --count_max, --unfreed_entry_count_) {
    held_bytes_ -= approximate_entry_bytes(entries_.front());
    entries_.pop_front();
  }
}

void log::reset(log_position before) {
  entries_.clear();
  held_bytes_ = 0;
  unfreed_entry_count_ = 0;
  position_before_first_ = before;
}

} // namespace quorate::raft
