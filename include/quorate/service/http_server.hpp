// A small HTTP server for those who watch a node: GET and HEAD of a few fixed paths, and nothing
// that a client does holds up another client or takes memory without bound.
//
// One thread reads and writes all connections; a few more make the answers. A connection is
// answered once and closed. No answer depends on a header, and bodies aren't read.
#pragma once

#include <quorate/result.hpp>
#include <quorate/service/http_types.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace quorate::web {

class exchange;
struct request;

} // namespace quorate::web

namespace quorate::service {

using http_response = web::response;

/// What answers a path. Called on several threads at once; it may block for a moment.
using http_handler = std::function<http_response()>;

/// What answers a path piece by piece, for as long as the client listens. It returns at once.
using http_stream = std::function<void(const std::shared_ptr<web::exchange>&)>;

/// The answer in place of any other; none: the request may go on. It may block for a moment.
/// An open stream is checked again every second, and is closed when the check fails.
using http_guard = std::function<std::optional<http_response>(const web::request&)>;

struct http_server_options {
  /// The paths of health checks. They bypass the guard, and each has a dedicated thread, so other
  /// requests never delay them. To leave them connection slots, other requests get status 503 while
  /// half of `http_limits::connections_max` are queued.
  std::set<std::string> health_paths{};
  /// Reports that the budget for unsent responses was exhausted. Must not block.
  std::function<void(const error&)> on_overload{};
  /// Paths whose handlers get every method, and a body of up to 64 KiB. They bypass the guard, and
  /// run on the server's thread, so they must not block.
  std::map<std::string, http_stream> unguarded_routes{};
};

struct http_limits {
  /// Beyond so many, the one that has been silent for longest gives way to the next; 1 to 4,096.
  std::size_t connections_max = 128;
  /// Bytes of a request's first line and headers; 64 to 8,192.
  std::size_t head_bytes_max = 8'192;
  /// Threads that make answers, 1 to 64.
  std::size_t threads = 4;
  /// How long a client may take to say what it wants, and to take the answer; 1 ms to 1 h.
  std::chrono::milliseconds head_timeout{5'000};
  std::chrono::milliseconds write_timeout{10'000};
  /// How long an answered client may take to close, before it's closed; 0 to 1 min.
  std::chrono::milliseconds linger{1'000};

  /// `invalid_argument`, naming the limit and its range.
  result<void> validate() const;
};

using http_counts = web::server_counts;

/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class http_server {
public:
  /// Listens on `host:port`, `[ipv6]:port` or `:port` for all addresses of the machine; port 0: any
  /// that is free. Errors: `invalid_argument`; `address_unusable`.
  static result<http_server> start(const std::string& address,
                                   std::map<std::string, http_handler> routes,
                                   const http_limits& limits = {});
  static result<http_server> start(const std::string& address,
                                   std::map<std::string, http_handler> routes,
                                   std::map<std::string, http_stream> streams,
                                   const http_limits& limits = {}, http_guard guard = {},
                                   http_server_options options = {});

  http_server(http_server&&) noexcept;
  http_server& operator=(http_server&&) noexcept;
  /// Stops.
  ~http_server();

  /// `host:port` that it listens on, in numbers.
  const std::string& address() const noexcept;
  std::uint16_t port() const noexcept;

  /// Answers the accepted requests, for up to two seconds. Then closes all connections, and waits
  /// for running handlers. Idempotent.
  void stop();

  http_counts counts() const;

private:
  class state;
  explicit http_server(std::unique_ptr<state> from);

  std::unique_ptr<state> state_;
};

} // namespace quorate::service
