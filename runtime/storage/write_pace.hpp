// How fast an engine may write its tables beside the log.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

namespace quorate::storage {

/// A table is written from what was logged seconds ago, so there is time. Written as fast as the
/// disk can, it holds up every sync of the log meanwhile: writers stood still for 50 to 200 ms. So
/// tables get four times the bytes a second that the log has, and `least` where little is written.
///
/// Thread safety: none. Complexity: O(1).
class flush_rate {
public:
  static constexpr std::uint64_t bytes_per_second_min = std::uint64_t{16} << 20;

  /// So many bytes were logged. Returns the pace, in bytes a second, if it is to change: up at
  /// once, down by half at a time.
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
  std::uint64_t window_start_ms_ = 0; ///< Of the present window.
  std::uint64_t window_bytes_ = 0;    ///< Logged in it.
};

} // namespace quorate::storage
