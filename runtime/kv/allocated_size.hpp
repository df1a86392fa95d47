// Computes how much memory the allocator uses for the store's keys and values.
#pragma once

#include "runtime/kv/history.hpp"

#include <cstddef>
#include <cstdint>

namespace quorate::kv {

/// Rounds a request up to jemalloc's size class: a multiple of 16 bytes, and four classes for each
/// doubling. The classes of other common allocators are finer.
constexpr std::uint64_t size_class_of(std::uint64_t bytes) noexcept {
  constexpr std::uint64_t quantum = 16;
  if (bytes <= 8 * quantum)
    return (bytes + quantum - 1) & ~(quantum - 1);
  const auto step = std::uint64_t{1} << (61 - __builtin_clzll(bytes - 1));
  return (bytes + step - 1) & ~(step - 1);
}

/// Returns the memory of a key's map node, its slots in the hash index, and its characters.
constexpr std::uint64_t allocated_key_bytes(std::size_t key_bytes) noexcept {
  constexpr std::uint64_t node_bytes = 128;
  constexpr std::uint64_t index_bytes = 32;
  constexpr std::size_t inline_key_bytes_max = 15;
  return node_bytes + index_bytes
         + (key_bytes > inline_key_bytes_max ? size_class_of(key_bytes + 1) : 0);
}

/// Returns the memory of a value and of its attachment to a lease.
inline std::uint64_t allocated_content_bytes(const key_version& content) noexcept {
  constexpr std::uint64_t attachment_bytes = 48;
  constexpr std::uint64_t handle_bytes = 32;
  constexpr std::uint64_t shared_buffer_rest_bytes = 128; // Its counters and its command.
  const auto bytes = content.value.size();
  return (content.lease ? attachment_bytes : 0)
         + (content.value.is_shared()
              ? handle_bytes + size_class_of(bytes + shared_buffer_rest_bytes)
            : bytes > sizeof(char*) ? size_class_of(bytes)
                                    : 0);
}

} // namespace quorate::kv
