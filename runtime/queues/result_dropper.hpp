// Frees memory for live data by dropping the results of completed jobs. The names of the jobs stay
// for their whole retention, so deduplication isn't affected.
//
// Thread safety: not thread-safe. Complexity: O(keys visited) per call.
#pragma once

#include "runtime/kv/store.hpp"
#include "runtime/queues/transitions.hpp"

#include <cstddef>
#include <cstdint>
#include <string>

namespace quorate::queues {

/// Cycles through the results of all queues in the order of their keys.
class result_dropper {
public:
  /// Adds blocks to `batch` until they free `memory_bytes`, `keys_max` keys have been visited, or
  /// the cycle ends. Returns the number of dropped results.
  std::size_t drop_results(const kv::store& store, std::uint64_t memory_bytes, std::size_t keys_max,
                           txn_builder& batch);

private:
  std::string next_key_; ///< Empty at the start of a cycle.
};

} // namespace quorate::queues
