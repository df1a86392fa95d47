// A bandwidth-limited TCP relay that simulates a slow network.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <thread>
#include <vector>

namespace quorate::network {

/// Listens on loopback, and connects to `target` for each accepted connection. The rate limit
/// applies per direction, across all connections.
class slow_relay {
public:
  slow_relay(std::string target, std::size_t bytes_per_second);
  ~slow_relay();

  slow_relay(const slow_relay&) = delete;
  slow_relay& operator=(const slow_relay&) = delete;

  const std::string& address() const noexcept {
    return address_;
  }
  /// Returns the bytes relayed from the clients to the target.
  std::size_t bytes_to_target() const noexcept {
    return relayed_bytes_[0];
  }
  std::size_t bytes_from_target() const noexcept {
    return relayed_bytes_[1];
  }

private:
  struct socket_pair {
    int fds[2]; ///< The client's socket and the target's socket.
  };

  void run();
  void accept_one();
  /// Relays up to `left` bytes in one direction. Returns false if either side has closed.
  bool relay(socket_pair& sockets, int from, std::size_t& left);

  const std::string target_;
  const std::size_t bytes_per_ms_;
  int listening_fd_ = -1;
  std::string address_;
  std::vector<socket_pair> socket_pairs_;
  std::atomic<std::size_t> relayed_bytes_[2]{};
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

} // namespace quorate::network
