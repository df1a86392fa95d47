// Helpers that start HTTP servers for tests.
#pragma once

#include "service/http/server.hpp"
#include "tests/support/http_client.hpp"
#include "tests/support/wait_until.hpp"

#include <string>

namespace quorate::web {

/// Starts a server on a free loopback port. Without `on_request`, the server responds with `METHOD
/// PATH BODY`.
server start_test_server(server_options options = {});

/// Starts a server with the given limits.
server start_test_server_with_limits(const server_limits& limits);

/// Returns options that allow request bodies of up to 1 MB.
server_options options_with_request_bodies();

} // namespace quorate::web
