#include "service/metrics.hpp"

#include "runtime/base/text/hex.hpp"
#include "runtime/base/text/utf8.hpp"
#include "service/json.hpp"
#include "service/metric_names.hpp"

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>
#include <quorate/counter_info.hpp>
#include <quorate/errc.hpp>
#include <quorate/membership.hpp>

#include <algorithm>
#include <cstdlib>
#include <limits>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::service {

namespace {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;
using families = std::vector<MetricFamily>;

constexpr std::string_view bucket_suffix = "_bucket";
constexpr std::string_view total_suffix = "_total";

/// Prometheus refuses the whole page for one byte that isn't UTF-8. In such a value, each non-ASCII
/// byte becomes U+FFFD and two hex digits. Values that contain U+FFFD are escaped, too, so that
/// different names never share a series.
ClientMetric::Label label(std::string_view name, std::string_view value) {
  constexpr std::string_view replacement = "\xEF\xBF\xBD";
  if (base::is_utf8(value) && value.find(replacement) == std::string_view::npos)
    return {text_of(name), text_of(value)};
  std::string escaped;
  for (const char c : value)
    if (const auto byte = static_cast<unsigned char>(c); byte < 0x80)
      escaped += c;
    else
      escaped.append(replacement).append(base::hex_digits(byte));
  return {text_of(name), escaped};
}

MetricFamily& family(families& out, std::string_view name, std::string_view help,
                     MetricType type = MetricType::Gauge) {
  MetricFamily made;
  made.name = "quorate_" + std::string{name};
  made.help = help;
  made.type = type;
  out.push_back(std::move(made));
  return out.back();
}

void add(MetricFamily& to, double value, std::vector<ClientMetric::Label> labels = {}) {
  ClientMetric metric;
  metric.label = std::move(labels);
  if (to.type == MetricType::Counter)
    metric.counter.value = value;
  else
    metric.gauge.value = value;
  to.metric.push_back(std::move(metric));
}

template <class Number>
void gauge(families& out, std::string_view name, std::string_view help, Number value) {
  add(family(out, name, help), static_cast<double>(value));
}

// -- counters of the node

bool is_metric_name(std::string_view name) {
  return !name.empty() && std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_';
  });
}

/// Counters of one name, in the order in which the node gave them.
using counter_groups = std::map<std::string, std::vector<const counter*>>;

counter_groups grouped(const std::vector<counter>& counters) {
  counter_groups out;
  for (const auto& each : counters)
    if (is_metric_name(each.name) && info_of_counter(each.name).type != counter_type::text)
      out[each.name].push_back(&each);
  return out;
}

std::string without(const std::string& name, std::string_view suffix) {
  return name.substr(0, name.size() - suffix.size());
}

/// `X_bucket` of the node's counters, whose labels are upper bounds, and `X_total` as their sum.
void add_histogram(families& out, std::string_view name, std::string_view help,
                   const std::vector<const counter*>& buckets, std::uint64_t sum) {
  ClientMetric metric;
  for (const auto* bucket : buckets) {
    const auto bound = bucket->label == "inf" ? std::numeric_limits<double>::infinity()
                                              : std::strtod(bucket->label.c_str(), nullptr);
    metric.histogram.bucket.push_back({bucket->value, bound});
    metric.histogram.sample_count = std::max(metric.histogram.sample_count, bucket->value);
  }
  metric.histogram.sample_sum = static_cast<double>(sum);
  family(out, name, help, MetricType::Histogram).metric.push_back(std::move(metric));
}

