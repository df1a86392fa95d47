// A value as the store keeps it, maybe for years and millions of times.
#pragma once

#include "quorate/bytes.hpp"

#include <cstddef>
#include <cstring>
#include <memory>
#include <string_view>
#include <utility>

namespace quorate::kv {

/// A short value is a copy in memory of just its size. To share it with the command that it came in
/// would keep that command, a count of owners, and a wider handle: some 100 bytes more for each
/// key. A long value is shared, because there the copy costs more than that.
///
/// Thread safety: none. Complexity: O(size) up to `copied_max`, and O(1) beyond.
class stored_value {
public:
  static constexpr std::size_t copied_max = 1'024;

  stored_value() = default;

  // Not explicit: a value is stored wherever it is given to a key.
  stored_value(const shared_bytes& bytes) : size_(bytes.size()) {
    if (is_shared())
      data_.shared = new shared_bytes{bytes};
    else
      copy(bytes.view());
  }

  static stored_value copy_of(std::string_view bytes) {
    if (bytes.size() > copied_max)
      return shared_bytes::copy_of(bytes);
    stored_value out;
    out.copy(bytes);
    return out;
  }

  stored_value(const stored_value& other)
    : stored_value(other.is_shared() ? stored_value{*other.data_.shared} : copy_of(other.view())) {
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
      delete data_.shared;
    else if (!is_inline())
      std::allocator<char>{}.deallocate(data_.owned, size_);
  }

  /// Valid until this is changed, moved or destroyed.
  std::string_view view() const noexcept {
    return is_shared() ? data_.shared->view()
                       : std::string_view{is_inline() ? data_.inline_bytes : data_.owned, size_};
  }
  std::size_t size() const noexcept {
    return size_;
  }
  /// Whether `bytes` copies nothing.
  bool is_shared() const noexcept {
    return size_ > copied_max;
  }
  /// For an answer, which may outlive this.
  shared_bytes bytes() const {
    return is_shared() ? *data_.shared : shared_bytes::copy_of(view());
  }

private:
  /// The size says which one it is.
  union representation {
    char inline_bytes[sizeof(char*)];
    char* owned;
    const shared_bytes* shared;
  };

  bool is_inline() const noexcept {
    return size_ <= sizeof(representation::inline_bytes);
  }

  /// This holds nothing yet.
  void copy(std::string_view bytes) {
    const bool fits = bytes.size() <= sizeof(representation::inline_bytes);
    if (!fits)
      data_.owned = std::allocator<char>{}.allocate(bytes.size());
    size_ = bytes.size();
    if (!bytes.empty())
      std::memcpy(fits ? data_.inline_bytes : data_.owned, bytes.data(), bytes.size());
  }

  representation data_{};
  std::size_t size_ = 0;
};

} // namespace quorate::kv
