// The HTTP port for producers and workers in other languages. It is separate from the monitoring
// port, which operators expose as read-only.
#pragma once

#include <quorate/client.hpp>
#include <quorate/result.hpp>
#include <quorate/tls.hpp>

#include <memory>
#include <string>

namespace quorate::service {

/// Thread safety: `address` may be called from any thread.
class queue_server {
public:
  /// `store` must be a node's client. With `tls`, callers show a certificate of the cluster, or a
  /// password if auth is enabled. Errors: `invalid_argument`, `address_unusable`, `tls_unusable`.
  static result<queue_server> start(const std::string& address, const tls_options& tls,
                                    client store);

  queue_server(queue_server&&) noexcept;
  queue_server& operator=(queue_server&&) noexcept;
  /// Cancels the waiting claims, and waits for the requests in progress.
  ~queue_server();

  /// Returns the numeric `host:port` of the listening socket.
  const std::string& address() const noexcept;

private:
  class state;
  explicit queue_server(std::unique_ptr<state> started);

  std::unique_ptr<state> state_;
};

} // namespace quorate::service
