// Handles the JSON requests of queue workers in other languages (docs/queues-http.md).
//
// Thread safety: `handle_queue_request` may be called from any thread that may block.
#pragma once

#include "web/http_types.hpp"

#include <quorate/client.hpp>

#include <functional>
#include <string>

namespace quorate::service {

/// Executes one queue request with the permissions of the client `store`. A request to claim a job
/// waits for a job only while `is_client_waiting` returns true.
web::response handle_queue_request(const client& store, const std::string& path,
                                   const std::string& body,
                                   const std::function<bool()>& is_client_waiting);

} // namespace quorate::service
