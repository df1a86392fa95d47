// Writes lines on a thread of its own, so that a slow reader delays nobody.
#pragma once

#include "service/log.hpp"

#include <cstdint>
#include <memory>
#include <string>

namespace quorate::service {

/// The destructor writes all lines that are left.
///
/// Thread safety: all methods may be called from any thread, except the destructor.
class log_writer {
public:
  explicit log_writer(const log_options& options);

  log_writer(const log_writer&) = delete;
  log_writer& operator=(const log_writer&) = delete;
  ~log_writer();

  /// The line begins with the time and the level, and `text` follows. Doesn't block.
  void write(log_level level, std::string text);

  /// How many lines were dropped because too many waited. The oldest are dropped first.
  std::uint64_t dropped_count() const;

private:
  class impl;
  std::unique_ptr<impl> impl_;
};

} // namespace quorate::service
