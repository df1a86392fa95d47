// A node's metrics over the last ten minutes, at one sample per second.
#pragma once

#include "service/json.hpp"

#include <quorate/status.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <vector>

namespace quorate::service {

/// One second's metrics for the dashboard's charts. Unknown values are unset, and appear as gaps.
struct live_sample {
  std::optional<double> writes_per_second;       ///< Cluster-wide writes per second.
  std::optional<double> reads_per_second;        ///< Reads per second that this node served.
  std::optional<std::uint64_t> read_latency_us;  ///< How long a linearizable read took.
  std::optional<std::uint64_t> sync_latency_us;  ///< The median latency of disk syncs.
  std::optional<std::uint64_t> replication_lag;  ///< How many entries the slowest member is behind.
  std::optional<std::uint64_t> write_latency_us; ///< The mean latency of the writes that this node
                                                 ///< served.
};

json sample_json(const live_sample& x);

/// Thread safety: all methods may be called from any thread.
class sample_history {
public:
  static constexpr std::size_t samples_max = 600;

  /// Sets the read latency and replication lag for the next sample. Both are measured only while a
  /// dashboard is open.
  void set_read_latency_and_lag(std::optional<std::uint64_t> read_us, std::uint64_t lag);
  /// Returns whether the current second has no sample yet.
  bool is_sample_due(std::chrono::steady_clock::time_point now) const;
  /// Computes a sample from `status`, stores it and returns it. Seconds that were skipped since the
  /// previous sample are filled with empty samples.
  live_sample add(const node_status& status, std::chrono::steady_clock::time_point now);

  /// Returns all samples as one array per metric, oldest first.
  json time_series_json() const;

private:
  struct counter_totals {
    std::chrono::steady_clock::time_point time;
    std::uint64_t revision = 0;
    std::uint64_t reads = 0;
    std::vector<std::uint64_t> sync_latency_buckets; ///< One count per histogram bucket.
    std::uint64_t writes = 0;
    std::uint64_t write_us = 0;
  };

  mutable std::mutex mutex_;
  std::optional<counter_totals> previous_counts_;
  live_sample next_sample_;
  std::deque<live_sample> samples_;
};

} // namespace quorate::service
