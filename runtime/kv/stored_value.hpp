// A memory-efficient representation of the store's values, which are numerous and long-lived.
#pragma once

#include "quorate/bytes.hpp"

#include <cstddef>
#include <cstring>
#include <memory>
#include <string_view>
#include <utility>

namespace quorate::kv {

/// A value in the store. A short value is copied into an exact-size allocation, because sharing the
/// buffer of the command that wrote it would cost about 100 more bytes per key (the rest of the
/// command, a reference count and a larger handle). A long value shares that buffer, because
/// copying would cost more.
///
/// Thread safety: not thread-safe. Complexity: O(size) up to `copy_threshold_bytes`, and O(1)
/// beyond.
class stored_value {
public:
  static constexpr std::size_t copy_threshold_bytes = 1'024;

  stored_value() = default;

  // Implicit, so that bytes can be passed wherever a stored value is expected.
  stored_value(const shared_bytes& bytes) : size_(bytes.size()) {
    if (is_shared())
      data_.shared_buffer = new shared_bytes{bytes};
    else
      init_with_copy(bytes.view());
  }

  static stored_value copy_of(std::string_view bytes) {
    if (bytes.size() > copy_threshold_bytes)
      return shared_bytes::copy_of(bytes);
    stored_value out;
    out.init_with_copy(bytes);
    return out;
  }

  stored_value(const stored_value& other)
    : stored_value(other.is_shared() ? stored_value{*other.data_.shared_buffer}
                                     : copy_of(other.view())) {
    // nop
  }
  stored_value(stored_value&& other) noexcept
    : data_(other.data_),
      size_(std::exchange(other.size_, 0)) {
    // nop
  }
  stored_value& operator=(stored_value other) noexcept {
    std::swap(data_, other.data_);
    std::swap(size_, other.size_);
    return *this;
  }
  ~stored_value() {
    if (is_shared())
      delete data_.shared_buffer;
    else if (!is_inline())
      std::allocator<char>{}.deallocate(data_.heap_bytes, size_);
  }

  /// The view is valid until this object is changed, moved or destroyed.
  std::string_view view() const noexcept {
    return is_shared()
             ? data_.shared_buffer->view()
             : std::string_view{is_inline() ? data_.inline_bytes : data_.heap_bytes, size_};
  }
  std::size_t size() const noexcept {
    return size_;
  }
  /// Returns true if `bytes()` shares the buffer instead of copying it.
  bool is_shared() const noexcept {
    return size_ > copy_threshold_bytes;
  }
  /// Returns bytes that may outlive this object, for use in replies.
  shared_bytes bytes() const {
    return is_shared() ? *data_.shared_buffer : shared_bytes::copy_of(view());
  }

private:
  /// `size_` determines the active member.
  union representation {
    char inline_bytes[sizeof(char*)];
    char* heap_bytes;
    const shared_bytes* shared_buffer;
  };

  bool is_inline() const noexcept {
    return size_ <= sizeof(representation::inline_bytes);
  }

  /// Copies `bytes` into this object, which must be empty.
  void init_with_copy(std::string_view bytes) {
    const bool fits = bytes.size() <= sizeof(representation::inline_bytes);
    if (!fits)
      data_.heap_bytes = std::allocator<char>{}.allocate(bytes.size());
    size_ = bytes.size();
    if (!bytes.empty())
      std::memcpy(fits ? data_.inline_bytes : data_.heap_bytes, bytes.data(), bytes.size());
  }

  representation data_{};
  std::size_t size_ = 0;
};

} // namespace quorate::kv
