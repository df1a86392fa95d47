// Validates JSON output against the files of docs/schemas.
#pragma once

#include <nlohmann/json.hpp>

#include <string>
#include <vector>

namespace quorate::app {

/// Returns each violation of the schema that the value's member `schema` names, with its location.
/// `folder` contains the schemas.
std::vector<std::string> violations(const nlohmann::json& value, const std::string& folder);
/// Returns each violation of a JSON schema without references to files.
std::vector<std::string> violations_of(const nlohmann::json& document, const nlohmann::json& value);

} // namespace quorate::app
