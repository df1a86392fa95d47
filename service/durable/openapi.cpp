#include "service/durable/openapi.hpp"

#include "platform/hex_digits.hpp"
#include "service/json.hpp"

#include <algorithm>
#include <cctype>
#include <set>

namespace quorate::service {

namespace {

constexpr const char* openapi_frame = R"({
  "openapi": "3.0.3",
  "info": {"title": "Durable entities", "version": "1"},
  "security": [{}, {"password": []}],
  "paths": {},
  "components": {
    "securitySchemes": {"password": {"type": "http", "scheme": "basic"}},
    "parameters": {
      "key": {
        "name": "key", "in": "path", "required": true, "schema": {"type": "string"},
        "description": "The entity's key."
      },
      "idempotency_key": {
        "name": "Idempotency-Key", "in": "header", "schema": {"type": "string"},
        "description": "Requests to one entity with this key take effect once."
      }
    },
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

bool is_ascii_word_character(char x) {
  return x > 0 && (std::isalnum(x) != 0 || x == '_');
}

std::string to_path_segment(const std::string& name) {
  std::string out;
  for (const char each : name)
    out += is_ascii_word_character(each) || each == '-'
             ? std::string{each}
             : '%' + platform::hex_digits(static_cast<unsigned char>(each));
  return out;
}

json json_content(const std::string& schema_name) {
  return {{"application/json", {{"schema", {{"$ref", "#/components/schemas/" + schema_name}}}}}};
}

json operation_object(const std::string& id) {
  json out{{"operationId", id}};
  for (const std::string name : {"key", "idempotency_key"})
    out["parameters"].push_back({{"$ref", "#/components/parameters/" + name}});
  out["requestBody"] = {{"required", true}, {"content", json_content(id + "_request")}};
  out["responses"]["200"] = {{"description", "The handler's changes are durable."},
                             {"content", json_content(id + "_reply")}};
  out["responses"]["default"] = {{"description", "A refusal or another error."},
                                 {"content", json_content("error")}};
  return out;
}

} // namespace

std::string openapi_document(const std::vector<const durable_entities*>& sets) {
  auto out = json::parse(openapi_frame);
  std::set<std::string> ids;
  for (const auto* set : sets)
    for (const auto& message : set->exposed_messages()) {
      auto id = set->name() + '_' + message.name;
      std::replace_if(
        id.begin(), id.end(), [](char x) { return !is_ascii_word_character(x); }, '_');
      while (!ids.insert(id).second)
        id += '2';
      out["paths"]['/' + to_path_segment(set->name()) + "/{key}/" + to_path_segment(message.name)]
         ["post"] = operation_object(id);
      out["components"]["schemas"][id + "_request"] = json::parse(message.request_schema);
      out["components"]["schemas"][id + "_reply"] = json::parse(message.reply_schema);
    }
  return written(out);
}

} // namespace quorate::service
