// Closed-loop load on shards: each caller sends its next call when the previous call completes.
#pragma once

#include "quorate/shards.hpp"
#include "bench/kv_load/histogram.hpp"

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <vector>

namespace quorate::bench {

/// The constructor starts the callers, each with a distinct key. Callbacks run on library threads.
///
/// Thread safety: not thread-safe.
class callers {
public:
  callers(const shards& to, std::size_t count, std::size_t input_bytes);
  /// Waits for the calls in flight.
  ~callers();
  callers(const callers&) = delete;
  callers& operator=(const callers&) = delete;

  /// Waits for the calls in flight and returns all latencies in nanoseconds. Throws
  /// `std::runtime_error` if a call failed.
  histogram stop();

private:
  struct caller {
    std::string key;
    histogram latencies_ns;
    std::chrono::steady_clock::time_point started_at;
    error failure;
    std::promise<void> finished_promise;
  };

  void send_next_call(caller& sender);
  void stop_and_wait();

  const shards& shards_;
  const std::string call_payload_;
  std::atomic<bool> stopping_{false};
  std::vector<std::unique_ptr<caller>> callers_;
};

} // namespace quorate::bench
