// Limits the work of one driver step, so that no request delays heartbeats for long.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>

namespace quorate::base {

/// An amount of work, measured in visited keys. A resumable operation stops when the budget is
/// spent, and may exceed the budget by one indivisible unit, such as a large value. The size of a
/// budget never changes the result of an operation.
///
/// Thread safety: not thread-safe.
class work_budget {
public:
  /// Copying or hashing this many bytes costs about as much as visiting a key.
  static constexpr std::size_t bytes_per_key = 256;

  /// Creates a budget that is never spent.
  work_budget() = default;
  explicit work_budget(std::size_t keys_per_step) noexcept
    : keys_per_step_(static_cast<std::int64_t>(std::min<std::size_t>(keys_per_step, unlimited))),
      size_(keys_per_step_) {}

  /// Returns a separate budget of `1 / divisor` of a step, but not more than remains. The caller
  /// charges this budget with what the slice has spent.
  work_budget slice(std::size_t divisor) const noexcept {
    work_budget out = *this;
    out.size_ = std::min(size_ - spent_, std::max<std::int64_t>(
                                           keys_per_step_ / static_cast<std::int64_t>(divisor), 1));
    out.spent_ = 0;
    return out;
  }

  void spend(std::size_t keys, std::size_t bytes = 0) noexcept {
    spent_ += static_cast<std::int64_t>(keys + bytes / bytes_per_key);
  }
  bool is_spent() const noexcept {
    return spent_ >= size_;
  }
  std::size_t spent() const noexcept {
    return static_cast<std::size_t>(spent_);
  }
  /// Returns the size of a whole step, also for a slice.
  std::size_t keys_per_step() const noexcept {
    return static_cast<std::size_t>(keys_per_step_);
  }

private:
  static constexpr std::int64_t unlimited = std::numeric_limits<std::int64_t>::max();

  std::int64_t keys_per_step_ = unlimited;
  std::int64_t size_ = unlimited;
  std::int64_t spent_ = 0;
};

} // namespace quorate::base
