// Builds a store by replaying another store's changes with their original revisions.
#include "runtime/base/check.hpp"
#include "runtime/kv/allocated_size.hpp"
#include "runtime/kv/store.hpp"

#include <utility>

namespace quorate::kv {

/// Doesn't attach keys to leases yet, because an old event may refer to an expired lease.
void store::replay_change(std::string_view key, key_version item, revision rev) {
  QUORATE_CHECK(rev && rev >= current_revision_ && leases_.size() == 0, "at", rev.value);
  current_revision_ = revision{rev.value - 1};
  auto found = find_live_key(key);
  if (item) {
    if (found == live_keys_.end())
      found = insert_entry(std::string{key});
    item.hash = hash_of(key, item);
    replace_content(*found, std::move(item));
  } else if (found != live_keys_.end()) {
    remove_entry(found);
  }
  current_revision_ = rev;
}

void store::enable_history_at(revision at) {
  if (has_history())
    return;
  QUORATE_CHECK(at >= current_revision_, "at", at.value);
  current_revision_ = at;
  enable_history();
}

std::size_t store::finish_replay() {
  std::size_t missing_lease_count = 0;
  for (auto& [key, state] : live_keys_) {
    auto& item = state.current;
    if (leases_.find(item.lease) != nullptr) {
      leases_.attach(item.lease, key);
    } else if (item.lease) {
      allocated_bytes_ -= allocated_content_bytes(item);
      item.lease = {};
      allocated_bytes_ += allocated_content_bytes(item);
      key_hash_sum_ -= std::exchange(item.hash, hash_of(key, item));
      key_hash_sum_ += item.hash;
      ++missing_lease_count;
    }
  }
  for (auto number = history_.first_event_number(); history_.contains(number); ++number)
    history_.recompute_running_sums(number);
  return missing_lease_count;
}

} // namespace quorate::kv
