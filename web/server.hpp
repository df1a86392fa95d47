// An HTTP/1.1 server on a port that it can share with HTTP/2, plain or with TLS.
//
//   web::server_options options;
//   options.listen = "127.0.0.1:8080";
//   options.on_request = [](const web::exchange_ptr& exchange) {
//     exchange->answer({200, "text/plain", "hello\n"});
//   };
//   auto server = web::server::start(std::move(options));
//
// Whatever a client sends or doesn't read, it neither delays other clients nor takes memory without
// bound.
#pragma once

#include "web/exchange.hpp"
#include "web/http_types.hpp"

#include <quorate/result.hpp>
#include <quorate/tls.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate::web {

class connection_base;
struct server_context;
struct http2_handoff;

struct server_limits {
  /// Beyond so many, the connection that has been idle for longest is closed for the next one.
  /// Those whose request is being handled stay.
  std::size_t connections_max = 4'096;
  /// The length of a request's first line and headers.
  std::size_t head_bytes_max = 8'192;
  /// 0: no body is read. A client that sends one is answered, and its connection is closed.
  std::size_t body_bytes_max = 0;
  /// From a request's first byte to its last; the first request's time begins with the connection.
  std::chrono::milliseconds request_timeout{5'000};
  /// How long a client may take nothing of what was sent to it.
  std::chrono::milliseconds write_timeout{10'000};
  /// Between two requests of one connection; 0: a connection is answered once.
  std::chrono::milliseconds idle_timeout{75'000};
  /// How long a client may take to close after the last answer. If the server closed at once, the
  /// client could lose what it hasn't read yet.
  std::chrono::milliseconds linger{1'000};
};

struct extra_listener {
  std::string address;
  bool plaintext = false; ///< Even if the server has TLS.
};

struct server_options {
  /// `host:port`, `[ipv6]:port` or `:port` for all addresses of the machine; port 0: any that is
  /// free.
  std::string listen;
  server_limits limits;
  /// Called for each request on the server's thread, so it has to return soon. It may answer later.
  std::function<void(const exchange_ptr&)> on_request;
  /// Makes the answer to a request that the server refuses (400, 413, 417, 431, 503) or that nobody
  /// has answered (500). `why` is a sentence. Without it, that sentence is sent as plain text.
  std::function<response(int status, const std::string& message)> make_error_response;
  /// Takes over a connection that speaks HTTP/2, on the server's thread. The server adds the result
  /// to its connections, and calls its `read_available`. Without it, HTTP/2 is refused.
  std::function<std::shared_ptr<connection_base>(server_context&, http2_handoff&&)> accept_http2;
  /// Whether each answer that comes in pieces reserves a place, and is refused with status 503 if
  /// there is none. Otherwise `on_request` has to call `exchange::try_keep_open` where it is
  /// needed.
  bool keep_streams_open = true;
  /// The files of a node: clients have to show a certificate of its cluster. Clients that offer
  /// both HTTP/1.1 and `h2` get HTTP/1.1. Without files, connections are plain.
  tls_options tls;
  /// With TLS, whoever shows no certificate is heard, too.
  bool allows_anonymous = false;
  /// If set, `tls` has certificates of any CA instead of those of a node.
  std::optional<external_clients> external_ca;
  /// Further listen addresses, which share the limits.
  std::vector<extra_listener> extra_listeners;
  /// Called on the server's thread when changed TLS files are unusable, once for each cause.
  std::function<void(const error&)> on_tls_failure;
};

/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class server {
public:
  /// Errors: `invalid_argument`; `address_unusable`; `tls_unusable`.
  static result<server> start(server_options options);

  server(server&&) noexcept;
  server& operator=(server&&) noexcept;
  /// Stops.
  ~server();

  /// `host:port` that it listens on, in numbers.
  const std::string& address() const noexcept;
  std::uint16_t port() const noexcept;
  server_counts counts() const;

  /// Closes all connections, and returns when no callback runs any more. Idempotent. Not to be
  /// called by a callback.
  void stop();

private:
  class state;
  explicit server(std::unique_ptr<state> from);

  std::unique_ptr<state> state_;
};

} // namespace quorate::web
