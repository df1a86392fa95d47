// Bounds the memory of the events that all watch streams of a port have buffered.
#pragma once

#include <cstddef>

namespace quorate::etcd {

/// Below half of the capacity, every stream may buffer more events. From there on, only streams
/// whose clients have read all responses may, so that stalled clients don't pause the other
/// clients. At the capacity, one stream may still complete its revision, which may have any size.
///
/// Thread safety: not thread-safe. Complexity: O(1).
class event_budget {
public:
  /// A stream's part of the budget. It must be resized to zero before it is destroyed.
  struct share {
    std::size_t bytes = 0;
  };

  explicit event_budget(std::size_t capacity_bytes) : capacity_bytes_(capacity_bytes) {}

  /// While this is true, the port closes streams whose clients have stopped reading.
  bool is_scarce() const noexcept {
    return used_bytes_ >= capacity_bytes_ / 2;
  }

  bool may_grow(const share& stream, bool is_client_waiting) noexcept {
    if (used_bytes_ < capacity_bytes_)
      return is_client_waiting || !is_scarce();
    if (is_client_waiting && stream.bytes != 0 && unlimited_ == nullptr)
      unlimited_ = &stream;
    return is_client_waiting && unlimited_ == &stream;
  }

  void resize(share& stream, std::size_t bytes) noexcept {
    used_bytes_ = used_bytes_ - stream.bytes + bytes;
    stream.bytes = bytes;
    if (bytes == 0 && unlimited_ == &stream)
      unlimited_ = nullptr;
  }

private:
  std::size_t capacity_bytes_;
  std::size_t used_bytes_ = 0;
  const share* unlimited_ = nullptr;
};

} // namespace quorate::etcd
