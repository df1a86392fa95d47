// Maps the stacks of simulated threads at addresses that are equal in every execution.
//
// A thread's id is an address in its stack. If the system chose that address, a hash table of
// thread ids would have another order in each execution, and a replay could diverge.
#pragma once

#include <cstddef>
#include <cstdint>

namespace quorate::simulated {

/// The usable part of a stack. A guard area lies below `base`.
struct thread_stack {
  void* base = nullptr;
  std::size_t size = 0;
};

class thread_stacks {
public:
  /// Maps a stack of at least `size` bytes. After a failure, `base` is null and `errno` is set.
  thread_stack map(std::size_t size);
  /// The stack's thread must have been joined.
  static void unmap(thread_stack stack);

private:
  /// Only a hint: if the address is in use, the system chooses another address. 128 GiB is far from
  /// the program, the heap and the libraries, and exists even with 39-bit addresses.
  std::uintptr_t next_address_ = std::uintptr_t{128} << 30;
};

} // namespace quorate::simulated
