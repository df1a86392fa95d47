// Computes how much memory the allocator uses for the store's keys and values.
#pragma once

#include "runtime/kv/history.hpp"

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace quorate::kv {

/// Rounds a request up to jemalloc's size class: a multiple of 16 bytes, and four classes for each
/// doubling. The classes of other common allocators are finer.
constexpr std::uint64_t size_class_of(std::uint64_t bytes) noexcept {
  constexpr std::uint64_t quantum = 16;
  if (bytes <= 8 * quantum)
    return (bytes + quantum - 1) & ~(quantum - 1);
  const auto step = std::uint64_t{1} << (std::bit_width(bytes - 1) - 3);
  return (bytes + step - 1) & ~(step - 1);
}

/// The sizes of the allocations of a key or of a value. Zero stands for no allocation.
using allocations = std::array<std::uint64_t, 3>;

/// Returns the key's map node and its characters.
constexpr allocations allocations_of_key(std::size_t key_bytes) noexcept {
  constexpr std::uint64_t node_bytes = 128;
  constexpr std::size_t inline_key_bytes_max = 15;
  return {node_bytes, key_bytes > inline_key_bytes_max ? size_class_of(key_bytes + 1) : 0, 0};
}

/// Returns the attachment to a lease, the value, and the handle of a shared value.
inline allocations allocations_of_content(const key_version& content) noexcept {
  constexpr std::uint64_t handle_bytes = 32;
  constexpr std::uint64_t shared_buffer_rest_bytes = 128; // Its counters and its command.
  const std::uint64_t attachment_bytes = content.lease ? 48 : 0;
  const auto bytes = content.value.size();
  if (content.value.is_shared())
    return {attachment_bytes, size_class_of(bytes + shared_buffer_rest_bytes), handle_bytes};
  return {attachment_bytes, bytes > sizeof(char*) ? size_class_of(bytes) : 0, 0};
}

constexpr std::uint64_t total_bytes_of(const allocations& sizes) noexcept {
  return sizes[0] + sizes[1] + sizes[2];
}

/// Includes the key's slots in the hash index.
constexpr std::uint64_t allocated_key_bytes(std::size_t key_bytes) noexcept {
  constexpr std::uint64_t index_bytes = 32;
  return index_bytes + total_bytes_of(allocations_of_key(key_bytes));
}

inline std::uint64_t allocated_content_bytes(const key_version& content) noexcept {
  return total_bytes_of(allocations_of_content(content));
}

/// Counts the small allocations that were freed, and that no allocation of the same size class has
/// reused. Their pages may stay resident, because they also hold live data.
class heap_holes {
public:
  /// Larger allocations have pages of their own.
  static constexpr std::uint64_t small_bytes_max = 14 << 10;

  void on_freed(const allocations& sizes) noexcept {
    for (const auto size : sizes)
      if (size != 0 && size <= small_bytes_max) {
        ++counts_[class_index_of(size)];
        bytes_ += size;
      }
  }
  void on_allocated(const allocations& sizes) noexcept {
    for (const auto size : sizes)
      if (size != 0 && size <= small_bytes_max && counts_[class_index_of(size)] != 0) {
        --counts_[class_index_of(size)];
        bytes_ -= size;
      }
  }
  std::uint64_t bytes() const noexcept {
    return bytes_;
  }

private:
  /// The position and the value of its three highest bits identify a size class.
  static constexpr std::size_t class_index_of(std::uint64_t size) noexcept {
    const auto shift = static_cast<std::size_t>(std::bit_width(size) - 3);
    return 4 * (shift - 2) + (size >> shift & 3);
  }

  std::array<std::uint64_t, 40> counts_{};
  std::uint64_t bytes_ = 0;
};

/// jemalloc adds a page to each large allocation. Other allocators don't, so the page isn't
/// counted.
inline std::uint64_t padding_bytes_of(const key_version& content) noexcept {
  constexpr std::uint64_t page_bytes = 4'096;
  return allocations_of_content(content)[1] > heap_holes::small_bytes_max ? page_bytes : 0;
}

} // namespace quorate::kv
