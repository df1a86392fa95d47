// Admits the requests that need a thread, by the rule for calls (ADR 53), and runs them.
#pragma once

#include "platform/mutex.hpp"
#include "platform/task_pool.hpp"
#include "runtime/sharding/calls/queue_forecast.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace quorate::service {

/// Thread safety: all methods may be called from any thread, and only `stop` blocks.
class blocking_queue {
public:
  /// Exactly one of `run` and `refuse` is called, unless the queue stops. No function may throw.
  struct request {
    std::chrono::milliseconds timeout{}; ///< Counts from `submit`.
    /// Returns the request's age when its caller left, or zero.
    std::function<std::chrono::milliseconds()> left_after;
    std::function<void()> run;
    std::function<void()> refuse;
    /// Is called on another thread if `run` hasn't returned soon after the timeout. May be null.
    std::function<void()> on_overdue;
  };

  explicit blocking_queue(const platform::pool_settings& threads)
    : unqueued_max_(std::min(threads.threads_max, threads.lane_threads_max)),
      threads_(threads) {
    // nop
  }

  /// Refuses a request that wouldn't finish in time, or whose caller leaves before it starts. Each
  /// lane has its own forecast.
  void submit(const std::string& lane, request next);
  /// Waits for the running requests, and discards the others.
  void stop() {
    timer_.stop();
    threads_.stop();
  }

private:
  struct lane_state {
    calls::queue_forecast forecast;
    std::size_t unfinished = 0;
  };
  using lane_iterator = std::map<std::string, lane_state>::iterator;

  struct queued_request {
    request content;
    std::uint64_t queued_ms = 0;
    std::atomic<bool> is_taken{false}; ///< By its thread, or by the timer that refuses it.
  };

  void serve(lane_iterator lane, queued_request& queued);
  void release(lane_iterator lane) QUORATE_REQUIRES(mutex_);
  void watch_running() QUORATE_REQUIRES(mutex_);
  void report_overdue();

  const std::size_t unqueued_max_; ///< This many requests always have a thread.
  platform::mutex mutex_;
  std::size_t unfinished_ QUORATE_GUARDED_BY(mutex_) = 0;
  std::map<std::string, lane_state> lanes_ QUORATE_GUARDED_BY(mutex_); ///< Only the busy lanes.
  std::vector<queued_request*> running_ QUORATE_GUARDED_BY(mutex_);    ///< Those with `on_overdue`.
  bool is_watching_ QUORATE_GUARDED_BY(mutex_) = false;
  platform::task_pool timer_{"q.admission"}; ///< Refuses requests while all threads hang.
  platform::task_pool threads_; ///< Declared last, because its tasks use the other members.
};

} // namespace quorate::service
