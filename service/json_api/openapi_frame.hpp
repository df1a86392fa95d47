// The parts that the OpenAPI documents of all JSON APIs share.
//
// Thread safety: functions without shared state.
#pragma once

#include "service/json.hpp"

#include <string>

namespace quorate::service {

/// Returns a document without paths, which has the schema `error`.
json make_openapi_frame(const std::string& title);

json schema_reference(const std::string& name);

/// Returns a POST operation whose schemas are the components `ID_request` and `ID_reply`.
json make_openapi_operation(const std::string& id, const std::string& success);

} // namespace quorate::service
