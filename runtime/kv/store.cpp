#include "runtime/kv/store.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/prefetch.hpp"
#include "runtime/base/work_meter.hpp"
#include "runtime/kv/allocated_size.hpp"
#include "runtime/kv/validation.hpp"

#include <algorithm>
#include <type_traits>
#include <utility>
#include <variant>

namespace quorate::kv {

// -- single-key operations ------------------------------------------------------------------------

write_result store::apply(write operation) {
  QUORATE_CHECK(check_write(operation), "error", to_string(check_write(operation).error()));
  const auto before = current_revision_;
  const auto newest = history_.end_event_number();
  write_result out;
  std::visit(
    [&](auto& content) {
      const auto found = find_live_key(content.key);
      const auto at = found == live_keys_.end() ? revision{} : found->second.current.mod_revision;
      if (!precondition_holds(content.pre, at)) {
        if (mutated(mutant::refusal_takes_revision))
          ++current_revision_.value;
        out = make_precondition_failure(found);
        return;
      }
      if constexpr (std::is_same_v<std::decay_t<decltype(content)>, put>) {
        put_key(std::move(content.key), found, content.value, {});
        ++current_revision_.value;
      } else if (found != live_keys_.end()) {
        if (!mutated(mutant::erase_keeps_value))
          delete_key(found);
        ++current_revision_.value;
      }
      out.at = current_revision_;
    },
    operation);
  QUORATE_CHECK(current_revision_.value - before.value <= 1, "before", before.value, "now",
                current_revision_.value);
  QUORATE_CHECK(out.at <= current_revision_, "at", out.at.value, "current",
                current_revision_.value);
  free_compacted_after_write(newest);
  return out;
}

bool store::precondition_holds(const precondition& pre, revision found) {
  switch (pre.kind) {
  case condition::none:
    return true;
  case condition::absent:
    return !found;
  case condition::matches:
    return found == pre.expected || mutated(mutant::condition_ignored);
  }
  QUORATE_CHECK(false, "condition", static_cast<int>(pre.kind));
  return false;
}

write_result store::make_precondition_failure(key_map::const_iterator found) const {
  write_result result;
  result.outcome = errc::precondition_failed;
  if (found != live_keys_.end()) {
    result.at = found->second.current.mod_revision;
    result.current = found->second.current.value.bytes();
  }
  return result;
}

read_result store::get(std::string_view key) const {
  read_result result;
  result.store = current_revision_;
  const auto found = live_key_index_.find_with_fallback(live_keys_, key);
  if (found == live_keys_.end())
    return result;
  result.value = found->second.current.value.bytes();
  result.at = found->second.current.mod_revision;
  return result;
}

void store::prefetch(const std::vector<std::string_view>& keys, bool with_values) const {
  constexpr std::size_t value_bytes_max = 256; // The hardware prefetcher loads the rest.
  std::vector<const key_entry*> found;
  found.reserve(keys.size());
  live_key_index_.prefetch(keys, [&](const key_entry& key) {
    base::prefetch(&key, sizeof key);
    found.push_back(&key);
  });
  if (with_values)
    for (const auto* key : found) {
      const auto value = key->second.current.value.view();
      base::prefetch(value.data(), std::min(value.size(), value_bytes_max));
    }
}

// -- writing --------------------------------------------------------------------------------------

key_map::iterator store::find_live_key(std::string_view key) {
  return live_key_index_.find_with_fallback(live_keys_, key);
}

/// Writes a key at the next revision. `found` is the key's entry, or `live_keys_.end()` if the key
/// is absent.
void store::put_key(std::string&& key, key_map::iterator found, stored_value&& value,
                    lease_id lease) {
  key_version fresh;
  fresh.value = std::move(value);
  fresh.mod_revision = next_revision();
  fresh.create_revision = fresh.mod_revision;
  fresh.version = 1;
  fresh.lease = lease;
  if (found == live_keys_.end()) {
    found = insert_entry(std::move(key));
  } else if (has_history()) { // Release 0.1.0 doesn't track versions.
    fresh.create_revision = found->second.current.create_revision;
    fresh.version = found->second.current.version + 1;
    if (!lease && mutated(mutant::lease_takes_what_left_it))
      fresh.lease = found->second.current.lease;
  }
  fresh.hash = hash_of(found->first, fresh);
  reattach_key_to_lease(*found, fresh.lease);
  replace_content(*found, std::move(fresh));
  ++put_count_;
}

void store::delete_key(key_map::iterator found) {
  reattach_key_to_lease(*found, {});
  remove_entry(found);
  ++deletion_count_;
}

/// Creates a live entry for an absent key, reusing its tombstone if there is one.
key_map::iterator store::insert_entry(std::string&& key) {
  const auto known = tombstone_index_.find_with_fallback(tombstones_, key);
  if (known != tombstones_.end())
    tombstone_index_.erase(known);
  else
    holes_.on_allocated(allocations_of_key(key.size()));
  const auto out = known != tombstones_.end()
                     ? live_keys_.insert(tombstones_.extract(known)).position
                     : live_keys_.try_emplace(std::move(key)).first;
  live_key_index_.insert(out);
  live_key_counts_.on_inserted(out->first);
  key_value_bytes_ += out->first.size();
  allocated_bytes_ += allocated_key_bytes(out->first.size());
  return out;
}

void store::remove_entry(key_map::iterator found) {
  replace_content(*found, {});
  key_value_bytes_ -= found->first.size();
  allocated_bytes_ -= allocated_key_bytes(found->first.size());
  live_key_index_.erase(found);
  live_key_counts_.on_erased(found->first);
  if (is_recording_events()) // Ranges are deleted in key order, hence the insertion hint.
    tombstone_index_.insert(tombstones_.insert(tombstones_.end(), live_keys_.extract(found)));
  else
    live_keys_.erase(found);
}

/// Detaches the key from its current lease, and attaches it to `lease` unless that is zero.
void store::reattach_key_to_lease(const key_entry& key, lease_id lease) {
  const auto before = key.second.current.lease;
  if (before == lease)
    return;
  if (before)
    leases_.detach(before, key.first);
  if (lease)
    leases_.attach(lease, key.first);
}

void store::replace_content(key_entry& key, key_version&& fresh) {
  base::measure_work({1, 0, 0});
  auto before = std::exchange(key.second.current, std::move(fresh));
  const auto& now = key.second.current;
  key_hash_sum_ += now.hash - before.hash;
  key_value_bytes_ += now.value.size() - before.value.size(); // Unsigned wraparound is intended.
  allocated_bytes_ += allocated_content_bytes(now) - allocated_content_bytes(before);
  padding_bytes_ += padding_bytes_of(now) - padding_bytes_of(before);
  holes_.on_allocated(allocations_of_content(now));
  if (is_recording_events())
    history_.record_change(key, std::move(before), next_revision());
}

bool store::free_some(base::work_budget& budget) {
  constexpr std::size_t freed_bytes_per_copied_byte = 16;
  unfinished_txn_.reset();
  while (history_.first_event_number() != history_.end_event_number() && !budget.is_spent()) {
    const auto& oldest = history_.event_at(history_.first_event_number());
    budget.spend(1, oldest.previous_content.value.size() / freed_bytes_per_copied_byte);
    history_.drop_oldest_event();
  }
  leases_.free_some(budget);
  for (auto* keys : {&live_keys_, &tombstones_})
    for (auto key = keys->begin(); key != keys->end() && !budget.is_spent(); key = keys->erase(key))
      budget.spend(1, key->second.current.value.size() / freed_bytes_per_copied_byte);
  return !budget.is_spent();
}

// -- observers ------------------------------------------------------------------------------------

std::uint64_t store::allocated_history_bytes() const noexcept {
  constexpr std::uint64_t size_class_waste_divisor = 4;
  const auto bytes = history_.retained_bytes();
  return bytes + bytes / size_class_waste_divisor + tombstones_.size() * allocated_key_bytes(0)
         + (history_.end_event_number() - history_.first_event_number()) * sizeof(event);
}

/// Hashes a key and its content. The create revision, version and lease didn't exist in release
/// 0.1.0, and are hashed only if they differ from a new key's values. Enabling history therefore
/// changes no hash.
std::uint64_t store::hash_of(std::string_view key, const key_version& item) {
  base::hasher result;
  result.add(key);
  result.add(item.value.view());
  result.add(item.mod_revision.value);
  if (item.create_revision == item.mod_revision && item.version == 1 && !item.lease)
    return result.value();
  result.add(item.create_revision.value);
  result.add(item.version);
  result.add(item.lease.value);
  return result.value();
}

std::uint64_t store::state_hash_with(const key_digest& keys) const {
  base::hasher result;
  result.add(keys.hash_sum);
  result.add(keys.count);
  result.add(current_revision_.value);
  if (!has_history())
    return result.value();
  result.add(history_.hash_sum_before(history_.end_event_number())
             - history_.hash_sum_before(first_readable_event_));
  result.add(compacted_revision_.value);
  result.add(oldest_event_revision_.value);
  result.add(std::uint64_t{history_limit_bytes_.has_value()});
  result.add(history_limit_bytes_.value_or(0));
  result.add(leases_.hash());
  if (archive_bounds_) { // Keeps the hash compatible with 0.2.0.
    result.add(archive_bounds_->oldest_readable_revision.value);
    result.add(archive_bounds_->oldest_event_revision.value);
  }
  return result.value();
}

} // namespace quorate::kv
