// Prefetches memory, so that the cache misses of scattered accesses overlap.
#pragma once

#include <cstddef>

namespace quorate::base {

enum class next_use { read, write };

/// Issues a cheap hint without side effects. The address need not be valid.
template <next_use Use = next_use::read>
void prefetch(const void* address, std::size_t bytes) noexcept {
  constexpr std::size_t line_bytes = 64;
  const auto* first = static_cast<const char*>(address);
  for (std::size_t i = 0; i < bytes; i += line_bytes)
    __builtin_prefetch(first + i, Use == next_use::write ? 1 : 0);
}

} // namespace quorate::base
