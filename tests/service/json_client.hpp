// Sends JSON to a server of this process.
#pragma once

#include "tests/support/http_client.hpp"

#include <string>

namespace quorate::service {

/// Returns status 0 if the connection fails.
inline web::received_response post_json(const std::string& address, const std::string& path,
                                        const std::string& body, web::headers fields = {}) {
  fields.emplace_back("Content-Type", "application/json");
  return web::http_client{address}
    .send_request("POST", path, body, fields)
    .value_or(web::received_response{});
}

} // namespace quorate::service
