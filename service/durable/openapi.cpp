#include "service/durable/openapi.hpp"

#include "platform/identifiers.hpp"
#include "runtime/base/text/percent.hpp"
#include "service/json_api/openapi_frame.hpp"

#include <algorithm>
#include <map>
#include <string_view>

namespace quorate::service {

namespace {

constexpr const char* entity_parameters = R"({
  "key": {
    "name": "key", "in": "path", "required": true, "schema": {"type": "string"},
    "description": "The entity's key."
  },
  "idempotency_key": {
    "name": "Idempotency-Key", "in": "header", "schema": {"type": "string"},
    "description": "Requests to one entity with this key take effect once."
  },
  "prefer": {
    "name": "Prefer", "in": "header", "schema": {"type": "string", "example": "wait=30"},
    "description": "How many seconds the request may wait for a change of the entity, up to 60. It then gets the status 412. With allow-stale, a read needs no quorum, and may miss the latest changes."
  }
})";

constexpr const char* stream_parameters = R"([
  {"$ref": "#/components/parameters/key"},
  {
    "name": "cursor", "in": "query", "schema": {"type": "string", "pattern": "^[0-9]+$"},
    "description": "The stream starts after the event with this id."
  },
  {
    "name": "Last-Event-ID", "in": "header", "schema": {"type": "string", "pattern": "^[0-9]+$"},
    "description": "Takes precedence over the cursor."
  }
])";

/// Parses a schema, and prepends `prefix` to the names that it refers to.
json parse_schema(std::string text, const std::string& prefix) {
  constexpr std::string_view reference = R"({"$ref":"#/components/schemas/)";
  for (auto at = text.find(reference); at != text.npos; at = text.find(reference, at + 1))
    text.insert(at + reference.size(), prefix);
  return json::parse(text);
}

/// If another struct has taken the name of one of the message's structs, they all get a prefix.
void add_schemas(json& schemas, const std::string& id, const exposed_message& message) {
  const auto& structs = message.components;
  const bool has_conflict = std::any_of(structs.begin(), structs.end(), [&](const auto& x) {
    return schemas.contains(x.first) && schemas[x.first] != json::parse(x.second);
  });
  const auto prefix = has_conflict ? id + '.' : "";
  for (const auto& [name, text] : structs)
    schemas[prefix + name] = parse_schema(text, prefix);
  schemas[id + "_request"] = parse_schema(message.request_reference, prefix);
  schemas[id + "_reply"] = parse_schema(message.reply_reference, prefix);
}

/// A list repeats its parameter, and an object is JSON text.
json make_query_parameter(const std::string& name, const json& schema) {
  json out{{"name", name}, {"in", "query"}};
  if (schema.value("type", "object") == "object")
    out["content"]["application/json"]["schema"] = schema;
  else
    out["schema"] = schema;
  return out;
}

/// Returns the GET of a stream, whose POST is the operation `id`.
json make_stream_operation(const std::string& id, const exposed_message& message) {
  auto out = make_openapi_operation(
    id,
    "Server-sent events. Each pair of " + id
      + "_reply is an event's id and its data. A pair with null is sent as an id without data.");
  out["operationId"] = id + ".stream"; // No other id has a dot.
  out.erase("requestBody");
  out["parameters"] = json::parse(stream_parameters);
  const auto schema = json::parse(message.request_schema);
  const auto fields = schema.value("properties", json::object());
  for (const auto& field : fields.items())
    if (field.key() != "cursor")
      out["parameters"].push_back(make_query_parameter(field.key(), field.value()));
  out["responses"]["200"]["content"] = {{"text/event-stream", {{"schema", {{"type", "string"}}}}}};
  out["responses"]["204"] = {{"description", "The stream has ended."}};
  return out;
}

} // namespace

std::string openapi_document(const std::vector<const durable_entities*>& sets,
                             const std::vector<exposed_message>& operations, bool has_hooks) {
  auto out = make_openapi_frame("Durable entities");
  if (has_hooks) { // The scheme is unknown, but the port's status 401 names this scheme.
    out["security"] = json::parse(R"([{}, {"token": []}])");
    out["components"]["securitySchemes"] = {{"token", {{"type", "http"}, {"scheme", "bearer"}}}};
  }
  out["components"]["parameters"] = json::parse(entity_parameters);
  std::map<std::string, exposed_message> by_id;
  const auto add_message = [&](const std::string& name, const exposed_message& message) {
    auto id = platform::add_identifier(by_id, name);
    by_id[id] = message;
    for (const auto* reserved : {"_request", "_reply"})
      out["components"]["schemas"][id + reserved] = nullptr;
    return id;
  };
  for (const auto* set : sets)
    for (const auto& message : set->exposed_messages()) {
      const auto id = add_message(set->name() + '_' + message.name, message);
      auto operation = make_openapi_operation(id, "The handler's changes are durable.");
      for (const std::string name : {"key", "idempotency_key", "prefer"})
        operation["parameters"].push_back({{"$ref", "#/components/parameters/" + name}});
      auto& path = out["paths"]['/' + base::to_path_segment(set->name()) + "/{key}/"
                                + base::to_path_segment(message.name)];
      path["post"] = std::move(operation);
      if (message.is_stream)
        path["get"] = make_stream_operation(id, message);
    }
  for (const auto& message : operations) {
    auto operation = make_openapi_operation(add_message(message.name, message),
                                            "The operation has succeeded.");
    operation["parameters"].push_back({{"$ref", "#/components/parameters/idempotency_key"}});
    out["paths"]['/' + base::to_path_segment(message.name)]["post"] = std::move(operation);
  }
  for (const auto& [id, message] : by_id)
    add_schemas(out["components"]["schemas"], id, message);
  return written(out);
}

} // namespace quorate::service
