// The baseline for shard calls: a TCP echo server in a child process.
#pragma once

#include "bench/own_process.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace quorate::bench {

/// Thread safety: not thread-safe.
class echo {
public:
  /// Forks the server process, so construct this object before any thread starts. Throws
  /// `std::runtime_error` if connecting fails.
  echo();
  ~echo();
  echo(const echo&) = delete;
  echo& operator=(const echo&) = delete;

  /// Sends `bytes` and waits for the complete echo.
  void send_and_wait(const std::string& bytes);

private:
  std::optional<child_process> server_;
  int socket_ = -1;
};

} // namespace quorate::bench
