#include "service/live/live_json.hpp"

#include <quorate/errc.hpp>
#include <quorate/internal/node_health.hpp>
#include <quorate/internal/replica_health.hpp>

#include <algorithm>
#include <cstddef>
#include <map>
#include <ranges>
#include <string>
#include <utility>

namespace quorate::service {

namespace {

/// The dashboard lists at most this many nodes that wait to join, and as many standby nodes.
/// Further nodes are only counted.
constexpr std::size_t idle_nodes_shown_max = 24;
constexpr std::size_t next_transitions_shown_max = 2;
/// The maximum number of shard sets shown. `quorate shard ls` lists all of them.
constexpr std::size_t shard_sets_shown_max = 16;
constexpr std::size_t processes_shown_max = 64;
/// The maximum number of queues shown on the dashboard. `quorate queue ls` lists all of them.
constexpr std::size_t queues_shown_max = 64;
/// The age at which the leader's report is stale. It is normally refreshed twice a second.
constexpr std::chrono::seconds overview_stale_age{3};

/// A removed node has only its explanation.
std::string find_node_name(const cluster_overview& cluster, node_id node) {
  for (const auto& row : cluster.node_list.nodes.rows)
    if (row.record.id == node)
      return row.record.name;
  const auto explained = cluster.node_state_explanations.find(node);
  if (explained != cluster.node_state_explanations.end() && !explained->second.name.empty())
    return explained->second.name;
  return node ? to_string(node) : std::string{};
}

json next_transitions_json(const cluster_overview& cluster, const explanation& explained) {
  auto out = json::array();
  for (const auto& step : explained.next | std::views::take(next_transitions_shown_max)) {
    auto guards = json::array();
    for (const auto& report : step.guards)
      guards.push_back(
        {{"guard", report.guard},
         {"holds", report.holds},
         {"value", report.value},
         {"node", report.node == explained.node ? "" : find_node_name(cluster, report.node)}});
    out.push_back(
      {{"event", text_of(to_string(step.event))}, {"to", step.to}, {"guards", std::move(guards)}});
  }
  return out;
}

/// The controller considers removing an outsider only while that node is unresponsive.
bool is_unresponsive_outsider(const explanation& explained) {
  return std::ranges::contains(explained.next, lifecycle_event::remove, &transition_report::event);
}

const member_health* probe_result_of(const cluster_overview& cluster, node_id node) {
  const auto found = std::find_if(cluster.health.nodes.begin(), cluster.health.nodes.end(),
                                  [&](const member_health& each) { return each.node == node; });
  return found != cluster.health.nodes.end() ? &*found : nullptr;
}

/// Returns a node's JSON with null health fields.
json node_json_without_health(const dashboard_inputs& inputs, const node_row& row) {
  const auto& record = row.record;
  const auto page = inputs.dashboard_addresses.find(record.id);
  return {{"id", node_key(record.id)},
          {"name", record.name},
          {"address", record.address},
          {"state", text_of(to_string(record.state))},
          {"role", text_of(to_string(row.role))},
          {"worker", record.versions.kind == node_kind::worker},
          {"leads", record.id == inputs.node->leader},
          {"lost", record.lost},
          {"answers", nullptr},
          {"silent_ms", nullptr},
          {"lacks", nullptr},
          {"page", page != inputs.dashboard_addresses.end() ? json(page->second) : json(nullptr)},
          {"why", ""},
          {"next", json::array()}};
}

json node_json(const dashboard_inputs& inputs, const node_row& row) {
  auto out = node_json_without_health(inputs, row);
  if (is_overview_stale(inputs))
    return out;
  const auto& explanations = inputs.cluster->node_state_explanations;
  if (const auto explained = explanations.find(row.record.id); explained != explanations.end()) {
    out["why"] = explained->second.summary;
    out["next"] = next_transitions_json(*inputs.cluster, explained->second);
    if (is_unresponsive_outsider(explained->second))
      out["answers"] = false;
  }
  if (const auto* health = probe_result_of(*inputs.cluster, row.record.id)) {
    // The health check doesn't wait for learners, so a recent heartbeat counts as a reply.
    constexpr std::uint64_t learner_silence_ms_max = 500;
    out["answers"] = health->written
                     || (!health->voter && health->silent_ms <= learner_silence_ms_max);
    out["silent_ms"] = health->silent_ms;
    out["lacks"] = health->lacks;
  }
  return out;
}

json node_json(const dashboard_inputs& inputs, const member_contact& member) {
  node_row row;
  row.record.id = member.id;
  row.record.name = member.name;
  row.record.address = member.address;
  row.record.state = member.voter ? node_state::member : node_state::auto_join;
  row.role = member.voter ? node_role::voter : node_role::learner;
  auto out = node_json_without_health(inputs, row);
  if (member.reachable) {
    out["answers"] = *member.reachable;
    out["silent_ms"] = member.silent_ms;
  }
  return out;
}

/// Replaces the voters and learners in `state` by those of the node's local view.
void apply_local_member_view(json& state, const dashboard_inputs& inputs) {
  auto nodes = json::array();
  std::size_t voters = 0;
  for (const auto& member : inputs.members) {
    nodes.push_back(node_json(inputs, member));
    voters += member.voter ? 1 : 0;
  }
  for (const auto& reported : state["nodes"]) {
    const auto has_same_id = [&](const json& listed) { return listed["id"] == reported["id"]; };
    if (reported["role"] == "outsider" && std::none_of(nodes.begin(), nodes.end(), has_same_id))
      nodes.push_back(reported);
  }
  state["nodes"] = std::move(nodes);
  if (!state["cluster"].is_null())
    state["cluster"]["members"] = voters;
}

bool is_outside_consensus(const node_row& x) {
  return x.record.state != node_state::member && x.role == node_role::outsider;
}

/// Adds the nodes to `state`, and the numbers of the idle nodes that aren't listed.
void add_nodes(json& state, const dashboard_inputs& inputs) {
  const auto& page = inputs.cluster->node_list;
  const auto counts = page.spares.value_or(spare_counts{});
  struct idle_group {
    std::uint64_t hidden = 0;
    std::size_t shown = 0;
  };
  idle_group workers{counts.workers};
  idle_group parked{counts.parked};
  idle_group waiting{counts.waiting};
  for (const auto& row : page.nodes.rows) {
    if (is_outside_consensus(row)) {
      auto& group = row.record.versions.kind == node_kind::worker ? workers
                    : row.record.state == node_state::standby     ? parked
                                                                  : waiting;
      if (group.shown == idle_nodes_shown_max)
        continue;
      ++group.shown;
      group.hidden -= group.hidden != 0 ? 1 : 0;
    }
    state["nodes"].push_back(node_json(inputs, row));
  }
  state["parked"] = parked.hidden;
  state["waiting"] = waiting.hidden;
  state["workers"] = workers.hidden;
}

json membership_history_json(const cluster_overview& cluster, std::chrono::milliseconds age) {
  auto out = json::array();
  const auto now = cluster.node_list.nodes.log_time_ms + static_cast<std::uint64_t>(age.count());
  for (auto i = cluster.history.rbegin(); i != cluster.history.rend(); ++i)
    out.push_back({{"version", i->version.value},
                   {"event", text_of(to_string(i->event))},
                   {"node", find_node_name(cluster, i->node)},
                   {"from", i->from},
                   {"to", i->to},
                   {"by", text_of(to_string(i->by))},
                   {"why", i->why},
                   {"ago_ms", now > i->log_time_ms ? now - i->log_time_ms : 0}});
  return out;
}

json cluster_json(const dashboard_inputs& inputs, const std::optional<cluster_health>& replicas) {
  const auto& nodes = inputs.cluster->node_list.nodes;
  std::size_t voters = 0;
  for (const auto& row : nodes.rows)
    voters += row.role == node_role::voter ? 1 : 0;
  return {{"name", nodes.cluster_name},
          {"leader", id_json(inputs.node->leader)},
          {"leads_ms", inputs.time_since_leader_change.count()},
          {"target", nodes.policy.target_members},
          {"members", voters},
          {"tolerance", replicas ? std::max<std::int64_t>(replicas->tolerates, 0) : 0}};
}

json shards_json(const std::vector<shard_summary>& all) {
  auto out = json::array();
  for (const auto& set : all) {
    if (out.size() == shard_sets_shown_max)
      break;
    auto processes = json::array();
    for (const auto& [name, held] : set.shard_count_by_process)
      if (processes.size() < processes_shown_max)
        processes.push_back({{"name", name}, {"held", held}});
    out.push_back({{"name", set.name},
                   {"count", set.shard_count},
                   {"moving", set.moving_count},
                   {"waiting", set.unowned_count},
                   {"processes", std::move(processes)}});
  }
  return out;
}

json queues_json(const std::vector<queue_info>& all) {
  auto out = json::array();
  for (const auto& info : all)
    if (out.size() < queues_shown_max)
      out.push_back({{"name", info.name},
                     {"ready", info.ready},
                     {"delayed", info.delayed},
                     {"running", info.running},
                     {"failed", info.failed},
                     {"schedules", info.schedules},
                     {"workers", info.workers},
                     {"oldest_ready_ms", info.oldest_ready.count()},
                     {"paused", info.paused},
                     {"problem", info.problem}});
  return out;
}

/// Returns this process's counters for sharded entities and their calls as JSON, grouped by shard
/// set.
json entities_json(const node_status& status) {
  static const std::map<std::string, std::string> fields{
    {"entities_active", "active"},
    {"entities_activated_total", "activated"},
    {"entities_passivated_total", "passivated"},
    {"entities_killed_total", "killed"},
    {"entity_messages_lost_total", "lost"},
    {"durable_changes_total", "changes"},
    {"durable_commits_total", "commits"},
    {"durable_dead_letters_total", "dead_letters"},
    {"durable_overdue_ms", "overdue_ms"},
    {"durable_problems_total", "problems"},
    {"durable_refused_total", "refused"},
    {"durable_scheduled", "scheduled"},
    {"durable_staged_bytes", "staged_bytes"},
    {"calls_queued", "queued"},
    {"calls_expired_total", "expired"},
    {"calls_rejected_total", "rejected"}};
  std::map<std::string, json> sets;
  for (const auto& each : status.counters)
    if (const auto field = fields.find(each.name); field != fields.end())
      sets[each.label][field->second] = each.value;
  auto out = json::array();
  for (auto& [name, values] : sets) {
    values["name"] = name;
    if (out.size() < shard_sets_shown_max)
      out.push_back(std::move(values));
  }
  return out;
}

json counter_or_null(const node_status& status, const char* name) {
  for (const auto& each : status.counters)
    if (each.name == name)
      return each.value;
  return nullptr;
}

json local_node_json(const dashboard_inputs& inputs) {
  const auto taken = memory_taken(*inputs.node);
  return {{"name", inputs.node->name},
          {"address", inputs.node->address},
          {"position", inputs.node->position},
          {"room", text_of(to_string(inputs.node->room))},
          {"free_memory", taken > 0 ? json(std::max(0.0, 1 - taken)) : json(nullptr)},
          {"certificate_s",
           inputs.certificate_remaining_s ? json(*inputs.certificate_remaining_s) : json(nullptr)},
          {"trouble", describe_local_problem(*inputs.node, inputs.wait_reason)},
          {"cluster", inputs.node->cluster_name},
          {"has_leader", static_cast<bool>(inputs.node->leader)},
          {"version", inputs.version},
          {"keys", inputs.node->has_log ? json(inputs.node->keys) : json(nullptr)},
          {"data_bytes", counter_or_null(*inputs.node, "kv_bytes")}};
}

} // namespace

bool is_overview_stale(const dashboard_inputs& inputs) {
  return inputs.cluster == nullptr || !inputs.node->leader
         || inputs.overview_age > overview_stale_age;
}

json dashboard_state_json(const dashboard_inputs& inputs) {
  json out{{"schema", schema_name("live")},
           {"self", local_node_json(inputs)},
           {"cluster", nullptr},
           {"plan", ""},
           {"nodes", json::array()},
           {"parked", 0},
           {"waiting", 0},
           {"workers", 0},
           {"history", json::array()},
           {"shards", json::array()},
           {"queues", json::array()},
           {"entities", entities_json(*inputs.node)},
           {"stale", is_overview_stale(inputs)},
           {"age_ms", nullptr},
           {"omissions", json::array()}};
  const health_sample no_checks;
  const auto& health = inputs.health != nullptr ? *inputs.health : no_checks;
  out.update(health_object(health.findings, health.certificates, inputs.now_s));
  std::optional<cluster_health> replicas;
  if (!is_overview_stale(inputs))
    replicas = assess_replicas(inputs.cluster->node_list.nodes,
                               health.reports_with(*inputs.node, inputs.cluster->health),
                               inputs.cluster->plan.summary);
  const auto verdict = verdict_at(*inputs.node, inputs.wait_reason, replicas, health.findings);
  out["verdict"] = {{"level", text_of(to_string(verdict.level))}, {"message", verdict.message}};
  out["reasons"] = replicas ? json(replicas->reasons) : json::array();
  out["warnings"] = replicas ? json(replicas->warnings) : json::array();
  if (inputs.cluster != nullptr) {
    out["age_ms"] = inputs.overview_age.count();
    out["omissions"] = inputs.cluster->fetch_errors;
    out["cluster"] = cluster_json(inputs, replicas);
    out["plan"] = is_overview_stale(inputs) ? "" : inputs.cluster->plan.summary;
    add_nodes(out, inputs);
    out["history"] = membership_history_json(*inputs.cluster, inputs.overview_age);
    out["shards"] = shards_json(inputs.cluster->shards);
    out["queues"] = queues_json(inputs.cluster->queues);
  }
  if (is_overview_stale(inputs) && !inputs.members.empty())
    apply_local_member_view(out, inputs);
  return out;
}

} // namespace quorate::service
