#include "quorate/health.hpp"
#include "quorate/internal/health_facts.hpp"
#include "runtime/health/counted_noun.hpp"
#include "runtime/health/readings.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <tuple>
#include <utility>

namespace quorate {

namespace {

using health::counted_noun;
using health_problems = std::vector<health_problem>;

std::string in_quotes(const std::string& name) {
  return '\'' + name + '\'';
}

std::string cause_of_gap(const error& failure) {
  return failure.message.empty() ? std::string{to_string(failure.code)} + '.' : failure.message;
}

health_problems find_unowned_shards(const std::vector<shard_set_facts>& sets) {
  health_problems out;
  for (const auto& set : sets)
    if (const auto count = set.unowned.size(); count != 0)
      out.push_back({health_check::unowned_shards, set.name, count, true,
                     "The shard set " + in_quotes(set.name) + " has no owner for "
                       + std::to_string(count) + " of " + counted_noun(set.shard_count, "shard")
                       + '.'});
  return out;
}

/// The message describes the most serious case of a set.
health_problems find_unreachable_owners(const std::vector<shard_set_facts>& sets) {
  health_problems out;
  for (const auto& set : sets) {
    std::set<std::string> hosts{set.superseded_hosts.begin(), set.superseded_hosts.end()};
    const unreachable_host* worst = nullptr;
    for (const auto& report : set.unreachable_hosts) {
      hosts.insert(report.process);
      if (worst == nullptr || (worst->is_relayed && !report.is_relayed))
        worst = &report;
    }
    if (hosts.empty())
      continue;
    const auto example = worst == nullptr ? "a new process waits for the lease of "
                                              + in_quotes(*hosts.begin()) + " to expire."
                                          : in_quotes(worst->reporter) + " can't connect to "
                                              + in_quotes(worst->process)
                                              + (worst->is_relayed ? ", and uses a relay." : ".");
    out.push_back({health_check::unreachable_owners, set.name, hosts.size(),
                   worst == nullptr || !worst->is_relayed,
                   "The shard set " + in_quotes(set.name) + " has "
                     + counted_noun(hosts.size(), "unreachable host") + ": " + example});
  }
  return out;
}

health_problems find_failing_requests(const std::vector<shard_set_facts>& sets) {
  health_problems out;
  for (const auto& set : sets)
    if (const auto& callers = set.failing_callers; !callers.empty())
      out.push_back({health_check::failing_requests, set.name, callers.size(), true,
                     "Requests to " + in_quotes(set.name) + " keep failing at "
                       + counted_noun(callers.size(), "caller") + ": "
                       + in_quotes(callers.front().process) + " gets " + callers.front().error_name
                       + '.'});
  return out;
}

health_problems find_refused_partitions(const std::vector<shard_set_facts>& sets) {
  health_problems out;
  for (const auto& set : sets)
    if (const auto& hosts = set.refusing_hosts; !hosts.empty())
      out.push_back(
        {health_check::refused_partitions, set.name, hosts.size(), true,
         "The database of " + in_quotes(set.name) + " fails or doesn't match the store at "
           + counted_noun(hosts.size(), "host") + ": " + in_quotes(hosts.front().process)
           + " refuses " + counted_noun(hosts.front().partition_count, "shard")
           + ". For the cause, run 'quorate entity reconcile " + set.name + " --postgres URL'."});
  return out;
}

health_problems find_crash_loops(const std::vector<shard_set_facts>& sets) {
  health_problems out;
  for (const auto& set : sets)
    if (const auto& hosts = set.crashing_hosts; !hosts.empty())
      out.push_back({health_check::crash_loops, set.name, hosts.size(), false,
                     "The shard set " + in_quotes(set.name) + " has "
                       + counted_noun(hosts.size(), "host") + " in a crash loop. Read the log of "
                       + in_quotes(hosts.front()) + '.'});
  return out;
}

health_problems find_troubled_entities(const std::vector<durable_set_facts>& sets,
                                       health_check check, const char* predicate) {
  const auto is_of_check = [check](const troubled_entity& x) { return x.check == check; };
  health_problems out;
  for (const auto& set : sets) {
    const auto& all = set.troubled_entities;
    const auto first = std::find_if(all.begin(), all.end(), is_of_check);
    if (first == all.end())
      continue;
    const auto count = static_cast<std::uint64_t>(std::count_if(first, all.end(), is_of_check));
    out.push_back(
      {check, set.name, count, check == health_check::hung_handlers,
       "The durable entities " + in_quotes(set.name) + ' ' + predicate + " at "
         + counted_noun(count, "host") + ": " + in_quotes(first->process)
         + (first->message.empty() ? "" : ", with the message " + in_quotes(first->message)) + '.',
       first->key});
  }
  return out;
}

health_problems find_unserved_jobs(const std::vector<queue_facts>& queues) {
  health_problems out;
  for (const auto& queue : queues)
    if (health::lacks_worker(queue))
      out.push_back({health_check::unserved_jobs, queue.name, queue.ready, true,
                     "The queue " + in_quotes(queue.name) + " has "
                       + counted_noun(queue.ready, "ready job") + " and no worker."});
  return out;
}

health_problems find_failed_jobs(const std::vector<queue_facts>& queues) {
  health_problems out;
  for (const auto& queue : queues)
    if (queue.failed != 0)
      out.push_back({health_check::failed_jobs, queue.name, queue.failed, false,
                     "The queue " + in_quotes(queue.name) + " has "
                       + counted_noun(queue.failed, "failed job") + '.'});
  return out;
}

health_problems find_postponed_jobs(const std::vector<queue_facts>& queues) {
  health_problems out;
  for (const auto& queue : queues)
    if (queue.postponed != 0 && !queue.paused)
      out.push_back({health_check::postponed_jobs, queue.name, queue.postponed, false,
                     "The workers of the queue " + in_quotes(queue.name)
                       + " keep failing or postponing " + counted_noun(queue.postponed, "job")
                       + '.'});
  return out;
}

health_problems find_dead_letters(const std::vector<durable_set_facts>& sets) {
  health_problems out;
  for (const auto& set : sets)
    if (set.dead_letters != 0)
      out.push_back({health_check::dead_letters, set.name, set.dead_letters, false,
                     "The durable entities " + in_quotes(set.name) + " have "
                       + counted_noun(set.dead_letters, "dead letter") + '.'});
  return out;
}

health_problems find_pauses_of_restore(std::uint64_t count) {
  if (count == 0)
    return {};
  return {{health_check::paused_by_restore, "restore", count, false,
           "A restore has paused jobs, schedules or deliveries. When they may run, run 'quorate "
           "backup resume'."}};
}

/// A cluster without any zone has nothing to check.
result<health_problems> find_critical_zones(const health_facts& facts) {
  if (!facts.nodes)
    return facts.nodes.error();
  const auto& nodes = *facts.nodes;
  const auto zones = critical_zones(nodes, facts.voters_down);
  const auto is_voter_with_zone = [&](const node_row& row) {
    return row.role == node_role::voter && !labels_of(nodes, row.record.id).zone.empty();
  };
  if (!zones && std::any_of(nodes.rows.begin(), nodes.rows.end(), is_voter_with_zone))
    return make_error(errc::invalid_argument, "Only some voters have a zone.");
  health_problems out;
  for (const auto& zone : zones.value_or(std::vector<std::string>{}))
    out.push_back({health_check::critical_zones, zone, 1, false,
                   "Writes stop if the zone " + in_quotes(zone) + " fails."});
  return out;
}

std::string describe_expiry(std::int64_t remaining_s) {
  constexpr std::int64_t hour_s = 3'600;
  if (remaining_s <= 0)
    return "has expired";
  if (remaining_s < hour_s)
    return "expires within an hour";
  const auto hours = static_cast<std::uint64_t>(remaining_s / hour_s);
  return "expires in "
         + (hours < 48 ? counted_noun(hours, "hour") : counted_noun(hours / 24, "day"));
}

/// Reports a certificate once per node, even if several ports use it. The earliest comes first.
health_problems find_expiring_certificates(const health_facts& facts) {
  std::vector<std::pair<const certificate_in_use*, const std::string*>> expiring;
  for (const auto& node : facts.certificates) {
    std::set<std::tuple<std::string_view, std::string_view, std::int64_t>> seen;
    for (const auto& each : node.certificates.items)
      if (each.not_after_s < facts.now_s + certificate_warning_s
          && seen.emplace(each.subject, each.serial, each.not_after_s).second)
        expiring.emplace_back(&each, &node.node);
  }
  std::stable_sort(expiring.begin(), expiring.end(), [](const auto& a, const auto& b) {
    return a.first->not_after_s < b.first->not_after_s;
  });
  health_problems out;
  for (const auto& [certificate, node] : expiring) {
    const auto remaining_s = certificate->not_after_s - facts.now_s;
    // An expired CA may be a leftover of a rotation, which stops nothing.
    const bool is_ca = certificate->kind == "ca";
    const auto* noun = is_ca                          ? "The CA certificate "
                       : certificate->kind == "chain" ? "The intermediate certificate "
                                                      : "The certificate ";
    out.push_back({health_check::expiring_certificates, *node, 1, remaining_s <= 0 && !is_ca,
                   noun + in_quotes(certificate->subject) + " on the " + certificate->port
                     + " port of " + in_quotes(*node) + ' ' + describe_expiry(remaining_s) + '.'});
  }
  return out;
}

void add_problems(health_findings& findings, health_problems found) {
  if (found.empty())
    return;
  findings.problem_counts.at(static_cast<std::size_t>(found.front().check)) = found.size();
  std::stable_sort(found.begin(), found.end(), [](const auto& a, const auto& b) {
    return std::tie(a.is_outage, a.count) > std::tie(b.is_outage, b.count);
  });
  if (found.size() > problems_per_check_max) {
    findings.unlisted_problems += found.size() - problems_per_check_max;
    found.resize(problems_per_check_max);
  }
  std::move(found.begin(), found.end(), std::back_inserter(findings.problems));
}

/// Collects the checks that couldn't be completed, with one message for each cause.
class gap_collector {
public:
  void add(const error& failure, const std::string& subject, std::vector<health_check> checks) {
    if (failure.code == errc::none)
      return;
    auto cause = cause_of_gap(failure);
    const auto same = std::find_if(gaps_.begin(), gaps_.end(),
                                   [&](const gap& each) { return each.cause == cause; });
    if (same == gaps_.end()) {
      gaps_.push_back({std::move(cause), subject, std::move(checks)});
      return;
    }
    same->subjects += ", " + subject;
    for (const auto check : checks)
      if (std::find(same->checks.begin(), same->checks.end(), check) == same->checks.end())
        same->checks.push_back(check);
  }

