// `status` and `node ls`: how the cluster is.
#include "quorate/endpoint.hpp"
#include "quorate/error_kind.hpp"
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/verbs/health.hpp"
#include "apps/quorate/verbs/nodes.hpp"
#include "apps/quorate/verbs/objects.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <algorithm>
#include <chrono>
#include <ostream>

namespace quorate::app {

namespace {

struct picture {
  nodes_page page;
  membership_plan plan;
  cluster_health health;
};

bool has_lost_quorum(const node_status& node) {
  return std::any_of(node.counters.begin(), node.counters.end(),
                     [](const counter& x) { return x.name == "quorum_lost" && x.value != 0; });
}

/// Waits long enough for an election, and longer only if the quorum isn't known to be lost. A
/// timeout that the user has chosen is always used up, because scripts wait for a cluster that way.
result<nodes_page> query_table(call& in, cluster_access& cluster, membership_client& membership,
                               const nodes_filter& filter) {
  using std::chrono::steady_clock;
  constexpr std::chrono::seconds election_wait{3};
  const auto timeout = in.connection()->deadline;
  if (in.given().has("timeout") || timeout != remote_options{}.deadline)
    return all_pages(membership, filter);
  const auto deadline = steady_clock::now() + timeout;
  in.end_calls_in(election_wait);
  auto page = all_pages(membership, filter);
  bool retries = !page && kind_of(page.error().code) == error_kind::unreachable;
  if (retries) {
    in.end_calls_in(last_answer_max);
    const auto survivor = cluster.status("");
    retries = !survivor || !has_lost_quorum(*survivor);
  }
  cluster.end_calls_by(deadline);
  return retries ? all_pages(membership, filter) : page;
}

result<picture> take(call& command, cluster_access& in) {
  auto membership = in.membership();
  auto page = query_table(command, in, membership, {});
  if (!page)
    return page.error();
  auto plan = membership.plan();
  if (!plan)
    return plan.error();
  const auto heard = ask_nodes(in, page->nodes); // At last: one that is silent takes all the time.
  if (!heard)
    return heard.error();
  picture seen{std::move(*page), std::move(*plan), {}};
  seen.health = health_of_cluster(seen.page, seen.plan, *heard);
  return seen;
}

std::string text_of_transition(const membership_plan& plan) {
  if (!plan.in_flight)
    return "none";
  std::vector<node_id> moved;
  for (const auto& each : plan.in_flight->moves)
    moved.push_back(each.node);
  return std::string{to_string(plan.in_flight->event)} + (moved.empty() ? "" : " ")
         + (moved.empty() ? "" : list_text(moved)) + (plan.in_flight->joint ? ", joint" : "");
}

std::string text_of_controller(const membership_plan& plan) {
  if (plan.paused_ms == 0)
    return "running";
  return "paused for another " + rough_time(plan.paused_ms)
         + (plan.paused_by.empty() ? "" : ", by " + plan.paused_by);
}

std::string text_of_zones(const std::vector<std::string>& critical) {
  if (critical.empty())
    return "any one zone may fail";
  std::string zones;
  for (const auto& zone : critical)
    zones += (zones.empty() ? "" : " or ") + zone;
  return "the quorum is lost if " + zones + " fails";
}

std::string text_of_picture(const picture& seen) {
  const auto& of = seen.health;
  const auto number = [](auto n) { return std::to_string(n); };
  std::vector<std::vector<std::string>> rows{
    {"CLUSTER", seen.page.nodes.cluster_name + " (" + to_string(seen.page.nodes.cluster) + ')'},
    {"LEADER", seen.page.nodes.leader ? label_of(seen.page.nodes, seen.page.nodes.leader) : "none"},
    {"TERM", of.term == 0 ? "-" : number(of.term)},
    {"VOTERS", number(of.members_live) + '/' + number(of.members) + " live, "
                 + number(seen.plan.target_members) + " wanted"},
    {"TOLERATES", of.tolerates < 0
                    ? "there is no quorum"
                    : number(of.tolerates) + (of.tolerates == 1 ? " failure" : " failures")},
    {"SPARES", number(of.warm_spares) + " warm, " + number(of.waiting) + " waiting, "
                 + number(of.parked) + " parked"},
    {"TRANSITION", text_of_transition(seen.plan)},
    {"CONTROLLER", text_of_controller(seen.plan)},
    {"VERSION",
     number(seen.page.nodes.version.value) + ", feature level " + number(of.feature_level)}};
  if (of.critical_zones)
    rows.push_back({"ZONES", text_of_zones(*of.critical_zones)});
  rows.push_back({"HEALTH", of.reasons.empty() ? "good" : "degraded"});
  auto text = table_text(rows);
  for (const auto& reason : of.reasons)
    text += "  " + printable(reason) + '\n';
  return text;
}

json_object object_of_picture(const picture& seen) {
  const auto& of = seen.health;
  json_object body;
  body["cluster"] = seen.page.nodes.cluster_name;
  body["fingerprint"] = to_string(seen.page.nodes.cluster);
  body["leader"] = service::id_json(seen.page.nodes.leader);
  body["term"] = of.term == 0 ? json_object{} : json_object(of.term);
  body["version"] = seen.page.nodes.version.value;
  body["feature_level"] = of.feature_level;
  body["members"] = of.members;
  body["members_live"] = of.members_live;
  body["target_members"] = seen.plan.target_members;
  body["tolerates"] = of.tolerates;
  body["warm_spares"] = of.warm_spares;
  body["waiting"] = of.waiting;
  body["parked"] = of.parked;
  body["joint"] = seen.page.nodes.joint;
  body["in_flight"] = seen.plan.in_flight ? object_of(*seen.plan.in_flight) : json_object{};
  body["paused_ms"] = seen.plan.paused_ms;
  body["paused_by"] = seen.plan.paused_by;
  body["healthy"] = of.reasons.empty();
  body["reasons"] = of.reasons;
  if (of.critical_zones)
    body["critical_zones"] = *of.critical_zones;
  return body;
}

/// Reports a failed query of the leader, with the cause that a reachable node knows.
int fail_with_diagnosis(call& in, cluster_access& cluster, quorate::error failure) {
  in.end_calls_in(last_answer_max);
  const auto seen = cluster.status("");
  if (!seen)
    return in.fail(failure);
  const auto cause = waits_for(*seen);
  const bool is_explained = kind_of(failure.code) == error_kind::unreachable
                            && cause.code != errc::none;
  if (is_explained)
    failure.message = seen->name + " reports: " + cause.message;
  const int code = is_explained ? in.fail_with_advice(failure, std::string{advice_for(cause.code)})
                                : in.fail(failure);
  auto& err = in.around().err;
  err << "quorate " << in.given().which->path << ": " << printable(seen->name) << " at "
      << printable(seen->address);
  if (seen->cluster_name.empty())
    err << " isn't part of a cluster yet";
  else
    err << " of cluster " << printable(seen->cluster_name) << " is " << printable(seen->position)
        << ", term " << seen->current_term.value << ", leader " << to_string(seen->leader)
        << ", version " << seen->version.value;
  if (seen->halted.code != errc::none)
    err << "; it has halted: " << printable(seen->halted.message);
  err << '\n';
  return code;
}

int status(call& in) {
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  const auto seen = take(in, **reached);
  if (!seen)
    return fail_with_diagnosis(in, **reached, seen.error());
  for (const auto& warning : seen->health.warnings)
    in.around().err << "quorate status: warning: " << printable(warning) << '\n';
  const bool degraded = in.given().has("check") && !seen->health.reasons.empty();
  return in.answer(degraded ? exit_degraded : exit_ok, "cli-status", object_of_picture(*seen),
                   text_of_picture(*seen));
}

int node_status_verb(call& in) {
  const auto& operands = in.given().operands;
  const auto address = operands.empty() ? std::string{} : without_url_scheme(operands.front());
  auto reached = in.cluster(); // Others may have to forward the question.
  if (!reached)
    return in.fail(reached.error());
  if (!operands.empty())
    if (const auto secure = check_url_scheme(operands.front(), *in.connection()); !secure)
      return in.fail(secure.error());
  const auto seen = (*reached)->status(address);
  if (!seen)
    return in.fail(seen.error());
  const auto number = [](auto n) { return std::to_string(n); };
  const auto& waits = seen->waits_for;
  const auto text = table_text(
    {{"NODE", to_string(seen->id) + ' ' + seen->name},
     {"ADDRESS", seen->address},
     {"CLUSTER", seen->cluster_name.empty()
                   ? "none yet"
                   : seen->cluster_name + " (" + to_string(seen->cluster) + ')'},
     {"POSITION", seen->position + (seen->leads ? ", leads" : "")},
     {"LEADER", to_string(seen->leader)},
     {"TERM", number(seen->current_term.value)},
     {"LOG", number(seen->first.value) + " to commit " + number(seen->commit.value) + ", applied "
               + number(seen->applied.value) + ", snapshot " + number(seen->snapshot.value)},
     {"STORE", number(seen->keys) + " keys, revision " + number(seen->store.value)},
     {"DISK", std::string{to_string(seen->room)}},
     {"MEMORY", number(static_cast<int>(100 * memory_taken(*seen))) + " % of the memory limit"},
     {"VERSION", number(seen->version.value)},
     {"HALTED", seen->halted.code == errc::none ? "no" : to_string(seen->halted)},
     {"WAITS FOR", waits.code == errc::none ? "nothing" : to_string(waits)}});
  return in.answer("cli-node-status", service::status_object(*seen), text);
}

int list(call& in) {
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  auto membership = (*reached)->membership();
  const bool all = in.given().has("all");
  nodes_filter shown;
  shown.parked = true;
  shown.waiting = all;
  const auto page = query_table(in, **reached, membership, shown);
  if (!page)
    return fail_with_diagnosis(in, **reached, page.error());
  const auto& view = page->nodes;
  const auto heard = ask_nodes(**reached, view);
  if (!heard)
    return fail_with_diagnosis(in, **reached, heard.error());
  std::vector<std::vector<std::string>> rows{
    {"ID", "NAME", "STATE", "ROLE", "HEALTH", "LAG", "LEVEL", "SINCE", "REASON", "ADDRESS"}};
  const bool has_zones = std::any_of(view.rows.begin(), view.rows.end(), [&](const node_row& row) {
    return !labels_of(view, row.record.id).zone.empty();
  });
  if (has_zones)
    rows.front().emplace_back("ZONE");
  auto objects = json_object::array();
  const auto hidden = all ? 0 : page->waiting;
  for (const auto& row : view.rows) {
    const auto& record = row.record;
    const bool leads = record.id == view.leader;
    const auto lag = lag_of(record.id, view, *heard);
    // The cluster may not be so far yet as the node's build.
    const auto level = std::max(record.versions.format, record.versions.feature_level);
    rows.push_back(
      {to_string(record.id), record.name, std::string{to_string(record.state)},
       std::string{record.versions.kind == node_kind::worker && row.role == node_role::outsider
                     ? to_string(record.versions.kind)
                     : to_string(row.role)}
         + (leads ? ", leader" : ""),
       health_of(row, *heard), lag ? std::to_string(*lag) : "-", std::to_string(level),
       'v' + std::to_string(record.since.value),
       std::string{to_string(record.why)} + " by " + std::string{to_string(record.by)},
       record.address});
    auto object = service::row_object(row);
    object["feature_level"] = level;
    object["leader"] = leads;
    object["health"] = health_of(row, *heard);
    object["lag"] = lag ? json_object(*lag) : json_object{};
    const auto zone = labels_of(view, record.id).zone;
    if (has_zones)
      rows.back().push_back(zone.empty() ? "-" : zone);
    if (!zone.empty())
      object["zone"] = zone;
    objects.push_back(std::move(object));
  }
  json_object body{{"version", view.version.value},
                   {"leader", service::id_json(view.leader)},
                   {"joint", view.joint},
                   {"hidden", hidden},
                   {"nodes", std::move(objects)}};
  auto text = table_text(rows);
  if (hidden != 0)
    text += std::to_string(hidden) + " more nodes are waiting to join; --all lists them.\n";
  return in.answer("cli-nodes", std::move(body), text);
}

} // namespace

void add_status(verb_table& to) {
  option check;
  check.name = "check";
  check.help = "exit with code 8 if the cluster is degraded";
  to.push_back({"status",
                "",
                0,
                0,
                "show the cluster's health",
                "Queries every member and learner, and has every member write to its disk; only "
                "fresh responses count. A cluster is degraded if its number of members or its "
                "failure tolerance differs from the target, or if a member or learner is "
                "unresponsive, has halted, has lost its disk, or is almost out of disk space or "
                "memory.",
                {{"status --address db1:7400", "the cluster that db1 belongs to"},
                 {"status --check", "for a monitor"}},
                with_connection({check}),
                status});
}

void add_node_list(verb_table& to) {
  option all;
  all.name = "all";
  all.help = "include auto_join nodes that are outside of consensus";
  to.push_back(
    {"node ls",
     "",
     0,
     0,
     "list the nodes with their states and roles",
     "LAG is the number of log entries by which the node trails the leader's commit index. LEVEL "
     "is the feature level of its build. SINCE is the version of the nodes config that last "
     "changed its state.",
     {{"node ls", "members, learners and parked nodes"}, {"node ls --all", "all nodes"}},
     with_connection({all}),
     list});
  to.push_back(
    {"node status",
     "[ADDRESS]",
     0,
     1,
     "show one node's local status",
     "Needs no leader, and works before the node has joined a cluster. Without an address, "
     "queries the first node that responds.",
     {{"node status db2:7400", "the status of the node at that address"}},
     with_connection(),
     node_status_verb});
}

} // namespace quorate::app
