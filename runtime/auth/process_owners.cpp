#include "runtime/auth/process_owners.hpp"

#include "runtime/base/debug_check.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/kv/internal_keys.hpp"

#include <utility>
#include <variant>

namespace quorate::auth {

bool process_owners::is_entry_vacant(const kv::store& store, const std::string& key) {
  const auto* entry = store.find_content(key);
  return entry == nullptr || !entry->lease;
}

std::vector<std::string> process_owners::find_entries_claimed_by_txn(const kv::store& store,
                                                                     const kv::txn& transaction) {
  std::vector<std::string> out;
  for (const auto& block : transaction.blocks)
    for (const auto* branch : {&block.then, &block.otherwise})
      for (const auto& step : *branch)
        if (const auto* put = std::get_if<kv::put_step>(&step);
            put != nullptr && kv::is_process_key(put->key) && is_entry_vacant(store, put->key))
          out.push_back(put->key);
  return out;
}

void process_owners::record_owner(const kv::store& store, const std::string& key,
                                  const std::string& user) {
  if (is_entry_vacant(store, key))
    return;
  // Cleanup is triggered by replicated state only, so that all replicas remove the same records.
  constexpr std::size_t cleanup_interval = 64;
  if (owners_.size() % cleanup_interval == cleanup_interval - 1)
    remove_owners_of_deleted_keys(store);
  set_owner(key, {user, store.find_content(key)->create_revision});
  check_invariants();
}

void process_owners::check_invariants() const {
  if (!base::should_scan_invariants(owners_.size()))
    return;
  std::uint64_t hash = 0;
  for (const auto& [key, entry] : owners_) {
    QUORATE_CHECK(kv::is_process_key(key), "key", key); // `load` would refuse the snapshot.
    hash += hash_of(key, entry);
  }
  QUORATE_CHECK(hash == hash_sum_, "owners", owners_.size());
}

bool process_owners::is_owner(const kv::store& store, const std::string& key,
                              const std::string& user) const {
  const auto known = owners_.find(key);
  const auto* entry = store.find_content(key);
  return known != owners_.end() && entry != nullptr && known->second.user == user
         && known->second.create_revision == entry->create_revision;
}

void process_owners::set_owner(const std::string& key, owner entry) {
  const auto [it, is_new] = owners_.try_emplace(key);
  hash_sum_ += hash_of(key, entry) - (is_new ? 0 : hash_of(key, it->second));
  it->second = std::move(entry);
}

void process_owners::remove_owners_of_deleted_keys(const kv::store& store) {
  for (auto next = owners_.begin(); next != owners_.end();) {
    if (is_owner(store, next->first, next->second.user)) {
      ++next;
      continue;
    }
    hash_sum_ -= hash_of(next->first, next->second);
    next = owners_.erase(next);
  }
}

std::uint64_t process_owners::hash_of(const std::string& key, const owner& entry) {
  base::hasher out;
  out.add(key);
  out.add(entry.user);
  out.add(entry.create_revision.value);
  return out.value();
}

void process_owners::save(base::encoder& out) const {
  out.value(static_cast<std::uint64_t>(owners_.size()));
  for (const auto& [key, entry] : owners_) {
    out.value(key);
    out.value(entry.user);
    out.value(entry.create_revision);
  }
}

bool process_owners::load(base::decoder& in) {
  *this = {};
  std::uint64_t count = 0;
  if (!in.value(count))
    return false;
  for (std::uint64_t i = 0; i < count; ++i) {
    std::string key;
    owner entry;
    if (!in.value(key) || !in.value(entry.user) || !in.value(entry.create_revision))
      return false;
    if (!kv::is_process_key(key) || (!empty() && key <= owners_.rbegin()->first))
      return in.fail("the owners of presence entries are not in the order of such keys");
    set_owner(key, std::move(entry));
  }
  return !empty() || in.fail("an empty list of owners is not saved");
}

} // namespace quorate::auth
