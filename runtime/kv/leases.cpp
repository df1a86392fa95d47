#include "runtime/kv/leases.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/kv/internal_keys.hpp"

#include <algorithm>

namespace quorate::kv {

namespace {

std::uint64_t hash_of_lease(lease_id id, std::uint64_t ttl_ms) {
  base::hasher result;
  result.add(id.value);
  result.add(ttl_ms);
  return result.value();
}

/// Returns whether the key starts with `prefix`, an escaped name, and `folder`.
bool is_in_folder(std::string_view key, std::string_view prefix, std::string_view folder) {
  if (key.substr(0, prefix.size()) != prefix)
    return false;
  const auto name_end = key.find('/', prefix.size());
  return name_end != std::string_view::npos && key.substr(name_end, folder.size()) == folder;
}

bool is_retained_key(std::string_view key) {
  return is_in_folder(key, job_key_prefix, "/done/") || is_in_folder(key, entity_keys, "/reply/");
}

} // namespace

/// No key of a user or a process sorts between two retained keys.
bool is_retention_lease(const leases::lease& lease) {
  return !lease.keys.empty() && is_retained_key(**lease.keys.begin())
         && is_retained_key(**lease.keys.rbegin());
}

bool leases::add(lease_id id, std::uint64_t ttl_ms) {
  const bool added = by_id_.try_emplace(id, lease{ttl_ms, {}}).second;
  if (added)
    hash_sum_ += hash_of_lease(id, ttl_ms);
  return added;
}

void leases::remove(lease_id id) {
  const auto found = by_id_.find(id);
  QUORATE_CHECK(found != by_id_.end() && found->second.keys.empty(), "lease", id.value);
  hash_sum_ -= hash_of_lease(id, found->second.ttl_ms);
  by_id_.erase(found);
}

void leases::shorten(lease_id id, std::uint64_t ttl_ms) {
  const auto found = by_id_.find(id);
  if (found == by_id_.end())
    return;
  auto& stored_ms = found->second.ttl_ms;
  hash_sum_ -= hash_of_lease(id, stored_ms);
  stored_ms = std::min(stored_ms, std::max<std::uint64_t>(ttl_ms, 1));
  hash_sum_ += hash_of_lease(id, stored_ms);
}

const leases::lease* leases::find(lease_id id) const {
  const auto found = by_id_.find(id);
  return found != by_id_.end() ? &found->second : nullptr;
}

void leases::attach(lease_id id, const std::string& key) {
  const auto found = by_id_.find(id);
  QUORATE_CHECK(found != by_id_.end(), "lease", id.value, "key", key);
  found->second.keys.insert(&key);
}

void leases::detach(lease_id id, const std::string& key) {
  const auto found = by_id_.find(id);
  QUORATE_CHECK(found != by_id_.end(), "lease", id.value, "key", key);
  found->second.keys.erase(&key);
}

void leases::free_some(base::work_budget& budget) {
  for (; !by_id_.empty() && !budget.is_spent(); budget.spend(1)) {
    if (auto& keys = by_id_.begin()->second.keys; !keys.empty())
      keys.erase(keys.begin());
    else
      by_id_.erase(by_id_.begin());
  }
}

} // namespace quorate::kv
