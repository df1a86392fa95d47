// The store's snapshot formats. Format 1 (release 0.1.0) holds the keys. Format 2 adds the readable
// events. As in memory, each event holds its key's previous content, so the writer can scan the
// events sequentially. Format 3 adds the revision at which the on-disk history starts.
#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"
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

bool read_value(base::decoder& in, stored_value& x) {
  std::string_view found;
  if (!in.read_string_view(found))
    return false;
  x = stored_value::copy_of(found);
  return true;
}

bool read_key_version(base::decoder& in, key_version& x) {
  if (!in.value(x.mod_revision) || !x)
    return !in.failed();
  return read_value(in, x.value) && in.value(x.create_revision) && in.value(x.version)
         && in.value(x.lease)
         && ((x.create_revision && x.create_revision <= x.mod_revision && x.version != 0)
             || in.fail("a value has revisions that don't fit"));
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

// -- writing --------------------------------------------------------------------------------------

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

// -- reading --------------------------------------------------------------------------------------

bool store::load(base::decoder& in) {
  store loaded;
  std::uint16_t format = 0;
  if (!in.value(format))
    return false;
  if (format < image_format::without_history || format > image_format::with_archive)
    return in.fail("a store of the unknown format " + std::to_string(format));
  if (!(format == image_format::without_history
          ? loaded.load_without_history(in)
          : loaded.load_with_history(in, format == image_format::with_archive)))
    return false;
  *this = std::move(loaded);
  return true;
}

bool store::load_without_history(base::decoder& in) {
  revision last;
  std::uint64_t count = 0;
  if (!in.value(last) || !in.value(count))
    return false;
  for (std::uint64_t i = 0; i < count; ++i) {
    std::string key;
    key_version item;
    if (!in.value(key) || !read_value(in, item.value) || !in.value(item.mod_revision))
      return false;
    if (!item.mod_revision || item.mod_revision > last)
      return in.fail("a value has a revision that the store hasn't reached");
    item.create_revision = item.mod_revision;
    item.version = 1;
    if (!append_loaded_key(in, std::move(key), std::move(item)))
      return false;
  }
  current_revision_ = last;
  return true;
}

/// Adds a key read from a snapshot. Fails unless the keys arrive in ascending order.
bool store::append_loaded_key(base::decoder& in, std::string&& key, key_version&& fresh) {
  if (key.empty())
    return in.fail("a key is empty");
  if (!live_keys_.empty() && live_keys_.rbegin()->first >= key)
    return in.fail("the keys don't ascend");
  const auto entry = live_keys_.try_emplace(live_keys_.end(), std::move(key));
  fresh.hash = hash_of(entry->first, fresh);
  key_value_bytes_ += entry->first.size() + fresh.value.size();
  key_hash_sum_ += fresh.hash;
  entry->second.current = std::move(fresh);
  live_key_index_.insert(entry);
  return true;
}

bool store::load_archive_bounds(base::decoder& in) {
  auto& first = archive_bounds_.emplace(archive_bounds{});
  if (!in.value(first.oldest_readable_revision) || !in.value(first.oldest_event_revision))
    return false;
  return (first.oldest_event_revision
          && first.oldest_readable_revision <= first.oldest_event_revision
          && first.oldest_readable_revision <= compacted_revision_
          && first.oldest_event_revision <= oldest_event_revision_)
         || in.fail("the history on disks doesn't begin before that in memory");
}

bool store::load_with_history(base::decoder& in, bool with_archive) {
  if (!in.value(current_revision_) || !in.value(compacted_revision_)
      || !in.value(oldest_event_revision_) || !in.value(history_limit_bytes_)
      || (with_archive && !load_archive_bounds(in)) || !load_leases(in) || !load_keys(in))
    return false;
  if (!oldest_event_revision_ || compacted_revision_ > oldest_event_revision_
      || oldest_event_revision_.value > current_revision_.value + 1)
    return in.fail("history begins where the store has never been");
  if (!load_events(in))
    return false;
  for (const auto& [key, state] : live_keys_) {
    const bool has_event = state.newest_event != 0;
    if (has_event ? history_.event_at(state.newest_event).rev != state.current.mod_revision
                      || history_.event_at(state.newest_event).is_deletion
                  : state.current.mod_revision >= oldest_event_revision_)
      return in.fail("a key has what no event gave it");
    if (!state.current.lease)
      continue;
    if (leases_.find(state.current.lease) == nullptr)
      return in.fail("a key is attached to a lease that doesn't exist");
    leases_.attach(state.current.lease, key);
  }
  for (const auto& [key, state] : tombstones_)
    if (!history_.event_at(state.newest_event).is_deletion)
      return in.fail("a key lacks what an event gave it");
  return true;
}

bool store::load_leases(base::decoder& in) {
  std::uint64_t count = 0;
  if (!in.value(count))
    return false;
  if (count > limits::leases_max)
    return in.fail("there are more leases than allowed");
  for (std::uint64_t i = 0; i < count; ++i) {
    lease_id id;
    std::uint64_t ttl_ms = 0;
    if (!in.value(id) || !in.value(ttl_ms))
      return false;
    if (!id || !leases_.add(id, ttl_ms))
      return in.fail("a lease has no id of its own");
  }
  return true;
}

bool store::load_keys(base::decoder& in) {
  std::uint8_t next = 0;
  while (in.value(next) && next == static_cast<std::uint8_t>(record_tag::value)) {
    std::string key;
    key_version item;
    if (!in.value(key) || !read_key_version(in, item))
      return false;
    if (!item || item.mod_revision > current_revision_)
      return in.fail("a value has a revision that the store hasn't reached");
    if (!append_loaded_key(in, std::move(key), std::move(item)))
      return false;
  }
  return !in.failed() && (next == 0 || in.fail("there is no such part of a store"));
}

/// Loads the events, and checks that each event's previous content matches its key's preceding
/// event.
bool store::load_events(base::decoder& in) {
  auto newest = oldest_event_revision_;
  std::uint8_t next = 0;
  while (in.value(next) && next != static_cast<std::uint8_t>(record_tag::end)) {
    const bool erased = next == static_cast<std::uint8_t>(record_tag::erased);
    if (!erased && next != static_cast<std::uint8_t>(record_tag::value))
      return in.fail("there is no such part of a store");
    std::string key;
    revision rev;
    key_version before;
    if (!in.value(key) || !in.value(rev) || !read_key_version(in, before))
      return false;
    if (key.empty() || rev < newest || rev > current_revision_)
      return in.fail("an event doesn't fit those before it");
    newest = rev;
    const auto found = find_live_key(key);
    if (found == live_keys_.end() && tombstones_.count(key) == 0)
      tombstone_index_.insert(tombstones_.try_emplace(key).first);
    auto& entry = found != live_keys_.end() ? *found : *tombstones_.find(key);
    const auto last = entry.second.newest_event;
    const bool fits = last == 0 ? before.mod_revision < oldest_event_revision_
                      : history_.event_at(last).is_deletion
                        ? !before
                        : before.mod_revision == history_.event_at(last).rev;
    if (!fits || (erased && !before))
      return in.fail("an event doesn't fit the one before it of its key");
    if (before)
      before.hash = hash_of(entry.first, before);
    history_.restore_event(entry, std::move(before), rev, erased);
  }
  history_.recompute_running_sums();
  return !in.failed();
}

result<store> store::load(std::string_view in) {
  return base::decode<store>(in);
}

} // namespace quorate::kv