/// Splits the label SET/MESSAGE. Converts times to seconds.
void add_message_counters(families& out, const counter_info& info,
                          const std::vector<const counter*>& group) {
  const auto unit = info.name.rfind("_ms_total");
  const bool is_time = unit != std::string_view::npos;
  auto& made = family(out, text_of(info.name.substr(0, unit)) + (is_time ? "_seconds_total" : ""),
                      info.help, MetricType::Counter);
  for (const auto* each : group) {
    const auto slash = each->label.rfind('/');
    add(made, static_cast<double>(each->value) / (is_time ? 1'000 : 1),
        {label("shards", each->label.substr(0, slash)),
         label("message", each->label.substr(slash + 1))});
  }
}

void add_counters(families& out, const std::vector<counter>& counters) {
  const auto groups = grouped(counters);
  for (const auto& [name, group] : groups) {
    const auto info = info_of_counter(name);
    if (info.type == counter_type::histogram) {
      const auto base = without(name, bucket_suffix);
      const auto sum = groups.find(std::string{base}.append(total_suffix));
      add_histogram(out, base, info.help, group,
                    sum == groups.end() ? 0 : sum->second.front()->value);
      continue;
    }
    if (info.label == "shards/message") {
      add_message_counters(out, info, group);
      continue;
    }
    const bool is_total = info.type == counter_type::total;
    if (is_total && groups.count(without(name, total_suffix).append(bucket_suffix)) != 0)
      continue; // The histogram has it.
    auto& made = family(out, name, info.help, is_total ? MetricType::Counter : MetricType::Gauge);
    for (const auto* each : group) {
      const auto value = static_cast<double>(each->value);
      if (each->label.empty())
        add(made, value);
      else
        add(made, value, {label(info.label.empty() ? "label" : info.label, each->label)});
    }
  }
}

/// Gives the counters' families their exported names, with times in seconds.
void rename_counters(families& out) {
  for (const auto& renamed : renamed_metrics) {
    const auto found = std::find_if(
      out.begin(), out.end(), [&](const MetricFamily& x) { return x.name == renamed.counter; });
    if (found == out.end())
      continue;
    found->name = renamed.exported;
    if (!renamed.help.empty())
      found->help = renamed.help;
    for (auto& series : found->metric) {
      series.counter.value /= renamed.divisor;
      series.gauge.value /= renamed.divisor;
      series.histogram.sample_sum /= renamed.divisor;
      for (auto& bucket : series.histogram.bucket)
        bucket.upper_bound /= renamed.divisor;
    }
  }
}

/// The refusals that a node which wants to join gets, apart from those of operators' intents.
void add_join_refusals(families& out, const std::vector<counter>& counters) {
  static constexpr errc of_joining[] = {errc::no_room,       errc::not_stable,
                                        errc::stale_record,  errc::feature_level_too_low,
                                        errc::not_caught_up, errc::above_target};
  auto& made = family(out, "join_refused_total",
                      "Refusals that keep a candidate from becoming a member.",
                      MetricType::Counter);
  for (auto code : of_joining) {
    std::uint64_t value = 0;
    for (const auto& each : counters)
      if (each.name == "refusals_total" && each.label == to_string(code))
        value = each.value;
    add(made, static_cast<double>(value), {label("code", to_string(code))});
  }
}

// -- status and table

void add_halted(families& out, bool has_halted) {
  gauge(out, "halted", "1 if the node has halted.", has_halted);
}

void add_status(families& out, const node_status& status) {
  auto& info = family(out, "node_info", "Always 1; the labels identify the node.");
  add(info, 1,
      {label("name", status.name), label("id", node_key(status.id)),
       label("cluster", status.cluster_name), label("position", status.position)});
  gauge(out, "is_leader", "1 while the node is the leader and its controller is active.",
        status.leads);
  gauge(out, "has_leader", "1 while the node knows a leader.", static_cast<bool>(status.leader));
  gauge(out, "has_log", "1 while the node takes part in consensus.", status.has_log);
  gauge(out, "term", "The node's Raft term.", status.current_term.value);
  gauge(out, "commit_index", "The newest entry that the node knows to be committed.",
        status.commit.value);
  gauge(out, "applied_index", "The newest entry that the node applied.", status.applied.value);
  gauge(out, "first_index", "The oldest entry of the log that the node has in memory.",
        status.first.value);
  gauge(out, "snapshot_index", "The last entry in the node's newest snapshot; 0: none.",
        status.snapshot.value);
  gauge(out, "config_version", "The version of the nodes config that the node knows.",
        status.version.value);
  gauge(out, "store_revision", "The newest revision of the key-value store.", status.store.value);
  gauge(out, "keys", "Keys in the key-value store.", status.keys);
  add_halted(out, status.halted.code != errc::none);
  auto& room = family(out, "disk_room", "1 for the current level of free disk space.");
  for (auto one : {disk_room::enough, disk_room::low, disk_room::none})
    add(room, status.room == one, {label("room", to_string(one))});
}

void add_certificates(families& out, const node_status& status) {
  const auto certificates = certificates_of(status);
  if (certificates.empty())
    return;
  auto& expiry = family(out, "certificate_expiry_timestamp_seconds",
                        "When a certificate that this process presents or trusts expires, in Unix "
                        "time.");
  std::set<std::vector<std::string>> seen; // A file may contain a certificate twice.
  for (const auto& each : certificates)
    if (seen.insert({each.port, each.kind, each.subject, each.serial}).second)
      add(expiry, static_cast<double>(each.not_after_s),
          {label("port", each.port), label("kind", each.kind), label("subject", each.subject),
           label("serial", each.serial)});
}

/// The metric that has one series for each problem of a check.
struct problem_metric {
  health_check check;
  std::string_view label;
  std::string_view help;
};

constexpr problem_metric problem_metrics[] = {
  {health_check::unowned_shards, "shards",
   "Shards that have no owner, and aren't being handed off."},
  {health_check::unreachable_owners, "shards",
   "Hosts that a caller can't connect to, or that a new process has superseded."},
  {health_check::failing_requests, "shards",
   "Processes whose requests to durable entities keep failing."},
  {health_check::refused_partitions, "shards",
   "Hosts that refuse shards, because the set's database fails or doesn't match the store."},
  {health_check::overloaded_entities, "shards",
   "Hosts whose requests wait for over half of the time that they may wait."},
  {health_check::hung_handlers, "shards",
   "Hosts with a durable handler that hasn't returned in time."},
  {health_check::overdue_deliveries, "shards",
   "Hosts with a message or reminder that is a minute overdue."},
  {health_check::wrong_clocks, "shards", "Hosts whose wall clock differs from the cluster's time."},
  {health_check::crash_loops, "shards", "Processes that keep dying while they own shards."},
  {health_check::unserved_jobs, "queue",
   "Ready jobs of a queue that has no worker and isn't paused."},
  {health_check::failed_jobs, "queue", "Jobs in the queue's dead-letter list."},
  {health_check::postponed_jobs, "queue",
   "Jobs that have kept failing, or being postponed, for over a minute."},
  {health_check::dead_letters, "shards", "Stored dead letters of durable entities."},
  {health_check::critical_zones, "voter_zone", "1 if the failure of the zone would stop writes."}};

void add_findings(families& out, const health_findings& findings) {
  std::set<health_check> unknown;
  for (const auto& gap : findings.unknown)
    unknown.insert(gap.checks.begin(), gap.checks.end());
  auto& incomplete = family(out, "health_unknown", "1 if the check couldn't be completed.");
  for (const auto check : all_health_checks)
    add(incomplete, static_cast<double>(unknown.count(check)), {label("check", to_string(check))});
  auto& totals = family(out, "health_problems",
                        "Problems that the check found; absent instead of 0 if it is incomplete.");
  for (const auto check : all_health_checks)
    if (const auto count = findings.problem_counts.at(static_cast<std::size_t>(check));
        count != 0 || unknown.count(check) == 0)
      add(totals, static_cast<double>(count), {label("check", to_string(check))});
  for (const auto& metric : problem_metrics) {
    auto& series = family(out, "health_" + text_of(to_string(metric.check)), metric.help);
    for (const auto& problem : findings.problems)
      if (problem.check == metric.check)
        add(series, static_cast<double>(problem.count), {label(metric.label, problem.name)});
  }
}

void add_spares(families& out, const spare_counts& counts) {
  auto& spares = family(out, "spares", "Registered servers that aren't members.");
  add(spares, static_cast<double>(counts.warm), {label("state", "warm")});
  add(spares, static_cast<double>(counts.waiting), {label("state", "waiting")});
  add(spares, static_cast<double>(counts.parked), {label("state", "parked")});
  gauge(out, "workers", "Registered nodes with the role worker.", counts.workers);
}

void add_table(families& out, const nodes_view& table, const service_numbers& numbers) {
  std::map<node_state, std::uint64_t> by_state;
  std::uint64_t voters = 0;
  std::uint64_t learners = 0;
  std::uint64_t lost = 0;
  for (const auto& row : table.rows) {
    ++by_state[row.record.state];
    voters += row.role == node_role::voter ? 1 : 0;
    learners += row.role == node_role::learner ? 1 : 0;
    lost += row.record.lost ? 1 : 0;
  }
  auto& members = family(out, "members", "Nodes in the table, by state.");
  for (auto state : {node_state::auto_join, node_state::member, node_state::standby})
    add(members, static_cast<double>(by_state[state]), {label("state", to_string(state))});
  if (numbers.spares)
    add_spares(out, *numbers.spares);
  gauge(out, "voters", "Nodes that have a vote.", voters);
  gauge(out, "learners", "Nodes that receive the log and have no vote.", learners);
  gauge(out, "lost_members", "Members that have lost their disk and aren't replaced yet.", lost);
  gauge(out, "target_members", "The target number of members.", table.policy.target_members);
  const auto health = assess_replicas(table, numbers.replicas);
  gauge(out, "degraded", "1 while quorate status --check fails.", !health.reasons.empty());
  gauge(out, "failure_tolerance", "How many more members can fail without a loss of quorum.",
        std::max<std::int64_t>(health.tolerates, 0));
  gauge(out, "transition_in_progress", "1 while a joint change is in progress.", table.joint);
  gauge(out, "controller_paused", "1 while automation is paused.",
        table.pause.until_ms > table.log_time_ms);
}

void add_requests(families& out, const std::vector<request_series>& requests) {
  families counts;
  families durations;
  family(counts, "http_requests_total", "Requests to the JSON APIs, by route and status.",
         MetricType::Counter);
  family(durations, "http_request_duration_seconds",
         "The time from a complete request to its response.", MetricType::Histogram);
  for (const auto& series : requests) {
    ClientMetric metric;
    metric.label = {label("api", series.api), label("set", series.set),
                    label("message", series.message),
                    label("status", std::to_string(series.status))};
    auto& histogram = metric.histogram;
    for (std::size_t i = 0; i < series.counts.size(); ++i)
      histogram.bucket.push_back(
        {histogram.sample_count += series.counts[i], request_series::bounds_s[i]});
    histogram.sample_sum = series.total_s;
    add(counts.front(), static_cast<double>(histogram.sample_count), metric.label);
    if (histogram.sample_count != 0)
      durations.front().metric.push_back(std::move(metric));
  }
  for (auto* each : {&counts.front(), &durations.front()})
    if (!each->metric.empty())
      out.push_back(std::move(*each));
}

} // namespace

