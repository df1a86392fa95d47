// Ranges of keys: the usual ones, and what lies in them.
//
// Thread safety: functions without shared state. Complexity: O(bytes).
#pragma once

#include "messages/txn.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::kv {

/// The range of `key` alone.
inline key_range single_key(std::string_view key) {
  return {std::string{key}, std::string{key} + '\0'};
}

/// Whether the range holds one key at most.
inline bool is_one_key(const key_range& x) {
  return x.to.size() == x.from.size() + 1 && x.to.back() == '\0'
         && x.to.compare(0, x.from.size(), x.from) == 0;
}

inline bool in_range(const key_range& keys, std::string_view key) {
  return key >= keys.from && (keys.to.empty() || key < keys.to);
}

/// Nothing can lie in it.
inline bool is_empty(const key_range& x) {
  return !x.to.empty() && x.to <= x.from;
}

/// The first key of a map that lies in the range, and the first behind it. O(log keys).
template <class Map>
auto find_range(Map& map, const key_range& keys) {
  const auto end = keys.to.empty() ? map.end() : map.lower_bound(keys.to);
  return std::pair{is_empty(keys) ? end : map.lower_bound(keys.from), end};
}

/// All keys that begin so.
inline key_range prefix_range(std::string_view prefix) {
  key_range out{std::string{prefix}, std::string{prefix}};
  while (!out.to.empty() && out.to.back() == '\xFF')
    out.to.pop_back();
  if (!out.to.empty())
    ++out.to.back();
  return out;
}

/// What all its keys begin with, if the range is all that do.
inline std::optional<std::string_view> prefix_of(const key_range& x) {
  return x.to == prefix_range(x.from).to ? std::optional<std::string_view>{x.from} : std::nullopt;
}

} // namespace quorate::kv