  std::vector<health_gap> finish() const {
    std::vector<health_gap> out;
    out.reserve(gaps_.size());
    for (const auto& each : gaps_)
      out.push_back({each.checks, "Can't check " + each.subjects + ": " + each.cause});
    return out;
  }

private:
  struct gap {
    std::string cause;
    std::string subjects;
    std::vector<health_check> checks;
  };

  std::vector<gap> gaps_;
};

} // namespace

std::string_view to_string(health_check check) noexcept {
  switch (check) {
  case health_check::unowned_shards:
    return "unowned_shards";
  case health_check::unserved_jobs:
    return "unserved_jobs";
  case health_check::failed_jobs:
    return "failed_jobs";
  case health_check::dead_letters:
    return "dead_letters";
  case health_check::critical_zones:
    return "critical_zones";
  case health_check::expiring_certificates:
    return "expiring_certificates";
  case health_check::unreachable_owners:
    return "unreachable_owners";
  case health_check::failing_requests:
    return "failing_requests";
  case health_check::refused_partitions:
    return "refused_partitions";
  case health_check::overloaded_entities:
    return "overloaded_entities";
  case health_check::hung_handlers:
    return "hung_handlers";
  case health_check::overdue_deliveries:
    return "overdue_deliveries";
  case health_check::crash_loops:
    return "crash_loops";
  case health_check::postponed_jobs:
    return "postponed_jobs";
  case health_check::paused_by_restore:
    return "paused_by_restore";
  case health_check::wrong_clocks:
    return "wrong_clocks";
  }
  return "?";
}

health_facts unknown_health_facts(const error& cause) {
  health_facts out;
  out.application = {{{}, cause}, {{}, cause}, {{}, cause}};
  out.nodes = cause;
  return out;
}

health_findings assess_health(const health_facts& facts) {
  const auto& [shard_sets, queues, durable_sets, paused_by_restore] = facts.application;
  health_findings out;
  add_problems(out, find_unowned_shards(shard_sets.items));
  add_problems(out, find_unreachable_owners(shard_sets.items));
  add_problems(out, find_refused_partitions(shard_sets.items));
  add_problems(out, find_failing_requests(shard_sets.items));
  add_problems(out, find_crash_loops(shard_sets.items));
  for (const auto& [check, predicate] :
       {std::pair{health_check::hung_handlers, "have a hung handler"},
        std::pair{health_check::overloaded_entities, "are overloaded"},
        std::pair{health_check::overdue_deliveries, "have overdue deliveries"},
        std::pair{health_check::wrong_clocks, "ignore a wrong wall clock"}})
    add_problems(out, find_troubled_entities(durable_sets.items, check, predicate));
  add_problems(out, find_pauses_of_restore(paused_by_restore));
  add_problems(out, find_unserved_jobs(queues.items));
  add_problems(out, find_failed_jobs(queues.items));
  add_problems(out, find_postponed_jobs(queues.items));
  add_problems(out, find_dead_letters(durable_sets.items));
  for (const auto& set : durable_sets.items)
    if (set.paused)
      out.paused_sets.push_back(set.name);
  for (const auto& queue : queues.items)
    if (queue.paused && queue.ready != 0)
      out.paused_queues.push_back(queue.name);
  const auto zones = find_critical_zones(facts);
  if (zones)
    add_problems(out, *zones);
  add_problems(out, find_expiring_certificates(facts));
  std::stable_partition(out.problems.begin(), out.problems.end(),
                        [](const health_problem& problem) { return problem.is_outage; });

  gap_collector gaps;
  gaps.add(shard_sets.failure, "shards",
           {health_check::unowned_shards, health_check::unreachable_owners,
            health_check::failing_requests, health_check::refused_partitions,
            health_check::crash_loops});
  gaps.add(queues.failure, "queues",
           {health_check::unserved_jobs, health_check::failed_jobs, health_check::postponed_jobs,
            health_check::paused_by_restore});
  gaps.add(durable_sets.failure, "durable entities",
           {health_check::dead_letters, health_check::overloaded_entities,
            health_check::hung_handlers, health_check::overdue_deliveries,
            health_check::wrong_clocks});
  if (!zones)
    gaps.add(zones.error(), "zones", {health_check::critical_zones});
  if (!facts.nodes)
    gaps.add(facts.nodes.error(), "other nodes' certificates",
             {health_check::expiring_certificates});
  for (const auto& node : facts.certificates)
    gaps.add(node.certificates.failure, "the certificates of " + in_quotes(node.node),
             {health_check::expiring_certificates});
  out.unknown = gaps.finish();
  return out;
}

} // namespace quorate
