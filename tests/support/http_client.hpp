// An HTTP/1.1 client for tests, which sends raw bytes and reads one response at a time.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::web {

struct received_response {
  int status = 0;
  std::string body;
  std::map<std::string, std::string> fields; ///< Keyed by lower-case name.

  std::string field(const std::string& name) const {
    const auto found = fields.find(name);
    return found == fields.end() ? std::string{} : found->second;
  }
};

/// Owns one blocking connection.
class http_client {
public:
  /// Connects to `host:port`, where the host is an IPv4 address.
  explicit http_client(const std::string& address);
  http_client(http_client&& from) noexcept
    : socket_(std::exchange(from.socket_, -1)),
      input_buffer_(std::move(from.input_buffer_)) {
    // nop
  }
  http_client& operator=(http_client&&) = delete;
  ~http_client();

  bool is_connected() const noexcept {
    return socket_ >= 0;
  }

  void send(std::string_view bytes) const;
  /// Sends as many bytes as the socket accepts without blocking.
  void send_nonblocking(std::string_view bytes) const;
  /// Half-closes the connection.
  void shutdown_output() const;

  /// Returns the next complete response, or nullopt if the connection closes or stalls for ten
  /// seconds. With `is_head`, expects no body regardless of the headers.
  std::optional<received_response> read_response(bool is_head = false);
  /// Returns up to `bytes_max` raw bytes, waiting at most `timeout` for input.
  std::string read_some(std::size_t bytes_max = 65'536,
                        std::chrono::milliseconds timeout = std::chrono::seconds{30});
  /// Returns whether the peer closes within `timeout`. Discards any input.
  bool wait_until_closed(std::chrono::milliseconds timeout = std::chrono::seconds{30});

  std::optional<received_response> send_request(
    const std::string& method, const std::string& path, const std::string& body = {},
    const std::vector<std::pair<std::string, std::string>>& fields = {});
  std::optional<received_response> get(const std::string& path) {
    return send_request("GET", path);
  }

private:
  bool read_more(std::chrono::milliseconds timeout);
  bool read_chunks(std::string& body);

  int socket_ = -1;
  std::string input_buffer_;
  bool is_eof_ = false;
};

/// Sends a GET request on a new connection.
std::optional<received_response> get(const std::string& address, const std::string& path);

} // namespace quorate::web
