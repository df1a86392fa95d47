#include "runtime/kv/history.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/base/prefetch.hpp"

#include <algorithm>
#include <utility>

namespace quorate::kv {

namespace {

std::uint64_t event_hash(std::uint64_t before, std::uint64_t now) {
  base::hasher out;
  out.add(before);
  out.add(now);
  return out.value();
}

} // namespace

const key_version& history::content_before(const key_entry& key, event_number since,
                                           std::size_t& steps) const {
  const auto* out = &key.second.current;
  std::uint32_t ahead = 0;
  for (auto number = key.second.newest_event; number >= since && contains(number);
       number = previous_event_of_key(number)) {
    const auto& x = event_at(number);
    x.next_event_distance = std::exchange(ahead, x.previous_event_distance);
    out = &x.previous_content;
    ++steps;
  }
  return *out;
}

event_number history::first_at_or_after(revision rev) const {
  auto low = end_event_number_;
  auto high = end_event_number_;
  for (event_number step = 1;
       low > first_event_number_ && (low == end_event_number_ || this->event_at(low).rev >= rev);
       step *= 2) {
    high = low;
    low -= std::min(step, low - first_event_number_);
  }
  while (low < high) {
    const auto middle = low + (high - low) / 2;
    if (this->event_at(middle).rev < rev)
      low = middle + 1;
    else
      high = middle;
  }
  return low;
}

void history::record_change(key_entry& key, key_version before, revision at) {
  const auto& now = key.second.current;
  append_event(key, std::move(before), at, !now);
  compute_running_sums(end_event_number_ - 1, now);
}

void history::restore_event(key_entry& key, key_version before, revision at, bool erased) {
  append_event(key, std::move(before), at, erased);
  const auto back = mutable_event_at(end_event_number_ - 1).previous_event_distance;
  if (back != 0)
    // No cache miss: the caller has just read the previous event.
    mutable_event_at(end_event_number_ - 1 - back).next_event_distance = back;
}

void history::append_event(key_entry& key, key_version before, revision rev, bool erased) {
  QUORATE_CHECK(first_event_number_ == end_event_number_
                  || this->event_at(end_event_number_ - 1).rev <= rev,
                "at", rev.value);
  if (blocks_.empty() || end_event_number_ % events_per_block == 0)
    blocks_.push_back(spare_block_ ? std::move(spare_block_) : std::make_unique<event_block>());
  retained_bytes_ += key.first.size() + before.value.size();
  const auto number = end_event_number_++;
  auto& state = key.second;
  auto& added = mutable_event_at(number);
  added.key = &key;
  added.previous_content = std::move(before);
  added.rev = rev;
  added.key_bytes = static_cast<std::uint32_t>(key.first.size());
  added.is_deletion = erased;
  added.previous_event_distance = contains(state.newest_event)
                                    ? static_cast<std::uint32_t>(number - state.newest_event)
                                    : 0;
  added.next_event_distance = 0;
  state.newest_event = number;
}

void history::recompute_running_sums(event_number number) {
  compute_running_sums(number, content_after(number));
}

/// Computes the event's running sums. `now` is the key's content after the event.
void history::compute_running_sums(event_number number, const key_version& now) {
  auto& x = mutable_event_at(number);
  // A deletion is as large as the value that it keeps in memory and in snapshots.
  const auto bytes = x.key_bytes + std::max(now.value.size(), x.previous_content.value.size())
                     + event_overhead_bytes;
  x.cumulative_hash = hash_sum_before(number)
                      + event_hash(x.previous_content.hash, now ? now.hash : x.rev.value);
  x.cumulative_bytes = byte_sum_before(number) + bytes;
}

void history::prefetch(event_number from, std::size_t count, std::size_t value_bytes_max) const {
  for (auto number = from; count > 0 && contains(number); ++number, --count) {
    const auto value = event_at(number).previous_content.value.view();
    base::prefetch<base::prefetch_access::write>(value.data(),
                                                 std::min(value.size(), value_bytes_max));
  }
}

std::size_t history::on_key_moved(const key_entry& key) {
  std::size_t count = 0;
  for (auto number = key.second.newest_event; contains(number);
       number = previous_event_of_key(number), ++count)
    mutable_event_at(number).key = &key;
  return count;
}

void history::drop_oldest_event() {
  auto& x = mutable_event_at(first_event_number_);
  retained_bytes_ -= x.key_bytes + x.previous_content.value.size();
  dropped_hash_sum_ = x.cumulative_hash;
  dropped_byte_sum_ = x.cumulative_bytes;
  x.previous_content.value = {};
  ++first_event_number_;
  if (first_event_number_ % events_per_block != 0)
    return;
  spare_block_ = std::move(blocks_.front());
  blocks_.pop_front();
}

std::uint64_t history::hash_sum_before(event_number number) const {
  return number == first_event_number_ ? dropped_hash_sum_ : event_at(number - 1).cumulative_hash;
}

std::uint64_t history::byte_sum_before(event_number number) const {
  return number == first_event_number_ ? dropped_byte_sum_ : event_at(number - 1).cumulative_bytes;
}

} // namespace quorate::kv
