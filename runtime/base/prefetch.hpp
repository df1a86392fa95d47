// Prefetches memory, so that the cache misses of scattered accesses overlap.
#pragma once

#include <cstddef>

namespace quorate::base {

enum class prefetch_access { read, write };

/// Hints to the CPU that `bytes` bytes at `address` will be accessed soon. The address need not be
/// valid.
template <prefetch_access Use = prefetch_access::read>
void prefetch(const void* address, std::size_t bytes) noexcept {
  constexpr std::size_t line_bytes = 64;
  const auto* first = static_cast<const char*>(address);
  for (std::size_t i = 0; i < bytes; i += line_bytes)
    __builtin_prefetch(first + i, Use == prefetch_access::write ? 1 : 0);
}

} // namespace quorate::base
