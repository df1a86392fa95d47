#include "service/render.hpp"

#include "service/json.hpp"

#include <quorate/errc.hpp>

#include <cstdint>

namespace quorate::service {

namespace {

json counters_json(const std::vector<counter>& counters) {
  auto out = json::array();
  for (const auto& each : counters)
    out.push_back({{"name", each.name}, {"label", each.label}, {"value", each.value}});
  return out;
}

json pause_json(const automation_pause& pause, std::uint64_t log_time_ms) {
  return {{"active", pause.until_ms > log_time_ms},
          {"since_ms", pause.since_ms},
          {"until_ms", pause.until_ms},
          {"by", pause.by}};
}

json full_row(const node_row& row) {
  const auto& record = row.record;
  auto out = row_object(row);
  out["learner"] = record.learner;
  out["storage"] = id_json(record.storage);
  out["versions"] = {{"protocol_min", record.versions.protocol_min},
                     {"protocol_max", record.versions.protocol_max},
                     {"format", record.versions.format},
                     {"feature_level", record.versions.feature_level}};
  out["boots"] = record.boot.counter;
  return out;
}

} // namespace

const char* error_code_of_status(int http_status) {
  switch (http_status) {
  case 404:
    return "not_found";
  case 405:
    return "method_not_allowed";
  case 413:
    return "value_too_large";
  case 431:
    return "request_too_long";
  case 500:
    return "internal";
  case 503:
    return "unavailable";
  default:
    return "bad_request";
  }
}

std::string status_json(const node_status& status, const error& waits_for) {
  json out{{"schema", schema_name("status")}};
  out.update(status_object(status));
  out["has_log"] = status.has_log;
  out["snapshot_under_way"] = status.snapshot_under_way;
  if (waits_for.code != errc::none)
    out["waits_for"] = error_object(waits_for);
  out["counters"] = counters_json(status.counters);
  return written(out);
}

std::string nodes_json(const nodes_view& nodes) {
  auto rows = json::array();
  for (const auto& row : nodes.rows)
    rows.push_back(full_row(row));
  auto history = json::array();
  for (const auto& change : nodes.history)
    history.push_back(transition_object(change));
  json out{{"schema", schema_name("nodes")},
           {"version", nodes.version.value},
           {"leader", id_json(nodes.leader)},
           {"cluster", nodes.cluster_name},
           {"fingerprint", id_json(nodes.cluster)},
           {"policy", policy_object(nodes.policy)},
           {"pause", pause_json(nodes.pause, nodes.log_time_ms)},
           {"log_time_ms", nodes.log_time_ms},
           {"joint", nodes.joint},
           {"nodes", rows},
           {"history", history}};
  return written(out);
}

std::string error_json(const error& x) {
  return written(json{{"schema", schema_name("error")}, {"error", error_object(x)}});
}

std::string error_json(int http_status, const std::string& message) {
  return written(
    json{{"schema", schema_name("error")},
         {"error", {{"code", error_code_of_status(http_status)}, {"message", message}}}});
}

} // namespace quorate::service
