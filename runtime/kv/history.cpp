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

const content& history::content_before(const key_entry& key, event_number since,
                                       std::size_t& steps) const {
  const auto* out = &key.second.current;
  std::uint32_t ahead = 0;
  for (auto number = key.second.newest_event; number >= since && contains(number);
       number = previous(number)) {
    const auto& x = event_at(number);
    x.next_distance = std::exchange(ahead, x.previous_distance);
    out = &x.before;
    ++steps;
  }
  return *out;
}

event_number history::first_at_or_after(revision rev) const {
  auto low = end_;
  auto high = end_;
  for (event_number step = 1; low > first_ && (low == end_ || this->event_at(low).rev >= rev);
       step *= 2) {
    high = low;
    low -= std::min(step, low - first_);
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

void history::add(key_entry& key, content before, revision at) {
  const auto& now = key.second.current;
  append(key, std::move(before), at, !now);
  compute_sums(end_ - 1, now);
}

void history::restore(key_entry& key, content before, revision at, bool erased) {
  append(key, std::move(before), at, erased);
  const auto back = get(end_ - 1).previous_distance;
  if (back != 0)
    get(end_ - 1 - back).next_distance = back; // Cheap: the caller has just read that event.
}

void history::append(key_entry& key, content before, revision rev, bool erased) {
  QUORATE_CHECK(first_ == end_ || this->event_at(end_ - 1).rev <= rev, "at", rev.value);
  if (blocks_.empty() || end_ % block_events == 0)
    blocks_.push_back(spare_ ? std::move(spare_) : std::make_unique<block>());
  held_bytes_ += key.first.size() + before.value.size();
  const auto number = end_++;
  auto& state = key.second;
  auto& added = get(number);
  added.key = &key;
  added.before = std::move(before);
  added.rev = rev;
  added.key_bytes = static_cast<std::uint32_t>(key.first.size());
  added.erased = erased;
  added.previous_distance = contains(state.newest_event)
                              ? static_cast<std::uint32_t>(number - state.newest_event)
                              : 0;
  added.next_distance = 0;
  state.newest_event = number;
}

void history::recompute_sums() {
  for (auto number = first_; number != end_; ++number)
    compute_sums(number, content_after(number));
}

/// Computes the event's running sums. `now` is the key's content after the event.
void history::compute_sums(event_number number, const content& now) {
  auto& x = get(number);
  const auto bytes = x.key_bytes + now.value.size() + event_overhead_bytes;
  x.hash_sum = hash_sum_before(number) + event_hash(x.before.hash, now ? now.hash : x.rev.value);
  x.byte_sum = byte_sum_before(number) + bytes;
}

void history::prefetch(event_number from, std::size_t count, std::size_t value_bytes_max) const {
  for (auto number = from; count > 0 && contains(number); ++number, --count) {
    const auto value = event_at(number).before.value.view();
    base::prefetch<base::prefetch_access::write>(value.data(),
                                                 std::min(value.size(), value_bytes_max));
  }
}

void history::drop_first() {
  auto& x = get(first_);
  held_bytes_ -= x.key_bytes + x.before.value.size();
  dropped_hash_sum_ = x.hash_sum;
  dropped_byte_sum_ = x.byte_sum;
  x.before.value = {};
  ++first_;
  if (first_ % block_events != 0)
    return;
  spare_ = std::move(blocks_.front());
  blocks_.pop_front();
}

std::uint64_t history::hash_sum_before(event_number number) const {
  return number == first_ ? dropped_hash_sum_ : event_at(number - 1).hash_sum;
}

std::uint64_t history::byte_sum_before(event_number number) const {
  return number == first_ ? dropped_byte_sum_ : event_at(number - 1).byte_sum;
}

} // namespace quorate::kv
