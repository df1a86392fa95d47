// Measures the end of the applied log in bytes.
#pragma once

#include "quorate/types.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>

namespace quorate::driver {

/// Finds the index at which the last N bytes of the applied log start. It sums the entry sizes and
/// samples an index at regular intervals.
///
/// Complexity: O(1) amortized. Memory: 16 bytes for each `step_bytes` of log
/// since the last `last_index_before_tail`.
class log_tail {
public:
  /// `step_bytes` is the sampling interval, and so the precision of `last_index_before_tail`.
  explicit log_tail(std::uint64_t step_bytes) : sample_interval_bytes_(step_bytes) {
    // nop
  }

  /// Records the size of the next applied entry.
  void add(log_index applied, std::size_t bytes) {
    total_bytes_ += bytes;
    if (samples_.empty()
        || total_bytes_ - samples_.back().cumulative_bytes >= sample_interval_bytes_)
      samples_.push_back({applied, total_bytes_});
  }

  /// Returns the index of the last entry that precedes the newest `kept_bytes` bytes of the log, or
  /// zero if there is none. The result never decreases, even if `kept_bytes` grows.
  log_index last_index_before_tail(std::uint64_t kept_bytes) {
    for (; !samples_.empty() && total_bytes_ - samples_.front().cumulative_bytes >= kept_bytes;
         samples_.pop_front())
      last_index_before_tail_ = samples_.front().index;
    return last_index_before_tail_;
  }

private:
  struct sample {
    log_index index{};
    std::uint64_t cumulative_bytes = 0; ///< Total size of the entries up to `index`.
  };

  std::uint64_t sample_interval_bytes_;
  std::uint64_t total_bytes_ = 0; ///< Total size of all added entries.
  std::deque<sample> samples_;
  log_index last_index_before_tail_{};
};

} // namespace quorate::driver
