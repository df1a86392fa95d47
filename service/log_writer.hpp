// Writes log lines on a dedicated thread, so that a slow log consumer never blocks callers.
#pragma once

#include "service/log.hpp"

#include <cstdint>
#include <memory>
#include <string>

namespace quorate::service {

/// An asynchronous log writer. The destructor writes all lines that are still queued.
///
/// Thread safety: all methods may be called from any thread, except the destructor.
class log_writer {
public:
  explicit log_writer(const log_options& options);

  log_writer(const log_writer&) = delete;
  log_writer& operator=(const log_writer&) = delete;
  ~log_writer();

  /// Queues a line with the time, the level and `text`. Doesn't block.
  void write(log_level level, std::string text);

  /// Returns the number of lines dropped because the queue was full. The oldest are dropped first.
  std::uint64_t dropped_count() const;

private:
  class impl;
  std::unique_ptr<impl> impl_;
};

} // namespace quorate::service
