// Callers of shards, each of which makes its next call when the one before is answered.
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

/// Their calls, each for a key of its own, begin with this object. Its callbacks run on threads of
/// the library.
///
/// Thread safety: none.
class callers {
public:
  callers(const shards& to, std::size_t count, std::size_t input_bytes);
  /// As `stop`.
  ~callers();
  callers(const callers&) = delete;
  callers& operator=(const callers&) = delete;

  /// Lets them end their last calls. How long each call has taken, in nanoseconds. Throws
  /// `std::runtime_error` if one has failed.
  histogram stop();

private:
  struct caller {
    std::string key;
    histogram times_ns;
    std::chrono::steady_clock::time_point started_at;
    error failure;
    std::promise<void> ended;
  };

  void start_next(caller& sender);
  void wait();

  const shards& shards_;
  const std::string input_;
  std::atomic<bool> stopping_{false};
  std::vector<std::unique_ptr<caller>> callers_;
};

} // namespace quorate::bench