std::string halt_metrics_text() {
  families out;
  add_halted(out, true);
  return prometheus::TextSerializer{}.Serialize(out);
}

std::string metrics_text(const node_status* status, const nodes_view* nodes,
                         const service_numbers& numbers) {
  families out;
  gauge(out, "status_known", "1 if the node reported its status.", status != nullptr);
  add(family(out, "leader_changes_total", "Changes of the leader that this node saw.",
             MetricType::Counter),
      static_cast<double>(numbers.leader_changes));
  if (numbers.certificate_expires_seconds)
    gauge(out, "certificate_expires_seconds", "Seconds until the node's certificate expires.",
          *numbers.certificate_expires_seconds);
  if (numbers.certificate_expires_seconds || numbers.certificate_renewal_fails)
    gauge(out, "certificate_renewal_fails", "1 while renewed certificate files are unusable.",
          numbers.certificate_renewal_fails);
  if (status != nullptr) {
    add_status(out, *status);
    add_counters(out, status->counters);
    rename_counters(out);
    add_join_refusals(out, status->counters);
    add_certificates(out, *status);
  }
  add_requests(out, numbers.requests);
  if (!numbers.requests.empty())
    gauge(out, "http_open_waits", "Streams, and HTTP requests that wait for an entity's change.",
          numbers.open_waits);
  if (numbers.findings)
    add_findings(out, *numbers.findings);
  if (nodes != nullptr)
    add_table(out, *nodes, numbers);
  return prometheus::TextSerializer{}.Serialize(out);
}

} // namespace quorate::service
