// Handles the JSON requests of queue workers in other languages (docs/queues-http.md).
//
// Thread safety: `handle_queue_request` may be called from any thread that may block.
#pragma once

#include "web/http_types.hpp"

#include <quorate/client.hpp>

#include <functional>
#include <string>

namespace quorate::service {

/// Executes one request with the client's permissions. A claim waits for a job only while
/// `is_awaited` returns true.
web::response handle_queue_request(const client& store, const std::string& path,
                                   const std::string& body,
                                   const std::function<bool()>& is_client_waiting);

} // namespace quorate::service
