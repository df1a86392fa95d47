// Turns users' names into the identifiers of a generated document.
//
// Thread safety: a function without shared state.
#pragma once

#include <quorate/durable/description.hpp>

#include <algorithm>
#include <string>

namespace quorate::platform {

/// Adds an entry to `map` whose key is an unused identifier that resembles `name`. Returns the key.
template <class Map>
std::string add_identifier(Map& map, std::string name) {
  std::replace_if(
    name.begin(), name.end(), [](char x) { return !detail::is_identifier_character(x); }, '_');
  while (!map.try_emplace(name).second)
    name += '2';
  return name;
}

} // namespace quorate::platform
