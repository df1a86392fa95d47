#include "runtime/base/large_pages.hpp"

#include <cstdint>

#ifdef __linux__
#include <sys/mman.h>
#endif

namespace quorate::base {

void reserve_in_large_pages(std::string& buffer, std::size_t bytes) {
  buffer.reserve(bytes);
#ifdef __linux__
  constexpr std::size_t page_bytes = std::size_t{2} << 20;
  const auto address = reinterpret_cast<std::uintptr_t>(buffer.data());
  const auto first = (address + page_bytes - 1) / page_bytes * page_bytes;
  const auto last = (address + buffer.capacity()) / page_bytes * page_bytes;
  if (first < last) // Only a hint, so failure is harmless.
    static_cast<void>(madvise(buffer.data() + (first - address), last - first, MADV_HUGEPAGE));
#endif
}

} // namespace quorate::base
