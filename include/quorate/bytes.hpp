// Bytes that are written once and then shared: a payload passes from log to replicas to storage,
// and a long value on to the store, without being copied.
//
// Thread safety: the bytes are immutable; handles may be copied and dropped on any thread.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace quorate {

class shared_bytes {
public:
  shared_bytes() = default;

  // Not explicit: text becomes bytes wherever bytes are wanted.
  shared_bytes(std::string bytes) : size_(bytes.size()) {
    if (bytes.empty())
      return;
    auto owner = std::make_shared<const std::string>(std::move(bytes));
    const auto* first = owner->data();
    first_ = {owner, first};
  }
  shared_bytes(const char* text) : shared_bytes(std::string{text}) {
    // nop
  }

  /// Bytes of its own.
  static shared_bytes copy_of(std::string_view bytes) {
    shared_bytes out;
    if (bytes.empty())
      return out;
    auto first = std::allocate_shared<char>(with_room<char>{bytes.size()});
    bytes.copy(first.get(), bytes.size());
    out.first_ = std::move(first);
    out.size_ = bytes.size();
    return out;
  }

  std::string_view view() const noexcept {
    return {first_.get(), size_};
  }
  std::size_t size() const noexcept {
    return size_;
  }
  bool empty() const noexcept {
    return size_ == 0;
  }

  /// The same bytes that `part` shows, which lies within this one's: keeps all of them in memory.
  shared_bytes share(std::string_view part) const {
    shared_bytes out;
    if (part.empty())
      return out;
    out.first_ = {first_, part.data()};
    out.size_ = part.size();
    return out;
  }

  friend bool operator==(const shared_bytes& a, const shared_bytes& b) {
    return a.view() == b.view();
  }
  friend bool operator!=(const shared_bytes& a, const shared_bytes& b) {
    return !(a == b);
  }

private:
  /// Gives room for so many bytes behind what is allocated: they lie in one block with their count.
  template <class T>
  struct with_room {
    using value_type = T;

    explicit with_room(std::size_t bytes) noexcept : room(bytes) {
      // nop
    }
    template <class Other>
    with_room(const with_room<Other>& other) noexcept : room(other.room) {
      // nop
    }

    T* allocate(std::size_t count) {
      return static_cast<T*>(::operator new(count * sizeof(T) + room));
    }
    void deallocate(T* block, std::size_t) noexcept {
      ::operator delete(block);
    }
    friend bool operator==(const with_room&, const with_room&) noexcept {
      return true;
    }
    friend bool operator!=(const with_room&, const with_room&) noexcept {
      return false;
    }

    std::size_t room;
  };

  std::shared_ptr<const char> first_; ///< Owns more than it points at.
  std::size_t size_ = 0;
};

} // namespace quorate
