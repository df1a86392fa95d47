#include "simulation/runner/heap.hpp"

#include <malloc.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>

/// The end of the program's static data, after which the heap starts; see end(3).
extern "C" char quorate_end_of_data __asm__("_end");

namespace quorate::simulated {

namespace {

/// Allocates a block permanently, and returns its address. Leak checkers can reach the block.
std::uintptr_t occupy(std::size_t size) {
  static void* volatile last_block = nullptr;
  auto* block = static_cast<void**>(::malloc(size));
  if (block != nullptr) {
    *block = last_block;
    last_block = static_cast<void*>(block);
  }
  return reinterpret_cast<std::uintptr_t>(block);
}

} // namespace

void normalize_heap() {
  // All threads and sizes use one contiguous heap, and its remaining space affects no address.
  ::mallopt(M_ARENA_MAX, 1);
  ::mallopt(M_MMAP_MAX, 0);
  ::mallopt(M_MXFAST, 0);
  const auto heap_begin = reinterpret_cast<std::uintptr_t>(&quorate_end_of_data);
  const auto heap_end = reinterpret_cast<std::uintptr_t>(::sbrk(0));
  const auto fill_holes = [&](std::size_t size) {
    constexpr int cached_blocks_max = 7; // The thread cache may have blocks of other arenas.
    for (int i = 0; i < cached_blocks_max; ++i)
      occupy(size);
    auto address = occupy(size);
    while (address > heap_begin && address < heap_end)
      address = occupy(size);
    return address;
  };
  // The thread cache has a list for each of these small sizes.
  constexpr std::size_t size_step = 16;
  constexpr std::size_t smallest_size = 24;
  constexpr std::size_t largest_cached_size = 1'032;
  for (auto size = largest_cached_size; size > smallest_size; size -= size_step)
    fill_holes(size);
  // Aligned allocations depend on the offset within a page.
  constexpr std::size_t page_size = 4'096;
  occupy(2 * page_size - fill_holes(smallest_size) % page_size);
}

} // namespace quorate::simulated
