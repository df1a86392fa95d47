// Range lookup in a map that has a hash index.
//
// Thread safety: a function without shared state.
#pragma once

#include "runtime/kv/history.hpp"
#include "runtime/kv/key_index.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <iterator>
#include <utility>

namespace quorate::kv {

/// Like `find_range(map, keys)`, but O(1) for a single key, the common case in transactional
/// deletes and etcd reads. An empty result may point anywhere.
template <class Map>
auto find_range(Map& map, const key_index<key_map::iterator>& index, const key_range& keys) {
  if (!is_single_key(keys))
    return find_range(map, keys);
  const auto found = index.find_with_fallback(map, keys.from);
  return std::pair{found, found == map.end() ? found : std::next(found)};
}

} // namespace quorate::kv
