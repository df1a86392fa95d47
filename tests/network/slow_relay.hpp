// A slow network, in user space: passes on what two ends say, so many bytes a second.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <thread>
#include <vector>

namespace quorate::network {

/// Listens on loopback, and makes a connection to `target` for each that it takes. The rate is that
/// of each direction, for all connections together.
class slow_relay {
public:
  slow_relay(std::string target, std::size_t bytes_per_second);
  ~slow_relay();

  slow_relay(const slow_relay&) = delete;
  slow_relay& operator=(const slow_relay&) = delete;

  const std::string& address() const noexcept {
    return address_;
  }
  /// From those who connected to it.
  std::size_t bytes_to_target() const noexcept {
    return relayed_bytes_[0];
  }
  std::size_t bytes_from_target() const noexcept {
    return relayed_bytes_[1];
  }

private:
  struct pair {
    int ends[2]; ///< Who connected, and the target.
  };

  void run();
  void accept_one();
  /// What may go that way now; false: one end has closed.
  bool relay(pair& sockets, int from, std::size_t& left);

  const std::string target_;
  const std::size_t bytes_per_ms_;
  int listening_ = -1;
  std::string address_;
  std::vector<pair> pairs_;
  std::atomic<std::size_t> relayed_bytes_[2]{};
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

} // namespace quorate::network
