// Sizes the exporter's batches by their duration.
//
// Thread safety: not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace quorate::durable {

class batch_limit {
public:
  explicit batch_limit(std::size_t keys_max) noexcept : keys_max_(keys_max), keys_(keys_max) {
    // nop
  }

  std::size_t keys() const noexcept {
    return keys_;
  }
  /// The limit at most doubles, and only as far as the next batch should meet the target.
  void on_success(std::size_t batch, std::uint64_t elapsed_ms) noexcept {
    const std::size_t fitting = (batch * duration_ms_target + elapsed_ms) / (elapsed_ms + 1);
    keys_ = std::clamp(fitting, keys_, std::min(2 * keys_, keys_max_));
  }
  void on_failure(std::size_t batch) noexcept {
    keys_ = std::max<std::size_t>((batch != 0 ? batch : keys_) / 2, 1);
  }

private:
  static constexpr std::uint64_t duration_ms_target = 5'000; ///< Half of the database's timeout.

  std::size_t keys_max_;
  std::size_t keys_;
};

} // namespace quorate::durable
