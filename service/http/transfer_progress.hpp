// Detects a client that sends a request or reads a response too slowly.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace quorate::web {

/// Selects the transfers that have stalled. A transfer has stalled if its last progress was before
/// the time for its direction; the default selects none.
struct stall_cutoffs {
  std::chrono::steady_clock::time_point request = std::chrono::steady_clock::time_point::min();
  std::chrono::steady_clock::time_point response = std::chrono::steady_clock::time_point::min();
};

/// Counts only an eighth of a message, and at least 64 KiB, as progress. So a trickle of bytes is a
/// stall, too, and a message that never stalls completes within eight stall timeouts.
///
/// Thread safety: not thread-safe.
class transfer_progress {
public:
  void restart(std::size_t message_bytes = 0) noexcept {
    last_step_at_ = std::chrono::steady_clock::now();
    bytes_ = 0;
    message_bytes_ = message_bytes;
  }
  /// Adds a message to the transfer in progress.
  void extend(std::size_t message_bytes) noexcept {
    message_bytes_ = std::max(message_bytes_, message_bytes);
  }
  void add(std::size_t bytes) noexcept {
    constexpr std::size_t step_bytes_min = std::size_t{64} << 10;
    bytes_ += bytes;
    if (bytes_ >= std::max(step_bytes_min, message_bytes_ / 8))
      restart(message_bytes_);
  }
  bool is_stalled(std::chrono::steady_clock::time_point cutoff) const noexcept {
    return last_step_at_ < cutoff;
  }

private:
  std::chrono::steady_clock::time_point last_step_at_;
  std::size_t bytes_ = 0; ///< Bytes since the last step.
  std::size_t message_bytes_ = 0;
};

} // namespace quorate::web
