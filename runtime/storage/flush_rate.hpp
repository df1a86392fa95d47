// Computes the rate limit for the engine's background writes of SST files.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

namespace quorate::storage {

/// Flushes aren't urgent, since their data is already in the WAL. Unthrottled, they delayed WAL
/// syncs and stalled writers for 50 to 200 ms. The limit is therefore four times the WAL's write
/// rate, but at least `bytes_per_second_min`.
///
/// Thread safety: not thread-safe. Complexity: O(1).
class flush_rate {
public:
  static constexpr std::uint64_t bytes_per_second_min = std::uint64_t{16} << 20;

  /// Records a WAL write. Returns the new limit in bytes per second if it changed. The limit rises
  /// immediately, and falls by at most half per window.
  std::optional<std::uint64_t> on_wal_write(std::uint64_t bytes, std::uint64_t now_ms) noexcept {
    constexpr std::uint64_t window_ms = 100;
    constexpr std::uint64_t share = 4;
    window_bytes_ += bytes;
    const auto passed_ms = now_ms - window_start_ms_;
    const auto wanted = std::max(bytes_per_second_min,
                                 share * window_bytes_ * 1'000 / std::max(passed_ms, window_ms));
    const auto before = bytes_per_second_;
    if (passed_ms >= window_ms) {
      bytes_per_second_ = std::max(wanted, bytes_per_second_ / 2);
      window_start_ms_ = now_ms;
      window_bytes_ = 0;
    } else {
      bytes_per_second_ = std::max(wanted, bytes_per_second_);
    }
    return bytes_per_second_ != before ? std::optional{bytes_per_second_} : std::nullopt;
  }

private:
  std::uint64_t bytes_per_second_ = bytes_per_second_min;
  std::uint64_t window_start_ms_ = 0;
  std::uint64_t window_bytes_ = 0; ///< Bytes logged in the current window.
};

} // namespace quorate::storage
