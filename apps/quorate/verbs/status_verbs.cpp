// `status`, `node ls` and `node status`: show the health of the cluster and its nodes.
#include "quorate/backup.hpp"
#include "quorate/endpoint.hpp"
#include "quorate/error_kind.hpp"
#include "quorate/internal/addresses.hpp"
#include "quorate/internal/node_health.hpp"
#include "quorate/internal/replica_health.hpp"
#include "platform/threads.hpp"
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/verbs/nodes.hpp"
#include "apps/quorate/verbs/objects.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <future>
#include <ostream>

namespace quorate::app {

namespace {

struct cluster_report {
  nodes_page node_list;
  membership_plan plan;
  cluster_health health;
  spare_counts spares;
  health_facts facts;
  health_findings findings;
  result<bool> is_copy = false;
  std::optional<std::uint64_t> short_retention_s{}; ///< Of idempotency keys, if under a day.
};

/// The maximum time for reading shards, queues and dead letters.
constexpr std::chrono::milliseconds application_check_timeout{5'000};

bool has_lost_quorum(const node_status& node) {
  return std::any_of(node.counters.begin(), node.counters.end(),
                     [](const counter& x) { return x.name == "quorum_lost" && x.value != 0; });
}

/// Fetches the list of nodes. With the default timeout, gives up after three seconds if a reachable
/// node reports that the quorum is lost. An explicit timeout is never cut short, because scripts
/// rely on it to wait for a cluster.
result<nodes_page> query_nodes(call& context, cluster_access& cluster,
                               membership_client& membership, const nodes_filter& filter) {
  using std::chrono::steady_clock;
  constexpr std::chrono::seconds election_wait{3};
  const auto timeout = context.connection()->deadline;
  if (context.given().has("timeout") || timeout != remote_options{}.deadline
      || !context.around().environment("QUORATE_TIMEOUT").value_or("").empty())
    return all_pages(membership, filter);
  const auto deadline = steady_clock::now() + timeout;
  context.end_calls_in(election_wait);
  auto page = all_pages(membership, filter);
  bool retries = !page && kind_of(page.error().code) == error_kind::unreachable;
  if (retries) {
    context.end_calls_in(last_answer_max);
    const auto survivor = cluster.status("");
    retries = !survivor || !has_lost_quorum(*survivor);
  }
  cluster.set_deadline(deadline);
  return retries ? all_pages(membership, filter) : page;
}

/// Queries the members and learners, and lets the leader probe them, all at the same time.
result<replica_reports> ask_nodes(cluster_access& cluster, const nodes_view& view) {
  auto probe = platform::call_on_new_thread(
    "q.status", [leader = cluster.membership()]() mutable { return leader.check_health(); });
  std::vector<std::pair<node_id, std::future<result<node_status>>>> pending;
  for (const auto& row : view.rows)
    if (row.role != node_role::outsider && !row.record.address.empty()
        && pending.size() < queried_replicas_max)
      pending.emplace_back(row.record.id, platform::call_on_new_thread(
                                            "q.status", [&cluster, address = row.record.address] {
                                              return cluster.status(address);
                                            }));
  replica_reports replies;
  for (auto& [node, reply] : pending)
    replies.statuses.emplace(node, reply.get());
  auto probed = probe.get();
  if (!probed)
    return probed.error();
  replies.probe = std::move(*probed);
  return replies;
}

std::optional<std::uint64_t> find_short_retention(const replica_reports& replies) {
  constexpr std::uint64_t day_s = 86'400;
  for (const auto& [id, reply] : replies.statuses)
    if (reply)
      for (const auto& each : reply->counters)
        if (each.name == "idempotency_retention_seconds" && each.value < day_s)
          return each.value;
  return std::nullopt;
}

result<cluster_report> fetch_cluster_report(call& command, cluster_access& cluster) {
  auto membership = cluster.membership();
  auto page = query_nodes(command, cluster, membership, {});
  if (!page)
    return page.error();
  auto plan = membership.plan();
  if (!plan)
    return plan.error();
  const auto spares = page->spares.value_or(spare_counts{});
  auto application = platform::call_on_new_thread(
    "q.status", [store = cluster.client(),
                 timeout = std::min(application_check_timeout, command.connection()->deadline)] {
      return read_application_facts(store, timeout);
    });
  auto is_copy = platform::call_on_new_thread(
    "q.status", [store = cluster.client()] { return backup::is_copy(store); });
  // Query the individual nodes last, because an unresponsive node uses up the whole timeout.
  const auto replies = ask_nodes(cluster, page->nodes);
  if (!replies)
    return replies.error();
  cluster_report report{std::move(*page), std::move(*plan), {}, spares, {}, {}};
  const auto& nodes = report.node_list.nodes;
  report.health = assess_replicas(nodes, *replies, report.plan.summary);
  report.facts = {application.get(), nodes, report.health.members_down,
                  certificates_of_replicas(nodes, *replies),
                  static_cast<std::int64_t>(std::time(nullptr))};
  report.findings = assess_health(report.facts);
  report.is_copy = is_copy.get();
  report.short_retention_s = find_short_retention(*replies);
  return report;
}

std::string format_pending_transition(const membership_plan& plan) {
  if (!plan.in_flight)
    return "none";
  std::vector<node_id> moved;
  for (const auto& each : plan.in_flight->moves)
    moved.push_back(each.node);
  return std::string{to_string(plan.in_flight->event)} + (moved.empty() ? "" : " ")
         + (moved.empty() ? "" : list_text(moved, {}, plan.in_flight->moves))
         + (plan.in_flight->joint ? ", joint" : "");
}

std::string format_controller_state(const membership_plan& plan) {
  if (plan.paused_ms == 0)
    return "running";
  return "paused for another " + rough_time(plan.paused_ms)
         + (plan.paused_by.empty() ? "" : ", by " + plan.paused_by);
}

std::string format_zone_failure_tolerance(const std::vector<std::string>& critical) {
  if (critical.empty())
    return "any one zone may fail";
  std::string zones;
  for (const auto& zone : critical)
    zones += (zones.empty() ? "" : " or ") + zone;
  return "the quorum is lost if " + zones + " fails";
}

/// Returns an empty string if no certificate is known.
std::string format_next_expiry(const health_facts& facts) {
  const certificate_in_use* first = nullptr;
  std::string owner;
  for (const auto& node : facts.certificates)
    for (const auto& certificate : node.certificates.items)
      if (first == nullptr || certificate.not_after_s < first->not_after_s) {
        first = &certificate;
        owner = node.node;
      }
  if (first == nullptr)
    return {};
  constexpr std::int64_t shown_s_max = std::int64_t{1} << 40;
  const auto remaining_s = std::min(first->not_after_s - facts.now_s, shown_s_max);
  return (remaining_s > 0 ? "the first certificate expires in "
                              + rough_time(static_cast<std::uint64_t>(remaining_s) * 1'000)
                          : "a certificate has expired")
         + " (" + owner + ", " + first->port + " port, " + first->kind + ')';
}

std::string format_findings(const health_findings& findings) {
  const auto count = findings.problems.size() + findings.unlisted_problems;
  std::string text = "PROBLEMS    ";
  if (count != 0)
    text += std::to_string(count) + (findings.unknown.empty() ? "\n" : " or more\n");
  else
    text += findings.unknown.empty() ? "none\n" : "unknown\n";
  for (const auto& problem : findings.problems)
    text += "  " + printable(problem.message)
            + (problem.key.empty() ? "" : " The key is '" + printable(problem.key) + "'.") + '\n';
  if (findings.unlisted_problems != 0)
    text += "  " + std::to_string(findings.unlisted_problems) + " more aren't listed.\n";
  for (const auto& gap : findings.unknown)
    text += "  " + printable(gap.message) + '\n';
  return text;
}

std::string format_cluster_report(const cluster_report& report) {
  const auto& health = report.health;
  const auto number = [](auto n) { return std::to_string(n); };
  std::vector<std::vector<std::string>> rows{
    {"CLUSTER",
     report.node_list.nodes.cluster_name + " (" + to_string(report.node_list.nodes.cluster) + ')'},
    {"LEADER", report.node_list.nodes.leader
                 ? label_of(report.node_list.nodes, report.node_list.nodes.leader)
                 : "none"},
    {"TERM", health.term == 0 ? "-" : number(health.term)},
    {"VOTERS", number(health.members_live) + '/' + number(health.members) + " live, "
                 + number(report.plan.target_members) + " wanted"},
    {"TOLERATES", health.tolerates < 0 ? "there is no quorum"
                                       : number(health.tolerates)
                                           + (health.tolerates == 1 ? " failure" : " failures")},
    {"SPARES", number(report.spares.warm) + " warm, " + number(report.spares.waiting) + " waiting, "
                 + number(report.spares.parked) + " parked"},
    {"WORKERS", number(report.spares.workers)},
    {"TRANSITION", format_pending_transition(report.plan)},
    {"CONTROLLER", format_controller_state(report.plan)},
    {"VERSION", number(report.node_list.nodes.version.value) + ", feature level "
                  + number(health.feature_level)}};
  if (report.is_copy.value_or(false))
    rows.insert(rows.begin() + 1,
                {"COPY", "for tests; 'quorate queue ls' and 'quorate entity ls' show the pauses"});
  if (health.critical_zones)
    rows.push_back({"ZONES", format_zone_failure_tolerance(*health.critical_zones)});
  if (auto expiry = format_next_expiry(report.facts); !expiry.empty())
    rows.push_back({"TLS", std::move(expiry)});
  for (const auto& set : report.findings.paused_sets)
    rows.push_back({"PAUSED", "the deliveries to the durable entities '" + set + '\''});
  for (const auto& queue : report.findings.paused_queues)
    rows.push_back({"PAUSED", "the ready jobs of the queue '" + queue + '\''});
  if (report.short_retention_s)
    rows.push_back({"RETENTION", "for lack of memory, idempotency keys last only "
                                   + rough_time(*report.short_retention_s * 1'000)});
  rows.push_back({"HEALTH", health.reasons.empty() ? "good" : "degraded"});
  auto text = table_text(rows);
  for (const auto& reason : health.reasons)
    text += "  " + printable(reason) + '\n';
  return text + format_findings(report.findings);
}

json_object cluster_report_to_json(const cluster_report& report) {
  const auto& health = report.health;
  json_object body;
  body["cluster"] = report.node_list.nodes.cluster_name;
  body["fingerprint"] = to_string(report.node_list.nodes.cluster);
  if (report.is_copy)
    body["copy"] = *report.is_copy;
  body["leader"] = service::id_json(report.node_list.nodes.leader);
  body["term"] = health.term == 0 ? json_object{} : json_object(health.term);
  body["version"] = report.node_list.nodes.version.value;
  body["feature_level"] = health.feature_level;
  body["members"] = health.members;
  body["members_live"] = health.members_live;
  body["target_members"] = report.plan.target_members;
  body["tolerates"] = health.tolerates;
  body["warm_spares"] = report.spares.warm;
  body["waiting"] = report.spares.waiting;
  body["parked"] = report.spares.parked;
  body["workers"] = report.spares.workers;
  body["joint"] = report.node_list.nodes.joint;
  body["in_flight"] = report.plan.in_flight ? to_json_object(*report.plan.in_flight)
                                            : json_object{};
  body["paused_ms"] = report.plan.paused_ms;
  body["paused_by"] = report.plan.paused_by;
  body["healthy"] = health.reasons.empty();
  body["reasons"] = health.reasons;
  if (health.critical_zones)
    body["critical_zones"] = *health.critical_zones;
  body["all_healthy"] = verdict_of(health, report.findings).level == health_level::good;
  body.update(
    service::health_object(report.findings, report.facts.certificates, report.facts.now_s));
  for (std::size_t i = 0; i < report.findings.problems.size(); ++i)
    if (const auto& key = report.findings.problems[i].key; !key.empty())
      service::set_bytes_field(body["problems"][i], "key", key);
  return body;
}

/// Reports that the leader couldn't be queried, and adds the cause if a reachable node can explain
/// it.
int fail_with_diagnosis(call& context, cluster_access& cluster, quorate::error failure) {
  context.end_calls_in(last_answer_max);
  const auto report = cluster.status("");
  if (!report)
    return context.fail(failure);
  const auto& cause = report->waits_for;
  const bool is_explained = kind_of(failure.code) == error_kind::unreachable
                            && cause.code != errc::none;
  if (is_explained)
    failure.message = report->name + " reports: " + cause.message;
  const int code = is_explained
                     ? context.fail_with_advice(failure, std::string{advice_for(cause.code)})
                     : context.fail(failure);
  auto& err = context.around().err;
  err << "quorate " << context.given().which->path << ": " << printable(report->name) << " at "
      << printable(report->address);
  if (report->cluster_name.empty())
    err << " isn't part of a cluster yet";
  else
    err << " of cluster " << printable(report->cluster_name) << " is "
        << printable(report->position) << ", term " << report->current_term.value << ", leader "
        << to_string(report->leader) << ", version " << report->version.value;
  if (report->halted.code != errc::none)
    err << "; it has halted: " << printable(report->halted.message);
  err << '\n';
  return code;
}

int show_cluster_status(call& context) {
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  const auto report = fetch_cluster_report(context, **cluster);
  if (!report)
    return fail_with_diagnosis(context, **cluster, report.error());
  for (const auto& warning : report->health.warnings)
    context.around().err << "quorate status: warning: " << printable(warning) << '\n';
  const bool degraded = context.given().has("check-all")
                          ? verdict_of(report->health, report->findings).level != health_level::good
                          : context.given().has("check") && !report->health.reasons.empty();
  return context.answer(degraded ? exit_degraded : exit_ok, "cli-status",
                        cluster_report_to_json(*report), format_cluster_report(*report));
}

int show_node_status(call& context) {
  const auto& operands = context.given().operands;
  const auto address = operands.empty() ? std::string{} : without_url_scheme(operands.front());
  // Connect to the cluster rather than to `address`, because another node may have to forward the
  // query.
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  if (!operands.empty())
    if (const auto secure = check_url_scheme(operands.front(), *context.connection()); !secure)
      return context.fail(secure.error());
  const auto report = (*cluster)->status(address);
  if (!report)
    return context.fail(report.error());
  const auto number = [](auto n) { return std::to_string(n); };
  const auto& waits = report->waits_for;
  const auto text = table_text(
    {{"NODE", report->name + (report->id ? " (" + to_string(report->id) + ')' : "")},
     {"ADDRESS", report->address},
     {"CLUSTER", report->cluster_name.empty()
                   ? "none yet"
                   : report->cluster_name + " (" + to_string(report->cluster) + ')'},
     {"POSITION", report->position + (report->leads ? ", leads" : "")},
     {"LEADER", to_string(report->leader)},
     {"TERM", number(report->current_term.value)},
     {"LOG", number(report->first.value) + " to commit " + number(report->commit.value)
               + ", applied " + number(report->applied.value) + ", snapshot "
               + number(report->snapshot.value)},
     {"STORE", number(report->keys) + " keys, revision " + number(report->store.value)},
     {"DISK", std::string{to_string(report->room)}},
     {"MEMORY", number(static_cast<int>(100 * memory_taken(*report))) + " % of the memory limit"},
     {"VERSION", number(report->version.value)},
     {"HALTED", report->halted.code == errc::none ? "no" : to_string(report->halted)},
     {"WAITS FOR", waits.code == errc::none ? "nothing" : to_string(waits)}});
  return context.answer("cli-node-status", service::status_object(*report), text);
}

std::string format_hidden_nodes(const spare_counts& hidden) {
  std::string text;
  if (hidden.waiting != 0)
    text += std::to_string(hidden.waiting)
            + (hidden.waiting == 1 ? " more node is waiting to join; --all lists it.\n"
                                   : " more nodes are waiting to join; --all lists them.\n");
  if (hidden.workers != 0)
    text += "The cluster has " + std::to_string(hidden.workers)
            + (hidden.workers == 1 ? " worker; --all lists it.\n"
                                   : " workers; --all lists them.\n");
  return text;
}

int list_nodes(call& context) {
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  auto membership = (*cluster)->membership();
  const bool shows_all = context.given().has("all");
  nodes_filter shown;
  shown.parked = true;
  shown.waiting = shows_all;
  const auto page = query_nodes(context, **cluster, membership, shown);
  if (!page)
    return fail_with_diagnosis(context, **cluster, page.error());
  const auto& view = page->nodes;
  const auto spares = shows_all ? spare_counts{} : page->spares.value_or(spare_counts{});
  const auto replies = ask_nodes(**cluster, view);
  if (!replies)
    return fail_with_diagnosis(context, **cluster, replies.error());
  std::vector<std::vector<std::string>> rows{
    {"ID", "NAME", "STATE", "ROLE", "HEALTH", "LAG", "LEVEL", "SINCE", "REASON", "ADDRESS"}};
  const bool has_zones = std::any_of(view.rows.begin(), view.rows.end(), [&](const node_row& row) {
    return !labels_of(view, row.record.id).zone.empty();
  });
  if (has_zones)
    rows.front().emplace_back("ZONE");
  auto objects = json_object::array();
  const auto hidden = shows_all ? 0 : page->waiting;
  for (const auto& row : view.rows) {
    const auto& record = row.record;
    const bool leads = record.id == view.leader;
    const std::string health{to_string(health_of(row, *replies))};
    const auto lag = lag_of(record.id, view, *replies);
    // The node's build may support a higher feature level than the cluster has enabled.
    const auto level = std::max(record.versions.format, record.versions.feature_level);
    rows.push_back(
      {to_string(record.id), record.name, std::string{to_string(record.state)},
       std::string{record.versions.kind == node_kind::worker && row.role == node_role::outsider
                     ? to_string(record.versions.kind)
                     : to_string(row.role)}
         + (leads ? ", leader" : ""),
       health, lag ? std::to_string(*lag) : "-", std::to_string(level),
       'v' + std::to_string(record.since.value),
       std::string{to_string(record.why)} + " by " + std::string{to_string(record.by)},
       record.address});
    auto object = service::row_object(row);
    object["feature_level"] = level;
    object["leader"] = leads;
    object["health"] = health;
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
  return context.answer("cli-nodes", std::move(body),
                        table_text(rows) + format_hidden_nodes(spares));
}

} // namespace

void add_status_subcommand(verb_table& to) {
  option check;
  check.name = "check";
  check.help = "exit with code 8 if the cluster is degraded";
  option check_all;
  check_all.name = "check-all";
  check_all.help = "like --check, and also if there are problems, or if they can't be checked";
  to.push_back(
    {"status",
     "",
     0,
     0,
     "show the cluster's health",
     "Queries every member and learner, and has every member write to its disk; only "
     "fresh responses count. A cluster is degraded if its number of members or its "
     "failure tolerance differs from the target, if a member is unresponsive, or if a "
     "member or learner has halted, has lost its disk, or is almost out of disk space or "
     "memory. PROBLEMS lists unowned shards, unreachable hosts, requests that keep failing, "
     "refused database partitions, queues with ready jobs and no worker, "
     "dead letters, zones whose failure would stop writes, and certificates that expire "
     "within 14 days.",
     {{"status --address db1:7400", "the cluster that db1 belongs to"},
      {"status --check", "before stopping a server"},
      {"status --check-all", "for a monitor"}},
     with_connection({check, check_all}),
     show_cluster_status});
}

void add_node_status_subcommands(verb_table& table) {
  option all_option;
  all_option.name = "all";
  all_option.help = "include auto_join nodes that are outside of consensus";
  table.push_back(
    {"node ls",
     "",
     0,
     0,
     "list the nodes with their states and roles",
     "LAG is the number of log entries by which the node trails the leader's commit index. LEVEL "
     "is the feature level of its build, or its --feature-level. SINCE is the version of the nodes "
     "config that last changed its state.",
     {{"node ls", "members, learners and parked nodes"}, {"node ls --all", "all nodes"}},
     with_connection({all_option}),
     list_nodes});
  table.push_back(
    {"node status",
     "[ADDRESS]",
     0,
     1,
     "show one node's local status",
     "Needs no leader, and works before the node has joined a cluster. Without an address, "
     "queries the first node that responds.",
     {{"node status db2:7400", "the status of the node at that address"}},
     with_connection(),
     show_node_status});
}

} // namespace quorate::app
