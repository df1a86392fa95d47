// The store's snapshot formats. Format 1 (release 0.1.0) holds the keys. Format 2 adds the readable
// events. As in memory, each event holds its key's previous content, so the writer can scan the
// events sequentially. Format 3 adds the revision at which the on-disk history starts. This file
// writes them, and store_loader.cpp reads them.
#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/image_format.hpp"
#include "runtime/kv/store.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace quorate::kv {

namespace {

using image_format::record_tag;
using image_format::write_key_version;

void write_tag(base::encoder& out, record_tag tag) {
  out.value(static_cast<std::uint8_t>(tag));
}

constexpr std::size_t snapshot_header_bytes_max = 96;
constexpr std::size_t encoded_lease_bytes_max = 20;
constexpr std::size_t record_overhead_max = 1 + 3 + 4 + 5 * 10; // Tag, lengths and numbers.
/// A snapshot step ends after skipping this many keys that were absent when the snapshot started.
constexpr std::size_t skipped_keys_per_step_max = 1'000;
/// A snapshot step ends after visiting this many events, because each visit is a cache miss.
constexpr std::size_t visited_events_per_step_max = 500;
constexpr event_number prefetch_batch_size = 16;
/// Maximum number of bytes prefetched per value. The hardware prefetcher loads the rest.
constexpr std::size_t prefetch_bytes_max = 256;
constexpr auto no_byte_limit = std::numeric_limits<std::size_t>::max();

} // namespace

std::size_t store::estimated_snapshot_bytes() const noexcept {
  // An average; `record_overhead_max` is the upper bound.
  constexpr std::size_t typical_record_overhead = 16;
  const auto events = history_.end_event_number() - history_.first_event_number();
  return key_value_bytes_ + history_.retained_bytes()
         + (live_keys_.size() + events) * typical_record_overhead;
}

std::size_t store::snapshot_bytes_max() const noexcept {
  const auto events = history_.end_event_number() - history_.first_event_number();
  return snapshot_header_bytes_max + leases_.size() * encoded_lease_bytes_max + key_value_bytes_
         + history_.retained_bytes()
         + (live_keys_.size() + tombstones_.size() + events) * record_overhead_max;
}

/// Starts a snapshot of the current state.
store::snapshot_cursor store::make_snapshot_cursor() const {
  snapshot_cursor out;
  out.with_history = has_history();
  out.end_event = history_.end_event_number();
  out.next_event = out.with_history ? first_readable_event_ : out.end_event;
  base::encoder head{out.header};
  if (!out.with_history) {
    head.value(image_format::without_history);
    head.value(current_revision_);
    // The keys aren't encoded as a list, because a store may exceed the limits meant for messages.
    head.value(static_cast<std::uint64_t>(live_keys_.size()));
    return out;
  }
  head.value(archive_bounds_ ? image_format::with_archive : image_format::with_history);
  head.value(current_revision_);
  head.value(compacted_revision_);
  head.value(oldest_event_revision_);
  head.value(history_limit_bytes_);
  if (archive_bounds_) {
    head.value(archive_bounds_->oldest_readable_revision);
    head.value(archive_bounds_->oldest_event_revision);
  }
  if (mutated(mutant::lease_not_in_snapshot)) {
    head.value(std::uint64_t{0});
    return out;
  }
  head.value(static_cast<std::uint64_t>(leases_.size()));
  for (const auto& [id, lease] : leases_.by_id()) {
    head.value(id);
    head.value(lease.ttl_ms);
  }
  return out;
}

/// Writes keys as of the snapshot's start. Returns true when all keys are written.
bool store::write_snapshot_keys(snapshot_cursor& state, std::string& out, std::size_t until) const {
  base::encoder f{out};
  auto live = live_keys_.lower_bound(state.next_key);
  auto tombstone = tombstones_.lower_bound(state.next_key);
  std::size_t skipped_keys = 0;
  std::size_t visited_events = 0;
  while (live != live_keys_.end() || tombstone != tombstones_.end()) {
    const bool is_live = tombstone == tombstones_.end()
                         || (live != live_keys_.end() && live->first < tombstone->first);
    const auto& key = is_live ? *live : *tombstone;
    if (visited_events >= visited_events_per_step_max) {
      state.next_key = key.first;
      return false;
    }
    const auto& item = mutated(mutant::image_of_no_moment)
                         ? key.second.current
                         : history_.content_before(key, state.end_event, visited_events);
    skipped_keys += item ? 0 : 1;
    if (item ? out.size() >= until : skipped_keys == skipped_keys_per_step_max) {
      state.next_key = key.first;
      return false;
    }
    if (item && state.with_history) {
      write_tag(f, record_tag::value);
      f.value(key.first);
      write_key_version(f, item);
    } else if (item) {
      f.value(key.first);
      f.value(item.value.view());
      f.value(item.mod_revision);
    }
    ++(is_live ? live : tombstone);
  }
  if (state.with_history)
    write_tag(f, record_tag::end);
  return true;
}

bool store::write_snapshot_slice(snapshot_cursor& state, std::string& out,
                                 std::size_t until) const {
  out += std::exchange(state.header, {});
  if (!state.all_keys_written && !write_snapshot_keys(state, out, until))
    return false;
  state.all_keys_written = true;
  if (!state.with_history)
    return true;
  base::encoder f{out};
  for (; state.next_event != state.end_event && !mutated(mutant::events_not_in_snapshot);
       ++state.next_event) {
    if (out.size() >= until)
      return false;
    if (state.next_event % prefetch_batch_size == 0)
      history_.prefetch(state.next_event, prefetch_batch_size, prefetch_bytes_max);
    const auto& event = history_.event_at(state.next_event);
    write_tag(f, event.is_deletion ? record_tag::erased : record_tag::value);
    f.value(event.key->first);
    f.value(event.rev);
    write_key_version(f, event.previous_content);
  }
  write_tag(f, record_tag::end);
  return true;
}

void store::save(base::encoder& out) const {
  auto state = make_snapshot_cursor();
  std::string bytes;
  while (!write_snapshot_slice(state, bytes, no_byte_limit)) {
    // Even without a byte limit, a step ends after skipping many keys.
  }
  out.append_encoded(bytes);
}

void store::begin_snapshot() {
  snapshot_cursor_ = make_snapshot_cursor();
}

bool store::continue_snapshot(std::string& out, std::size_t bytes_max) {
  QUORATE_CHECK(snapshot_cursor_.has_value());
  if (!write_snapshot_slice(*snapshot_cursor_, out, out.size() + bytes_max))
    return false;
  snapshot_cursor_.reset();
  return true;
}

} // namespace quorate::kv
