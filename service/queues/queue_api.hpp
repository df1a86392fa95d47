// Handles the JSON requests of queue workers in other languages (docs/queues-http.md).
//
// Thread safety: the functions may be called from any thread that may block.
#pragma once

#include "web/http_types.hpp"

#include <quorate/client.hpp>

#include <functional>
#include <string>

namespace quorate::service {

/// Returns whether a request to this path may wait for a job.
bool is_long_poll_path(const std::string& path);

/// Executes one queue request with the permissions of the client `store`. A long poll waits only
/// while `keep_waiting` returns true.
web::response handle_queue_request(const client& store, const std::string& path,
                                   const std::string& body,
                                   const std::function<bool()>& keep_waiting);

} // namespace quorate::service
