// The HTTP port for job producers and workers written in other programming languages. It is
// separate from the monitoring port, which has no TLS.
#pragma once

#include <quorate/certificates.hpp>
#include <quorate/client.hpp>
#include <quorate/result.hpp>
#include <quorate/tls.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace quorate::service {

/// Thread safety: `address` may be called from any thread.
class queue_server {
public:
  using certificate_callback = std::function<void(std::vector<certificate_in_use>)>;

  /// Starts the server. `store` must be a client obtained from a node. With `tls`, callers must
  /// present a certificate of the cluster, or a password if auth is enabled. Errors:
  /// `invalid_argument`, `address_unusable`, `tls_unusable`. `on_overload` reports that the port's
  /// byte budget was exhausted, and must not block. For `on_certificates`, see
  /// `web::server_options`.
  static result<queue_server> start(const std::string& address, const tls_options& tls,
                                    client store,
                                    std::function<void(const error&)> on_overload = {},
                                    certificate_callback on_certificates = {});

  queue_server(queue_server&&) noexcept;
  queue_server& operator=(queue_server&&) noexcept;
  /// Answers long polls as if their time were over, and waits for all requests in progress to
  /// finish.
  ~queue_server();

  /// Returns the numeric `host:port` of the listening socket.
  const std::string& address() const noexcept;

private:
  class state;
  explicit queue_server(std::unique_ptr<state> started);

  std::unique_ptr<state> state_;
};

} // namespace quorate::service
