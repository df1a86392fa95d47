// A client of HTTP/1.1 for tests: says what it is told to, in any pieces, and reads one answer at a
// time.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::web {

struct http_response {
  int status = 0;
  std::string body;
  std::map<std::string, std::string> fields; ///< By lower-case names.

  std::string field(const std::string& name) const {
    const auto found = fields.find(name);
    return found == fields.end() ? std::string{} : found->second;
  }
};

/// One connection, blocking. Gone with this object.
class http_client {
public:
  /// `host:port`, the host as a number.
  explicit http_client(const std::string& address);
  http_client(http_client&& from) noexcept
    : socket_(std::exchange(from.socket_, -1)),
      received_(std::move(from.received_)) {
    // nop
  }
  http_client& operator=(http_client&&) = delete;
  ~http_client();

  bool is_connected() const noexcept {
    return socket_ >= 0;
  }

  void send(std::string_view bytes) const;
  /// Says as much as the other end takes at the moment.
  void send_nonblocking(std::string_view bytes) const;
  /// Sends nothing more.
  void shutdown_output() const;

  /// The next answer, as a whole; none if the connection ends before, or after ten seconds. `HEAD`
  /// has no body, whatever its head says.
  std::optional<http_response> read_response(bool is_head = false);
  /// As far as it has come: what there is within that time, up to so many bytes.
  std::string read_some(std::size_t bytes_max = 65'536,
                        std::chrono::milliseconds timeout = std::chrono::seconds{10});
  /// Whether the other end closes within that time; what it says before is skipped.
  bool is_closed(std::chrono::milliseconds timeout = std::chrono::seconds{10});

  std::optional<http_response> send_request(
    const std::string& method, const std::string& path, const std::string& body = {},
    const std::vector<std::pair<std::string, std::string>>& fields = {});
  std::optional<http_response> get(const std::string& path) {
    return send_request("GET", path);
  }

private:
  bool read_more(std::chrono::milliseconds timeout);
  bool read_chunks(std::string& body);

  int socket_ = -1;
  std::string received_;
  bool is_eof_ = false;
};

/// Of a connection of its own.
std::optional<http_response> get(const std::string& address, const std::string& path);

} // namespace quorate::web
