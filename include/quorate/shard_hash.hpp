// The functions that map keys to shards.
#pragma once

#include <cstdint>

namespace quorate {

/// How a shard set maps keys to shards. Each function gives the same result on all machines and in
/// every release.
enum class shard_hash : std::uint8_t {
  /// 64-bit FNV-1a, modulo the shard count. Keys that repeat a part, such as `tenant/17/db/17`, may
  /// reach only half of the shards.
  fnv1a,
  /// Spreads any set of keys evenly.
  mixed,
};

} // namespace quorate
