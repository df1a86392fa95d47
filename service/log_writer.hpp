// Writes log lines on a dedicated thread, so that a slow log consumer never blocks callers.
#pragma once

#include <quorate/service/log.hpp>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <thread>

namespace quorate::service {

/// An asynchronous log writer. The destructor writes all lines that are still queued.
///
/// Thread safety: all methods may be called from any thread, except the destructor.
class log_writer {
public:
  explicit log_writer(log_options options);

  log_writer(const log_writer&) = delete;
  log_writer& operator=(const log_writer&) = delete;
  ~log_writer();

  /// Queues a line with the time, the level and `text`. Doesn't block. A dispensable line is
  /// dropped if the queue is half full, so that it displaces no other line.
  void write(log_level level, std::string text, bool is_dispensable = false);

  /// Returns the number of lines dropped because the queue was full. The oldest are dropped first.
  std::uint64_t dropped_count() const noexcept {
    return dropped_count_;
  }

private:
  struct line {
    std::chrono::system_clock::time_point time;
    log_level level = log_level::info;
    std::string text;
  };

  void run();
  void deliver(const line& entry) const;
  std::string format(const line& entry) const;

  const log_options options_;
  std::atomic<std::uint64_t> dropped_count_{0};
  std::mutex mutex_; ///< Guards `pending_` and `is_closing_`.
  std::condition_variable changed_;
  std::deque<line> pending_;
  bool is_closing_ = false;
  std::thread thread_; ///< Declared last, because it uses the other members.
};

} // namespace quorate::service
