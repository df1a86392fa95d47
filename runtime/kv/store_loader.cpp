#include "runtime/kv/store_loader.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/kv/allocated_size.hpp"
#include "runtime/kv/image_format.hpp"

#include <iterator>
#include <utility>

namespace quorate::kv {

namespace {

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

bool has_tag(std::uint8_t found, image_format::record_tag tag) noexcept {
  return found == static_cast<std::uint8_t>(tag);
}

} // namespace

bool store_loader::step(base::decoder& in) {
  switch (phase_) {
  case phase::header:
    return read_header(in);
  case phase::keys_without_history:
    return remaining_records_ == 0 ? enter(phase::complete) : read_key_without_history(in);
  case phase::leases:
    return remaining_records_ == 0 ? enter(phase::keys) : read_lease(in);
  case phase::keys:
    return read_key(in);
  case phase::events:
    return read_event(in);
  case phase::running_sums:
    if (!store_.history_.contains(next_event_))
      return enter(phase::verify_keys);
    store_.history_.recompute_running_sums(next_event_++);
    return true;
  case phase::verify_keys:
    if (const auto* entry = next_entry_of(store_.live_keys_))
      return verify_key(in, *entry);
    return enter(phase::verify_tombstones);
  case phase::verify_tombstones:
    if (const auto* entry = next_entry_of(store_.tombstones_))
      return store_.history_.event_at(entry->second.newest_event).is_deletion
             || in.fail("a key lacks what an event gave it");
    return enter(phase::complete);
  case phase::complete:
    break;
  }
  return true;
}

bool store_loader::read_header(base::decoder& in) {
  std::uint16_t format = 0;
  if (!in.value(format))
    return false;
  if (format < image_format::without_history || format > image_format::with_archive)
    return in.fail("a store of the unknown format " + std::to_string(format));
  if (!in.value(store_.current_revision_))
    return false;
  if (format == image_format::without_history)
    return in.value(remaining_records_) && enter(phase::keys_without_history);
  if (!in.value(store_.compacted_revision_) || !in.value(store_.oldest_event_revision_)
      || !in.value(store_.history_limit_bytes_)
      || (format == image_format::with_archive && !read_archive_bounds(in))
      || !in.value(remaining_records_))
    return false;
  if (remaining_records_ > limits::leases_max)
    return in.fail("there are more leases than allowed");
  newest_event_revision_ = store_.oldest_event_revision_;
  if (!newest_event_revision_ || store_.compacted_revision_ > newest_event_revision_
      || newest_event_revision_.value > store_.current_revision_.value + 1)
    return in.fail("history begins where the store has never been");
  return enter(phase::leases);
}

bool store_loader::read_archive_bounds(base::decoder& in) {
  auto& first = store_.archive_bounds_.emplace(store::archive_bounds{});
  if (!in.value(first.oldest_readable_revision) || !in.value(first.oldest_event_revision))
    return false;
  return (first.oldest_event_revision
          && first.oldest_readable_revision <= first.oldest_event_revision
          && first.oldest_readable_revision <= store_.compacted_revision_
          && first.oldest_event_revision <= store_.oldest_event_revision_)
         || in.fail("the history on disks doesn't begin before that in memory");
}

bool store_loader::read_key_without_history(base::decoder& in) {
  std::string key;
  key_version content;
  if (!in.value(key) || !read_value(in, content.value) || !in.value(content.mod_revision))
    return false;
  content.create_revision = content.mod_revision;
  content.version = 1;
  --remaining_records_;
  return add_key(in, std::move(key), std::move(content));
}

bool store_loader::read_lease(base::decoder& in) {
  lease_id id;
  std::uint64_t ttl_ms = 0;
  if (!in.value(id) || !in.value(ttl_ms))
    return false;
  --remaining_records_;
  return (id && store_.leases_.add(id, ttl_ms)) || in.fail("a lease has no id of its own");
}

bool store_loader::read_key(base::decoder& in) {
  std::uint8_t tag = 0;
  if (!in.value(tag))
    return false;
  if (has_tag(tag, image_format::record_tag::end))
    return enter(phase::events);
  if (!has_tag(tag, image_format::record_tag::value))
    return in.fail("there is no such part of a store");
  std::string key;
  key_version content;
  return in.value(key) && read_key_version(in, content)
         && add_key(in, std::move(key), std::move(content));
}

/// Fails unless the keys arrive in ascending order.
bool store_loader::add_key(base::decoder& in, std::string&& key, key_version&& content) {
  auto& keys = store_.live_keys_;
  if (!content || content.mod_revision > store_.current_revision_)
    return in.fail("a value has a revision that the store hasn't reached");
  if (key.empty())
    return in.fail("a key is empty");
  if (!keys.empty() && keys.rbegin()->first >= key)
    return in.fail("the keys don't ascend");
  const auto entry = keys.try_emplace(keys.end(), std::move(key));
  content.hash = store::hash_of(entry->first, content);
  store_.key_value_bytes_ += entry->first.size() + content.value.size();
  store_.allocated_bytes_ += allocated_key_bytes(entry->first.size())
                             + allocated_content_bytes(content);
  store_.padding_bytes_ += padding_bytes_of(content);
  store_.key_hash_sum_ += content.hash;
  entry->second.current = std::move(content);
  store_.live_key_index_.insert(entry);
  return true;
}

/// Also checks that the event's previous content matches its key's preceding event.
bool store_loader::read_event(base::decoder& in) {
  std::uint8_t tag = 0;
  if (!in.value(tag))
    return false;
  if (has_tag(tag, image_format::record_tag::end))
    return enter(phase::running_sums);
  const bool erased = has_tag(tag, image_format::record_tag::erased);
  if (!erased && !has_tag(tag, image_format::record_tag::value))
    return in.fail("there is no such part of a store");
  std::string key;
  revision rev;
  key_version before;
  if (!in.value(key) || !in.value(rev) || !read_key_version(in, before))
    return false;
  if (key.empty() || rev < newest_event_revision_ || rev > store_.current_revision_)
    return in.fail("an event doesn't fit those before it");
  newest_event_revision_ = rev;
  auto found = store_.find_live_key(key);
  if (found == store_.live_keys_.end()) {
    const auto [tombstone, is_new] = store_.tombstones_.try_emplace(std::move(key));
    if (is_new)
      store_.tombstone_index_.insert(tombstone);
    found = tombstone;
  }
  auto& history = store_.history_;
  const auto last = found->second.newest_event;
  const bool fits = last == 0 ? before.mod_revision < store_.oldest_event_revision_
                    : history.event_at(last).is_deletion
                      ? !before
                      : before.mod_revision == history.event_at(last).rev;
  if (!fits || (erased && !before))
    return in.fail("an event doesn't fit the one before it of its key");
  if (before)
    before.hash = store::hash_of(found->first, before);
  history.restore_event(*found, std::move(before), rev, erased);
  return true;
}

/// Checks that the key's content matches its newest event, and attaches the key to its lease.
bool store_loader::verify_key(base::decoder& in, const key_entry& entry) {
  const auto& [key, state] = entry;
  const auto* newest = state.newest_event != 0 ? &store_.history_.event_at(state.newest_event)
                                               : nullptr;
  if (newest != nullptr ? newest->rev != state.current.mod_revision || newest->is_deletion
                        : state.current.mod_revision >= store_.oldest_event_revision_)
    return in.fail("a key has what no event gave it");
  if (!state.current.lease)
    return true;
  if (store_.leases_.find(state.current.lease) == nullptr)
    return in.fail("a key is attached to a lease that doesn't exist");
  store_.leases_.attach(state.current.lease, key);
  return true;
}

/// Iterates over `keys`. Returns null at the end, and starts over with the next call.
const key_entry* store_loader::next_entry_of(const key_map& keys) {
  const auto next = last_verified_ ? std::next(*last_verified_) : keys.begin();
  last_verified_ = next != keys.end() ? std::optional{next} : std::nullopt;
  return last_verified_ ? &*next : nullptr;
}

// -- loading in one call --------------------------------------------------------------------------

bool store::load(base::decoder& in) {
  store_loader loader;
  while (!loader.is_complete())
    if (!loader.step(in))
      return false;
  *this = loader.take();
  return true;
}

result<store> store::load(std::string_view in) {
  return base::decode<store>(in);
}

} // namespace quorate::kv
