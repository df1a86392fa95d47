// Bounds the memory that all connections of a port hold for requests, or for responses.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

namespace quorate::platform {

/// A share of a `byte_budget`, which is released when the last copy is destroyed, on any thread. A
/// reservation may outlive its budget.
using byte_reservation = std::shared_ptr<const void>;

/// Grants a reservation of any size while less than the capacity is in use. So a message that is
/// larger than the capacity isn't starved, and the usage exceeds the capacity by one message per
/// reserving thread at most. Small messages also have a reserve that large messages can't use.
///
/// Reserve a whole message before reading it. Partial messages then never wait for each other.
///
/// Thread safety: all methods may be called from any thread.
class byte_budget {
public:
  static constexpr std::size_t small_message_bytes_max = std::size_t{64} << 10;
  static constexpr std::size_t reserve_bytes_max = std::size_t{32} << 20;

  /// `on_available` is called when the budget stops being exhausted, on the releasing thread.
  explicit byte_budget(std::size_t capacity, std::function<void()> on_available = {})
    : main_(std::make_shared<pool>(capacity, std::move(on_available))),
      reserve_(std::make_shared<pool>(std::min(capacity, reserve_bytes_max), nullptr)) {
    // nop
  }

  /// Returns null if the budget is exhausted.
  byte_reservation try_reserve(std::size_t bytes) const {
    if (!main_->is_exhausted())
      return reserve(bytes);
    if (bytes <= small_message_bytes_max && !reserve_->is_exhausted())
      return std::make_shared<const share>(reserve_, bytes);
    return nullptr;
  }

  /// Accounts for memory that is in use already, even if the budget is exhausted.
  byte_reservation reserve(std::size_t bytes) const {
    return std::make_shared<const share>(main_, bytes);
  }

  /// Returns whether large messages are refused.
  bool is_exhausted() const noexcept {
    return main_->is_exhausted();
  }

private:
  struct pool {
    pool(std::size_t bytes, std::function<void()> callback)
      : capacity(bytes),
        on_available(std::move(callback)) {
      // nop
    }
    bool is_exhausted() const noexcept {
      return used >= capacity;
    }

    const std::size_t capacity;
    const std::function<void()> on_available;
    std::atomic<std::size_t> used{0};
  };

  class share {
  public:
    share(std::shared_ptr<pool> from, std::size_t bytes) : pool_(std::move(from)), bytes_(bytes) {
      pool_->used += bytes_;
    }
    share(const share&) = delete;
    share& operator=(const share&) = delete;
    ~share() {
      const auto before = pool_->used.fetch_sub(bytes_);
      if (before >= pool_->capacity && before - bytes_ < pool_->capacity && pool_->on_available)
        pool_->on_available();
    }

  private:
    const std::shared_ptr<pool> pool_;
    const std::size_t bytes_;
  };

  const std::shared_ptr<pool> main_;
  const std::shared_ptr<pool> reserve_;
};

} // namespace quorate::platform
