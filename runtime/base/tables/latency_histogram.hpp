// A histogram of durations, exported as a pair of metrics.
#pragma once

#include "runtime/base/tables/metrics.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <string>
#include <vector>

namespace quorate::base {

/// Thread safety: not thread-safe.
class latency_histogram {
public:
  void record(std::uint64_t duration_us) {
    const auto bucket = std::lower_bound(bucket_bounds_us.begin(), bucket_bounds_us.end(),
                                         duration_us)
                        - bucket_bounds_us.begin();
    ++counts_[static_cast<std::size_t>(bucket)];
    sum_us_ += duration_us;
  }

  std::uint64_t count() const {
    return std::accumulate(counts_.begin(), counts_.end(), std::uint64_t{0});
  }

  /// Appends the cumulative buckets, then the sum.
  void export_counters(std::vector<counter>& counters, metric buckets, metric sum) const {
    std::uint64_t cumulative = 0;
    for (std::size_t i = 0; i < counts_.size(); ++i) {
      cumulative += counts_[i];
      append_counter(counters, buckets, cumulative,
                     i < bucket_bounds_us.size() ? std::to_string(bucket_bounds_us[i]) : "inf");
    }
    append_counter(counters, sum, sum_us_);
  }

private:
  /// Bucket bounds, ranging from an in-memory operation to the default election timeout.
  static constexpr std::array<std::uint64_t, 13> bucket_bounds_us{
    50, 100, 250, 500, 1'000, 2'500, 5'000, 10'000, 25'000, 50'000, 100'000, 250'000, 1'000'000};

  std::array<std::uint64_t, bucket_bounds_us.size() + 1> counts_{};
  std::uint64_t sum_us_ = 0;
};

} // namespace quorate::base
