// The HTTP port for job producers and workers written in other programming languages. It is
// separate from the monitoring port, which has no TLS.
#pragma once

#include "service/json_api/json_port.hpp"

#include <quorate/client.hpp>
#include <quorate/result.hpp>

#include <memory>
#include <string>

namespace quorate::service {

/// Thread safety: `address` may be called from any thread.
class queue_server {
public:
  /// Starts the server. `store` must be a client obtained from a node. Errors: `invalid_argument`,
  /// `address_unusable`, `tls_unusable`.
  static result<queue_server> start(json_port_options port, client store);

  queue_server(queue_server&&) noexcept;
  queue_server& operator=(queue_server&&) noexcept;
  /// Stops, and waits for the requests' threads.
  ~queue_server();

  /// Answers long polls as if their time were over, and waits for the other responses. Idempotent.
  void stop();

  /// Returns the numeric `host:port` of the listening socket.
  const std::string& address() const noexcept;

private:
  class state;
  explicit queue_server(std::unique_ptr<state> started);

  std::unique_ptr<state> state_;
};

} // namespace quorate::service
