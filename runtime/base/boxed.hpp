// A heap-allocated value. Box a large, rare variant alternative so that it doesn't increase the
// size of the small, frequent alternatives.
#pragma once

#include <memory>
#include <utility>

namespace quorate::base {

/// Holds a `T` with value semantics. A moved-from box is empty, and may only be assigned to or
/// destroyed.
template <class T>
class boxed {
public:
  boxed(T x) : value_(std::make_unique<T>(std::move(x))) { // NOLINT(google-explicit-constructor)
  }
  boxed(const boxed& other)
    : value_(other.value_ != nullptr ? std::make_unique<T>(*other.value_) : nullptr) {}
  boxed(boxed&&) noexcept = default;
  boxed& operator=(boxed other) noexcept {
    value_ = std::move(other.value_);
    return *this;
  }
  ~boxed() = default;

  T& operator*() noexcept {
    return *value_;
  }
  const T& operator*() const noexcept {
    return *value_;
  }

private:
  std::unique_ptr<T> value_;
};

} // namespace quorate::base
