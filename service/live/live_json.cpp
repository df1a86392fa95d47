#include "service/live/live_json.hpp"

#include "service/metrics.hpp"

#include <quorate/errc.hpp>

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <utility>

namespace quorate::service {

namespace {

/// How many waiting nodes are shown, and how many parked ones. The page has a number for the
/// others.
constexpr std::size_t idle_shown = 24;
constexpr std::size_t steps_shown = 2;
/// Of work that processes share. `quorate shards` has all of it.
constexpr std::size_t sets_shown = 16;
constexpr std::size_t processes_shown = 64;
/// `quorate queue ls` shows all queues.
constexpr std::size_t queues_shown = 64;
/// The report is renewed twice a second.
constexpr std::chrono::seconds stale_after{3};

json guards_json(const std::vector<guard_report>& guards) {
  auto out = json::array();
  for (const auto& report : guards)
    out.push_back({{"guard", report.guard}, {"holds", report.holds}, {"value", report.value}});
  return out;
}

json steps_json(const explanation& explained) {
  auto out = json::array();
  for (const auto& step : explained.next)
    if (out.size() < steps_shown)
      out.push_back({{"event", text_of(to_string(step.event))},
                     {"to", step.to},
                     {"guards", guards_json(step.guards)}});
  return out;
}

const member_health* health_of(const cluster_overview& cluster, node_id node) {
  const auto found = std::find_if(cluster.health.nodes.begin(), cluster.health.nodes.end(),
                                  [&](const member_health& each) { return each.node == node; });
  return found != cluster.health.nodes.end() ? &*found : nullptr;
}

/// A node whose health is unknown.
json plain_node_json(const live_facts& facts, const node_row& row) {
  const auto& record = row.record;
  const auto page = facts.pages.find(record.id);
  return {{"id", to_string(record.id)},
          {"name", record.name},
          {"address", record.address},
          {"state", text_of(to_string(record.state))},
          {"role", text_of(to_string(row.role))},
          {"leads", record.id == facts.node->leader},
          {"lost", record.lost},
          {"answers", nullptr},
          {"silent_ms", nullptr},
          {"lacks", nullptr},
          {"page", page != facts.pages.end() ? json(page->second) : json(nullptr)},
          {"why", ""},
          {"next", json::array()}};
}

json node_json(const live_facts& facts, const node_row& row) {
  auto out = plain_node_json(facts, row);
  if (is_stale(facts))
    return out;
  const auto& explanations = facts.cluster->explanations;
  if (const auto explained = explanations.find(row.record.id); explained != explanations.end()) {
    out["why"] = explained->second.summary;
    out["next"] = steps_json(explained->second);
  }
  if (const auto* health = health_of(*facts.cluster, row.record.id)) {
    // The health check doesn't wait for learners, so their heartbeats count.
    constexpr std::uint64_t learner_silence_ms_max = 500;
    out["answers"] = health->written
                     || (!health->voter && health->silent_ms <= learner_silence_ms_max);
    out["silent_ms"] = health->silent_ms;
    out["lacks"] = health->lacks;
  }
  return out;
}

json node_json(const live_facts& facts, const member_contact& member) {
  node_row row;
  row.record.id = member.id;
  row.record.name = member.name;
  row.record.address = member.address;
  row.record.state = member.voter ? node_state::member : node_state::auto_join;
  row.role = member.voter ? node_role::voter : node_role::learner;
  auto out = plain_node_json(facts, row);
  if (member.reachable) {
    out["answers"] = *member.reachable;
    out["silent_ms"] = member.silent_ms;
  }
  return out;
}

/// Replaces the voters and learners in `state` by those of the node's local view.
void use_local_members(json& state, const live_facts& facts) {
  auto nodes = json::array();
  std::size_t voters = 0;
  for (const auto& member : facts.members) {
    nodes.push_back(node_json(facts, member));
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

bool is_idle(const node_row& x) {
  return x.record.state != node_state::member && x.role == node_role::outsider;
}

json nodes_json(const live_facts& facts, std::size_t& parked, std::size_t& waiting) {
  const auto& cluster = *facts.cluster;
  auto out = json::array();
  parked = cluster.page.parked;
  waiting = cluster.page.waiting;
  std::size_t parked_shown = 0;
  std::size_t waiting_shown = 0;
  for (const auto& row : cluster.page.nodes.rows) {
    if (is_idle(row)) {
      const bool is_parked = row.record.state == node_state::standby;
      auto& shown = is_parked ? parked_shown : waiting_shown;
      auto& hidden = is_parked ? parked : waiting;
      if (shown == idle_shown)
        continue;
      ++shown;
      hidden -= hidden != 0 ? 1 : 0;
    }
    out.push_back(node_json(facts, row));
  }
  return out;
}

std::string name_in(const cluster_overview& cluster, node_id node) {
  for (const auto& row : cluster.page.nodes.rows)
    if (row.record.id == node)
      return row.record.name;
  return node ? "id:" + std::to_string(node.value) : std::string{};
}

json history_json(const cluster_overview& cluster, std::chrono::milliseconds age) {
  auto out = json::array();
  const auto now = cluster.page.nodes.log_time_ms + static_cast<std::uint64_t>(age.count());
  for (auto i = cluster.history.rbegin(); i != cluster.history.rend(); ++i)
    out.push_back({{"version", i->version.value},
                   {"event", text_of(to_string(i->event))},
                   {"node", name_in(cluster, i->node)},
                   {"from", i->from},
                   {"to", i->to},
                   {"by", text_of(to_string(i->by))},
                   {"why", i->why},
                   {"ago_ms", now > i->log_time_ms ? now - i->log_time_ms : 0}});
  return out;
}

json cluster_json(const live_facts& facts) {
  const auto& nodes = facts.cluster->page.nodes;
  // Members of 0.1.0 don't report it, and then it isn't known which of them are silent.
  const auto* health = facts.cluster->health.leader ? &facts.cluster->health : nullptr;
  std::size_t voters = 0;
  for (const auto& row : nodes.rows)
    voters += row.role == node_role::voter ? 1 : 0;
  return {{"name", nodes.cluster_name},
          {"leader", id_json(facts.node->leader)},
          {"leads_ms", facts.leader_age.count()},
          {"target", nodes.policy.target_members},
          {"members", voters},
          {"tolerance", is_stale(facts) ? 0 : failure_tolerance(nodes, health)}};
}

json shards_json(const std::vector<shard_summary>& all) {
  auto out = json::array();
  for (const auto& each : all) {
    if (out.size() == sets_shown)
      break;
    auto processes = json::array();
    for (const auto& [name, held] : each.holders)
      if (processes.size() < processes_shown)
        processes.push_back({{"name", name}, {"held", held}});
    out.push_back({{"name", each.name},
                   {"count", each.count},
                   {"moving", each.moving},
                   {"waiting", each.waiting},
                   {"processes", std::move(processes)}});
  }
  return out;
}

json queues_json(const std::vector<queue_info>& all) {
  auto out = json::array();
  for (const auto& each : all)
    if (out.size() < queues_shown)
      out.push_back({{"name", each.name},
                     {"ready", each.ready},
                     {"delayed", each.delayed},
                     {"running", each.running},
                     {"failed", each.failed},
                     {"schedules", each.schedules},
                     {"workers", each.workers},
                     {"oldest_ready_ms", each.oldest_ready.count()},
                     {"paused", each.paused},
                     {"problem", each.problem}});
  return out;
}

/// The entity and call counters of this process, by shard set.
json entities_json(const node_status& status) {
  static const std::map<std::string, std::string> fields{
    {"entities_active", "active"},
    {"entities_activated_total", "activated"},
    {"entities_passivated_total", "passivated"},
    {"entities_killed_total", "killed"},
    {"entity_messages_lost_total", "lost"},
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
    if (out.size() < sets_shown)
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

std::string trouble_of(const live_facts& facts) {
  if (facts.node->halted.code != errc::none)
    return "This node has halted: " + facts.node->halted.message;
  if (disk_hangs(*facts.node))
    return "This node's disk is stuck.";
  return facts.waits_for.code != errc::none ? facts.waits_for.message : std::string{};
}

json self_json(const live_facts& facts) {
  const auto taken = memory_taken(*facts.node);
  return {{"name", facts.node->name},
          {"address", facts.node->address},
          {"position", facts.node->position},
          {"room", text_of(to_string(facts.node->room))},
          {"free_memory", taken > 0 ? json(std::max(0.0, 1 - taken)) : json(nullptr)},
          {"certificate_s", facts.certificate_s ? json(*facts.certificate_s) : json(nullptr)},
          {"trouble", trouble_of(facts)},
          {"cluster", facts.node->cluster_name},
          {"has_leader", static_cast<bool>(facts.node->leader)},
          {"version", facts.version},
          {"keys", facts.node->has_log ? json(facts.node->keys) : json(nullptr)},
          {"data_bytes", counter_or_null(*facts.node, "kv_bytes")}};
}

} // namespace

bool is_stale(const live_facts& facts) {
  return facts.cluster == nullptr || !facts.node->leader || facts.cluster_age > stale_after;
}

json live_json(const live_facts& facts) {
  std::size_t parked = 0;
  std::size_t waiting = 0;
  json out{{"schema", schema_name("live")},
           {"self", self_json(facts)},
           {"cluster", nullptr},
           {"plan", ""},
           {"nodes", json::array()},
           {"parked", 0},
           {"waiting", 0},
           {"history", json::array()},
           {"shards", json::array()},
           {"queues", json::array()},
           {"entities", entities_json(*facts.node)},
           {"stale", is_stale(facts)},
           {"age_ms", nullptr},
           {"omissions", json::array()}};
  if (facts.cluster != nullptr) {
    out["age_ms"] = facts.cluster_age.count();
    out["omissions"] = facts.cluster->omissions;
    out["cluster"] = cluster_json(facts);
    out["plan"] = is_stale(facts) ? "" : facts.cluster->plan.summary;
    out["nodes"] = nodes_json(facts, parked, waiting);
    out["parked"] = parked;
    out["waiting"] = waiting;
    out["history"] = history_json(*facts.cluster, facts.cluster_age);
    out["shards"] = shards_json(facts.cluster->shards);
    out["queues"] = queues_json(facts.cluster->queues);
  }
  if (is_stale(facts) && !facts.members.empty())
    use_local_members(out, facts);
  return out;
}

} // namespace quorate::service
