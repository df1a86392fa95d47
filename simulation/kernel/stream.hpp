// A simulated TCP socket, or one end of a pipe or socket pair. Operations never block, and return a
// negative `errno` on failure.
#pragma once

#include "simulation/kernel/files.hpp"
#include "simulation/kernel/network.hpp"

#include <deque>
#include <memory>
#include <string>

namespace quorate::simulated {

class stream final : public file, public std::enable_shared_from_this<stream> {
public:
  enum class phase : std::uint8_t { unconnected, listening, connecting, connected, broken };

  /// Returns two ends that are connected without latency.
  static std::pair<std::shared_ptr<stream>, std::shared_ptr<stream>> make_pair();

  std::uint32_t events() const override;
  ssize_t read(char* buffer, std::size_t size) override;
  ssize_t write(std::string_view bytes) override;
  void close() override;

  ssize_t peek(char* buffer, std::size_t size);
  int bind(socket_name name);
  int listen();
  /// Returns `-EINPROGRESS` if the handshake has started.
  int connect(socket_name name);
  int accept(std::shared_ptr<stream>& accepted);
  int shutdown(int direction);

  /// Returns and clears the pending `errno`, as SO_ERROR does.
  int take_error() noexcept {
    return std::exchange(error_, 0);
  }
  phase state() const noexcept {
    return phase_;
  }
  std::size_t available() const noexcept {
    return received_.size();
  }
  socket_name local_name() const noexcept {
    return local_;
  }
  socket_name peer_name() const noexcept {
    return remote_;
  }

  /// Describes a write to this stream, or returns an empty string for a pipe and for quorate's own
  /// connections.
  std::string describe_output() const;

  bool is_node_socket = false; ///< A node's listener, or a connection to it.
  bool reuses_port = false;    ///< SO_REUSEPORT

  /// Writes block while this many bytes are in flight or unread.
  static constexpr std::size_t window_bytes = std::size_t{256} << 10;

private:
  void transmit(std::function<void(stream& peer)> on_arrival);
  void send_reset();
  void send_data(std::string_view bytes);
  void stop_listening();
  void on_handshake(host& server);
  void on_reset(int error_number);

  phase phase_ = phase::unconnected;
  socket_name local_;
  socket_name remote_;
  std::shared_ptr<stream> peer_; ///< The end that closes last breaks the cycle.
  std::shared_ptr<route> route_; ///< To the peer. Null for a pipe.
  std::deque<std::shared_ptr<stream>> backlog_;
  std::deque<char> received_;
  std::size_t unread_by_peer_ = 0;
  int error_ = 0;
  bool is_accepted_ = false;
  bool has_received_end_ = false;
  bool is_read_shut_ = false;
  bool is_write_shut_ = false;
};

} // namespace quorate::simulated
