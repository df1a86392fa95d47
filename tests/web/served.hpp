// Servers for these tests.
#pragma once

#include "web/server.hpp"
#include "tests/web/http_client.hpp"

#include <chrono>
#include <string>
#include <thread>

namespace quorate::web {

/// On a free port of this machine. Without `asked`, it answers with what it was asked:
/// `METHOD PATH BODY`.
server start_test_server(server_options options = {});

/// With these limits.
server start_with_limits(const server_limits& limits);

/// A server with bodies of up to a megabyte.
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
