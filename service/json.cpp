#include "service/json.hpp"

#include "runtime/base/text/base64.hpp"
#include "runtime/base/text/utf8.hpp"

#include <quorate/errc.hpp>
#include <quorate/option_list.hpp>

#include <algorithm>
#include <utility>

namespace quorate::service {

namespace {

json certificates_json(const std::vector<node_certificates>& nodes, std::int64_t now_s) {
  constexpr std::size_t listed_max = 100;
  std::vector<std::pair<const certificate_in_use*, const std::string*>> all;
  for (const auto& node : nodes)
    for (const auto& certificate : node.certificates.items)
      all.emplace_back(&certificate, &node.node);
  std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return a.first->not_after_s < b.first->not_after_s;
  });
  all.resize(std::min(all.size(), listed_max));
  auto out = json::array();
  for (const auto& [certificate, node] : all)
    out.push_back({{"node", *node},
                   {"port", certificate->port},
                   {"kind", certificate->kind},
                   {"subject", certificate->subject},
                   {"serial", certificate->serial},
                   {"expires_in_s", certificate->not_after_s - now_s}});
  return out;
}

} // namespace

void set_bytes_field(json& into, const std::string& name, std::string_view bytes) {
  const bool is_text = base::is_utf8(bytes);
  into[name] = is_text ? text_of(bytes) : base::to_base64(bytes);
  into[name + "_encoding"] = is_text ? "utf-8" : "base64";
}

json job_object(const job_info& job) {
  json out;
  set_bytes_field(out, "name", job.name);
  if (job.state == job_state::running) {
    set_bytes_field(out, "process", job.process);
    return out;
  }
  set_bytes_field(out, job.state == job_state::done ? "result" : "value", job.value);
  if (job.state == job_state::done) {
    out["is_result_dropped"] = job.is_result_dropped;
    if (job.is_refused) {
      out["is_refused"] = true;
      set_bytes_field(out, "cause", job.cause);
    }
    return out;
  }
  out["priority"] = job.priority;
  out["attempts"] = job.attempts;
  if (job.is_answered)
    out["is_answered"] = true;
  if (job.state == job_state::failed)
    set_bytes_field(out, "why", job.why);
  else
    out["due_ms"] = job.due_ms;
  if (job.failed_ms != 0) {
    out["failed_ms"] = job.failed_ms;
    out["crashes"] = job.crashes;
    set_bytes_field(out, "cause", job.cause);
  }
  return out;
}

const char* job_state_name(job_state state) noexcept {
  switch (state) {
  case job_state::running:
    return "running";
  case job_state::done:
    return "done";
  case job_state::failed:
    return "failed";
  case job_state::waiting:
    break;
  }
  return "waiting";
}

json health_object(const health_findings& findings, const std::vector<node_certificates>& nodes,
                   std::int64_t now_s) {
  auto problems = json::array();
  for (const auto& problem : findings.problems)
    problems.push_back({{"check", text_of(to_string(problem.check))},
                        {"name", problem.name},
                        {"count", problem.count},
                        {"outage", problem.is_outage},
                        {"message", problem.message}});
  auto unknown = json::array();
  for (const auto& gap : findings.unknown) {
    auto checks = json::array();
    for (const auto check : gap.checks)
      checks.push_back(text_of(to_string(check)));
    unknown.push_back({{"checks", std::move(checks)}, {"message", gap.message}});
  }
  return {
    {"problems", std::move(problems)},         {"unlisted_problems", findings.unlisted_problems},
    {"unknown", std::move(unknown)},           {"paused_sets", findings.paused_sets},
    {"paused_queues", findings.paused_queues}, {"certificates", certificates_json(nodes, now_s)}};
}

json id_json(node_id id) {
  return id ? json(node_key(id)) : json(nullptr);
}

json ids_json(const std::vector<node_id>& ids) {
  auto out = json::array();
  for (const auto id : ids)
    out.push_back(node_key(id));
  return out;
}

json error_object(const error& reason) {
  json out{{"code", text_of(to_string(reason.code))}, {"message", reason.message}};
  if (reason.leader)
    out["leader"] = node_key(reason.leader);
  if (!reason.leader_address.empty())
    out["leader_address"] = reason.leader_address;
  return out;
}

json error_or_null(const error& x) {
  return x.code == errc::none ? json(nullptr) : error_object(x);
}

json policy_object(const membership_policy& policy) {
  auto out = json::object();
  for (const auto& setting : settings_of(policy)) {
    out[text_of(setting.member)] = setting.kind == option_kind::flag ? json(setting.value != 0)
                                                                     : json(setting.value);
    if (setting.member == "min_members")
      out["effective_min_members"] = policy.effective_min_members();
  }
  return out;
}

json transition_object(const transition& change) {
  return {{"version", change.version.value},
          {"event", text_of(to_string(change.event))},
          {"nodes", ids_json(change.nodes)},
          {"from", change.from},
          {"to", change.to},
          {"by", text_of(to_string(change.by))},
          {"why", change.why},
          {"op_id", id_json(change.op)},
          {"log_time_ms", change.log_time_ms}};
}

json row_object(const node_row& row) {
  const auto& record = row.record;
  return {{"id", node_key(record.id)},
          {"name", record.name},
          {"state", text_of(to_string(record.state))},
          {"role", text_of(to_string(row.role))},
          {"kind", text_of(to_string(record.versions.kind))},
          {"lost", record.lost},
          {"address", record.address},
          {"give_ups", record.give_ups},
          {"since", record.since.value},
          {"why", text_of(to_string(record.why))},
          {"by", text_of(to_string(record.by))}};
}

json status_object(const node_status& status) {
  return {{"id", id_json(status.id)},
          {"name", status.name},
          {"address", status.address},
          {"cluster", status.cluster_name},
          {"fingerprint", id_json(status.cluster)},
          {"position", status.position},
          {"leads", status.leads},
          {"leader", id_json(status.leader)},
          {"term", status.current_term.value},
          {"commit", status.commit.value},
          {"applied", status.applied.value},
          {"first", status.first.value},
          {"snapshot", status.snapshot.value},
          {"disk_room", text_of(to_string(status.room))},
          {"version", status.version.value},
          {"revision", status.store.value},
          {"keys", status.keys},
          // Format the hash as 16 hex digits, by printing it as a 128-bit id and keeping the second
          // half.
          {"state_hash", to_string(storage_id{0, status.state_hash}).substr(16)},
          {"halted", error_or_null(status.halted)},
          {"waits_for", error_or_null(status.waits_for)}};
}

} // namespace quorate::service
