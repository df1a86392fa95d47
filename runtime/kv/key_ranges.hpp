// Functions to build and query key ranges.
//
// Thread safety: functions without shared state. Complexity: O(bytes).
#pragma once

#include "messages/txn.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::kv {

/// Returns the range that contains only `key`.
inline key_range single_key(std::string_view key) {
  key_range out{std::string{key}, std::string(key.size() + 1, '\0')};
  key.copy(out.to.data(), key.size());
  return out;
}

/// Returns true if the range covers exactly one key.
inline bool is_single_key(const key_range& x) {
  return x.to.size() == x.from.size() + 1 && x.to.back() == '\0'
         && x.to.compare(0, x.from.size(), x.from) == 0;
}

inline bool in_range(const key_range& keys, std::string_view key) {
  return key >= keys.from && (keys.to.empty() || key < keys.to);
}

/// Returns true if the range can contain no key.
inline bool is_empty(const key_range& x) {
  return !x.to.empty() && x.to <= x.from;
}

/// Returns the begin and end iterators of the map's keys in the range. O(log keys).
template <class Map>
auto find_range(Map& map, const key_range& keys) {
  const auto first = map.lower_bound(keys.from);
  if (keys.to.empty() || first == map.end())
    return std::pair{first, map.end()};
  return std::pair{first, first->first < keys.to ? map.lower_bound(keys.to) : first};
}

/// Returns the range of all keys that start with `prefix`.
inline key_range prefix_range(std::string_view prefix) {
  key_range out{std::string{prefix}, std::string{prefix}};
  while (!out.to.empty() && out.to.back() == '\xFF')
    out.to.pop_back();
  if (!out.to.empty())
    ++out.to.back();
  return out;
}

/// Returns the prefix of a prefix range, or nullopt for any other range.
inline std::optional<std::string_view> prefix_of(const key_range& x) {
  return x.to == prefix_range(x.from).to ? std::optional<std::string_view>{x.from} : std::nullopt;
}

} // namespace quorate::kv
