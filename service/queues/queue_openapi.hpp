// The OpenAPI document of the queues' HTTP API.
#pragma once

#include <string>

namespace quorate::service {

/// Returns the JSON text of an OpenAPI 3.0 document.
std::string queue_openapi_document();

} // namespace quorate::service
