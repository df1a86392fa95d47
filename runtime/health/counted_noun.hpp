// Words a number of things in a health message.
#pragma once

#include <cstdint>
#include <string>

namespace quorate::health {

inline std::string counted_noun(std::uint64_t count, const char* noun) {
  return std::to_string(count) + ' ' + noun + (count == 1 ? "" : "s");
}

} // namespace quorate::health
