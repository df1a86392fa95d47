// Helpers that start HTTP servers for tests.
#pragma once

#include "web/server.hpp"
#include "tests/web/http_client.hpp"

#include <chrono>
#include <string>
#include <thread>

namespace quorate::web {

/// Starts a server on a free loopback port. Without `on_request`, the server responds with `METHOD
/// PATH BODY`.
server start_test_server(server_options options = {});

/// Starts a server with the given limits.
server start_with_limits(const server_limits& limits);

/// Returns options that allow request bodies of up to 1 MB.
server_options with_bodies();

/// Calls `holds` until it is true; false after ten seconds.
template <class Condition>
bool soon(Condition holds) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{10};
  while (!holds()) {
    if (std::chrono::steady_clock::now() > until)
      return false;
    std::this_thread::sleep_for(std::chrono::milliseconds{2});
  }
  return true;
}

} // namespace quorate::web
