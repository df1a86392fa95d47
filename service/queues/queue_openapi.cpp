#include "service/queues/queue_openapi.hpp"

#include "service/json_api/openapi_frame.hpp"

#include <utility>
#include <vector>

namespace quorate::service {

namespace {

/// The schemas of all fields, by name. A payload has no type.
constexpr const char* queue_field_schemas = R"({
  "queue": {"type": "string"},
  "name": {"type": "string"},
  "value": {"description": "A string's content, or any other JSON value."},
  "result": {"description": "A string's content, or any other JSON value."},
  "error": {"description": "A string's content, or any other JSON value."},
  "reason": {"description": "A string's content, or any other JSON value."},
  "claim": {"type": "string", "description": "Opaque; identifies the claim at any node."},
  "worker": {"type": "string", "default": "http"},
  "priority": {"type": "integer", "format": "int32", "default": 0},
  "delay_ms": {"type": "integer", "minimum": 0},
  "at_ms": {"type": "integer", "minimum": 0, "description": "Unix milliseconds."},
  "timeout_ms": {"type": "integer", "minimum": 0},
  "wait_ms": {"type": "integer", "minimum": 0, "maximum": 60000},
  "ttl_ms": {"type": "integer", "minimum": 1000, "maximum": 86400000, "default": 30000},
  "max_jobs": {"type": "integer", "minimum": 1, "maximum": 1000},
  "parse_json": {"type": "boolean"},
  "permanent": {"type": "boolean"},
  "crashes": {"type": "integer"},
  "attempts": {"type": "integer"},
  "first_backoff_ms": {"type": "integer", "minimum": 0},
  "longest_backoff_ms": {"type": "integer", "minimum": 0},
  "keep_failed_ms": {"type": "integer", "minimum": 0},
  "state": {"type": "string", "enum": ["waiting", "running", "done", "failed"]},
  "attempt": {"type": "integer"},
  "token": {"type": "integer"},
  "traceparent": {"type": "string"},
  "tracestate": {"type": "string"},
  "due_ms": {"type": "integer"},
  "failed_ms": {"type": "integer"},
  "cause": {"type": "string"},
  "why": {"type": "string"},
  "process": {"type": "string"},
  "status": {"type": "integer"},
  "added": {"type": "boolean"},
  "cancelled": {"type": "boolean"},
  "is_result_dropped": {"type": "boolean"},
  "is_refused": {"type": "boolean"},
  "is_answered": {"type": "boolean"}
})";

using field_names = std::vector<std::string>;

json object_of(const field_names& required, const field_names& optional = {}) {
  static const auto fields = json::parse(queue_field_schemas);
  json out{{"type", "object"}, {"properties", json::object()}};
  if (!required.empty())
    out["required"] = required;
  for (const auto* names : {&required, &optional})
    for (const auto& name : *names) {
      out["properties"][name] = fields.at(name);
      const bool is_payload = !fields.at(name).contains("type");
      if (is_payload || name == "queue" || name == "name")
        out["properties"][name + "_encoding"] = {{"type", "string"},
                                                 {"enum", is_payload
                                                            ? field_names{"utf-8", "base64", "json"}
                                                            : field_names{"utf-8", "base64"}}};
    }
  return out;
}

json with_field(json object, const std::string& name, json schema) {
  object["required"].push_back(name);
  object["properties"][name] = std::move(schema);
  return object;
}

json with_batch(json object, json element) {
  return with_field(std::move(object), "jobs",
                    {{"type", "array"}, {"maxItems", 1'000}, {"items", std::move(element)}});
}

json with_optional_job(const std::string& name) {
  const json null{{"type", "object"}, {"nullable", true}, {"enum", json::array({nullptr})}};
  return with_field(object_of({}), "job", {{"anyOf", json::array({schema_reference(name), null})}});
}

json single_or_batch(json single, json batch) {
  return {{"anyOf", json::array({std::move(single), std::move(batch)})}};
}

field_names with_retry_policy(field_names names) {
  names.insert(names.end(),
               {"attempts", "first_backoff_ms", "longest_backoff_ms", "keep_failed_ms"});
  return names;
}

void add_queue_operation(json& document, const std::string& id, const std::string& success,
                         json request, json reply) {
  document["paths"]["/v1/" + id]["post"] = make_openapi_operation(id, success);
  auto& schemas = document["components"]["schemas"];
  schemas[id + "_request"] = std::move(request);
  schemas[id + "_reply"] = std::move(reply);
}

void add_outcome_operation(json& document, const std::string& id, const field_names& required,
                           const field_names& optional) {
  auto status = object_of({"status"}, {"is_result_dropped"});
  status["properties"]["error"] = {{"type", "object"}};
  add_queue_operation(document, id,
                      "The outcome is recorded. In a batch, each outcome has its own status.",
                      single_or_batch(object_of(required, with_retry_policy(optional)),
                                      with_batch(object_of({}, with_retry_policy({})),
                                                 object_of(required, optional))),
                      single_or_batch(object_of({}, {"is_result_dropped"}),
                                      with_batch(object_of({}), std::move(status))));
}

} // namespace

std::string queue_openapi_document() {
  auto out = make_openapi_frame("Job queues");
  const field_names job_options{"value", "priority", "delay_ms", "at_ms", "timeout_ms"};
  auto& schemas = out["components"]["schemas"];
  schemas["new_job"] = object_of({"name"}, job_options);
  schemas["claimed_job"] = object_of({"name", "value", "attempt", "token", "timeout_ms", "claim"},
                                     {"traceparent", "tracestate"});
  schemas["job_status"] = object_of({"name", "state"},
                                    {"value", "result", "priority", "attempts", "due_ms",
                                     "failed_ms", "cause", "why", "crashes", "process",
                                     "is_result_dropped", "is_refused", "is_answered"});
  add_queue_operation(
    out, "enqueue", "The jobs are durable. `added` is false for a duplicate name.",
    single_or_batch(object_of({"queue", "name"}, job_options),
                    with_batch(object_of({"queue"}), schema_reference("new_job"))),
    single_or_batch(object_of({"added"}), with_batch(object_of({}), object_of({"added"}))));
  add_queue_operation(out, "job", "The job's status, or null.",
                      object_of({"queue", "name"}, {"wait_ms", "parse_json"}),
                      with_optional_job("job_status"));
  add_queue_operation(out, "cancel", "`cancelled` is false if the job is done or doesn't exist.",
                      object_of({"queue", "name"}), object_of({"cancelled"}));
  add_queue_operation(
    out, "claim", "A job or null; with `max_jobs`, a batch.",
    object_of({"queue"}, with_retry_policy(
                           {"wait_ms", "ttl_ms", "worker", "crashes", "max_jobs", "parse_json"})),
    single_or_batch(with_optional_job("claimed_job"),
                    with_batch(object_of({}), schema_reference("claimed_job"))));
  add_queue_operation(out, "heartbeat",
                      "The claim is renewed. `cancelled`: the job's asker no longer waits.",
                      object_of({"claim"}, with_retry_policy({})), object_of({}, {"cancelled"}));
  add_outcome_operation(out, "complete", {"claim"}, {"result"});
  add_outcome_operation(out, "fail", {"claim", "error"}, {"permanent"});
  add_outcome_operation(out, "refuse", {"claim", "reason"}, {});
  return written(out);
}

} // namespace quorate::service
