#include "service/json_api/openapi_frame.hpp"

namespace quorate::service {

namespace {

constexpr const char* openapi_frame = R"({
  "openapi": "3.0.3",
  "info": {"title": "", "version": "1"},
  "servers": [{"url": "."}],
  "security": [{}, {"password": []}],
  "paths": {},
  "components": {
    "securitySchemes": {"password": {"type": "http", "scheme": "basic"}},
    "schemas": {
      "error": {
        "type": "object", "required": ["error"],
        "properties": {
          "error": {
            "type": "object", "required": ["code", "message", "retry"],
            "properties": {
              "code": {"type": "string"},
              "message": {"type": "string"},
              "retry": {"type": "string", "enum": ["never", "safe", "with_key"]}
            }
          }
        }
      }
    }
  }
})";

json json_content(const std::string& name) {
  return {{"application/json", {{"schema", schema_reference(name)}}}};
}

} // namespace

json make_openapi_frame(const std::string& title) {
  auto out = json::parse(openapi_frame);
  out["info"]["title"] = title;
  return out;
}

json schema_reference(const std::string& name) {
  return {{"$ref", "#/components/schemas/" + name}};
}

json make_openapi_operation(const std::string& id, const std::string& success) {
  json out{{"operationId", id}};
  out["requestBody"] = {{"required", true}, {"content", json_content(id + "_request")}};
  out["responses"]["200"] = {{"description", success}, {"content", json_content(id + "_reply")}};
  out["responses"]["default"] = {{"description", "A refusal or another error."},
                                 {"content", json_content("error")}};
  return out;
}

} // namespace quorate::service
