#include "simulation/kernel/thread_stacks.hpp"

#include <sys/mman.h>

namespace quorate::simulated {

namespace {

/// A multiple of the page size on all supported systems.
constexpr std::size_t stack_guard_bytes = std::size_t{64} << 10;

} // namespace

thread_stack thread_stacks::map(std::size_t size) {
  const auto usable = (size + stack_guard_bytes - 1) / stack_guard_bytes * stack_guard_bytes;
  // NOLINTNEXTLINE(performance-no-int-to-ptr): the address is chosen, not derived from an object.
  auto* hint = reinterpret_cast<void*>(next_address_);
  auto* guard = ::mmap(hint, stack_guard_bytes + usable, PROT_NONE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
  if (guard == MAP_FAILED)
    return {};
  next_address_ += stack_guard_bytes + usable;
  const thread_stack stack{static_cast<char*>(guard) + stack_guard_bytes, usable};
  if (::mprotect(stack.base, stack.size, PROT_READ | PROT_WRITE) == 0)
    return stack;
  unmap(stack);
  return {};
}

void thread_stacks::unmap(thread_stack stack) {
  ::munmap(static_cast<char*>(stack.base) - stack_guard_bytes, stack_guard_bytes + stack.size);
}

} // namespace quorate::simulated
