// What the library tells, as JSON: fields in the order in which they are named. For this module and
// the command: what embedders include doesn't show the library.
#pragma once

#include <nlohmann/json.hpp>
#include <quorate/health.hpp>
#include <quorate/membership.hpp>
#include <quorate/queue.hpp>
#include <quorate/result.hpp>
#include <quorate/status.hpp>

#include <string>
#include <string_view>
#include <vector>

namespace quorate::service {

using json = nlohmann::ordered_json;

/// Never throws: what isn't UTF-8 is replaced.
inline std::string written(const json& x) {
  return x.dump(-1, ' ', false, json::error_handler_t::replace);
}

inline std::string text_of(std::string_view x) {
  return std::string{x};
}

/// Stores `bytes` in the JSON field `name`, and the encoding in `<name>_encoding`. Uses base64 if
/// `bytes` isn't valid UTF-8.
void set_bytes_field(json& into, const std::string& name, std::string_view bytes);

/// `http-<what>/1`, as it stands in `schema`.
inline std::string schema_name(std::string_view what) {
  return "http-" + std::string{what} + "/1";
}

/// `null` for none.
template <class Id>
json id_json(const Id& x) {
  return x ? json(to_string(x)) : json(nullptr);
}

/// Returns a node's id as JSON and metrics have it: `n3`. Text for people uses `to_string`.
inline std::string node_key(node_id id) {
  return id ? 'n' + std::to_string(id.value) : "-";
}

json id_json(node_id id);
json ids_json(const std::vector<node_id>& ids);

json error_object(const error& reason);
json error_or_null(const error& x);
json policy_object(const membership_policy& policy);
json transition_object(const transition& change);
/// What HTTP and the command line both say of them; each adds its own.
json row_object(const node_row& row);
json status_object(const node_status& status);
/// Converts a job, with only the fields that apply to the job's state.
json job_object(const job_info& job);
/// Returns `waiting`, `running`, `done` or `failed`.
const char* job_state_name(job_state state) noexcept;
/// Returns the fields `problems`, `unlisted_problems`, `unknown` and `certificates`. The
/// certificates are sorted by expiry, and limited to the first 100.
json health_object(const health_findings& findings, const std::vector<node_certificates>& nodes,
                   std::int64_t now_s);

} // namespace quorate::service
