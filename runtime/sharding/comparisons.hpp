// The conditions under which processes write what they share.
//
// Thread safety: functions without shared state.
#pragma once

#include "quorate/types.hpp"
#include "messages/txn.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <string_view>

namespace quorate::sharding {

/// `at` zero stands for a key that isn't there.
inline kv::comparison created(std::string_view key, kv::relation how, revision at) {
  return {kv::only(key), kv::compared::created, how, at.value, {}};
}

inline kv::comparison hangs_on(std::string_view key, lease_id lease) {
  return {kv::only(key), kv::compared::lease, kv::relation::equal, lease.value, {}};
}

} // namespace quorate::sharding
