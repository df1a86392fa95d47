// What a call is to be compared with: another process that sends back what it gets by a connection.
#pragma once

#include "bench/own_process.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace quorate::bench {

/// Thread safety: none.
class echo {
public:
  /// To be called while this program has no threads. Throws `std::runtime_error` if there can't be
  /// a connection.
  echo();
  ~echo();
  echo(const echo&) = delete;
  echo& operator=(const echo&) = delete;

  /// Returns once as much is back.
  void send_and_wait(const std::string& bytes);

private:
  std::optional<child_process> server_;
  int socket_ = -1;
};

} // namespace quorate::bench
