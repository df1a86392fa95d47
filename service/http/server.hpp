// An HTTP/1.1 server on a port that it can share with HTTP/2, plain or with TLS.
//
//   web::server_options options;
//   options.listen = "127.0.0.1:8080";
//   options.on_request = [](const web::exchange_ptr& exchange) {
//     exchange->respond({200, "text/plain", "hello\n"});
//   };
//   auto server = web::server::start(std::move(options));
//
// A slow or malicious client can neither delay other clients nor use unbounded memory.
#pragma once

#include "service/http/exchange.hpp"

#include <quorate/certificates.hpp>
#include <quorate/result.hpp>
#include <quorate/service/http_types.hpp>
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
  /// At this limit, a new connection evicts the connection that has been idle the longest.
  /// Connections whose request is being handled are never evicted.
  std::size_t connections_max = 4'096;
  /// The maximum size of the request line and headers.
  std::size_t head_bytes_max = 8'192;
  /// The maximum size of a request body. If 0, bodies aren't read: a request with a body gets its
  /// response, and then the connection is closed.
  std::size_t body_bytes_max = 0;
  /// The timeout for receiving a whole request. It starts at the request's first byte, or, for a
  /// connection's first request, when the connection is accepted.
  std::chrono::milliseconds request_timeout{5'000};
  /// A connection is closed if writing to it makes no progress for this long.
  std::chrono::milliseconds write_timeout{10'000};
  /// The keep-alive timeout between requests; 0 disables keep-alive.
  std::chrono::milliseconds idle_timeout{75'000};
  /// How long to wait for the client to close after the last response. Closing immediately could
  /// make the client lose unread data.
  std::chrono::milliseconds linger{1'000};
  /// The budget for the requests of all connections that are being received or handled. Handling a
  /// request takes several times its size. Further requests wait unread; over HTTP/1.1 they get
  /// status 503 after `request_timeout`.
  std::size_t request_budget_bytes = std::size_t{32} << 20;
  /// The budget for unsent responses. Further large responses are replaced by status 503.
  std::size_t response_budget_bytes = std::size_t{256} << 20;
  /// While a budget is exhausted, a connection that holds a share of that budget is closed if its
  /// client transfers less than 64 KiB, or less than an eighth of a response, in this time.
  std::chrono::milliseconds stall_timeout{5'000};
};

struct extra_listener {
  std::string address;
  bool plaintext = false; ///< Disables TLS on this listener.
};

struct server_options {
  /// `host:port`, `[ipv6]:port`, or `:port` for all interfaces. Port 0 picks a free port.
  std::string listen;
  server_limits limits;
  /// Called for each request on the server's thread, so it must not block. It may respond later.
  std::function<void(const exchange_ptr&)> on_request;
  /// Builds the response for a request that the server refuses (400, 413, 417, 431, 503) or that
  /// the handler abandons (500). By default, `message` is sent as plain text. `head` may be
  /// incomplete or empty, and its body must not be read.
  std::function<response(int status, const std::string& message, const request& head)>
    make_error_response;
  /// Takes over an HTTP/2 connection, on the server's thread. The server adds the result to its
  /// connections, and calls its `read_available`. If empty, HTTP/2 is refused.
  std::function<std::shared_ptr<connection_base>(server_context&, http2_handoff&&)> accept_http2;
  /// If true, each streaming response reserves a long-lived connection slot, and is refused with
  /// status 503 if none is free. If false, `on_request` must reserve such slots itself.
  bool reserve_slots_for_streams = true;
  /// A node's TLS files; clients must present a certificate of its cluster. Clients that offer both
  /// HTTP/1.1 and `h2` get HTTP/1.1. Without files, connections are plaintext.
  tls_options tls;
  /// Also accepts TLS clients that present no certificate.
  bool allows_anonymous = false;
  /// If set, the certificates in `tls` come from an external CA instead of the cluster's own CA.
  std::optional<external_ca_policy> external_ca;
  /// Additional addresses to listen on. `limits` applies to all listeners together.
  std::vector<extra_listener> extra_listeners;
  /// Called on the server's thread if the TLS files have changed and can't be loaded. Repeats of
  /// the same error are not reported.
  std::function<void(const error&)> on_tls_failure;
  /// Called on the server's thread when the TLS files are usable again.
  std::function<void()> on_tls_recovery;
  /// Called on the server's thread after a byte budget was exhausted, at most twice a minute.
  std::function<void(const error&)> on_overload;
  /// With TLS, receives the certificates in use: at the start, then once a second on the server's
  /// thread, and an empty list when the server has stopped.
  std::function<void(std::vector<certificate_in_use>)> on_certificates;
  /// While this returns true, every response has `Connection: close`, so that clients move to other
  /// servers before `stop`. Called on the server's thread.
  std::function<bool()> is_draining;
  /// If this returns true, `stop` no longer waits for handlers. Called on the server's thread.
  std::function<bool()> should_abort_drain;
};

/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class server {
public:
  /// Errors: `invalid_argument`; `address_unusable`; `tls_unusable`.
  static result<server> start(server_options options);

  server(server&&) noexcept;
  server& operator=(server&&) noexcept;
  /// Stops the server.
  ~server();

  /// Returns the numeric `host:port` of the listening socket.
  const std::string& address() const noexcept;
  std::uint16_t port() const noexcept;
  server_counts counts() const;

  /// Closes all connections, and waits for running callbacks. With a `drain_timeout`, first accepts
  /// the listen backlog, stops listening, and serves one last request on each HTTP/1.1 connection
  /// that is in use. A request that is still being handled after the timeout gets status 503.
  /// Streams aren't awaited. Idempotent. Must not be called from a callback.
  void stop(std::chrono::milliseconds drain_timeout = {});

private:
  class state;
  explicit server(std::unique_ptr<state> from);

  std::unique_ptr<state> state_;
};

} // namespace quorate::web
