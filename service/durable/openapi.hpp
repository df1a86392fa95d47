// The OpenAPI document of the HTTP API of durable entities.
#pragma once

#include <quorate/durable.hpp>

#include <string>
#include <vector>

namespace quorate::service {

/// Returns a document of OpenAPI 3.0 with an operation for each exposed message, as JSON text.
std::string openapi_document(const std::vector<const durable_entities*>& sets,
                             const std::vector<exposed_message>& operations, bool has_hooks);

} // namespace quorate::service
