#include "runtime/procedures/catalog.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/tables/metrics.hpp"
#include "runtime/procedures/execution_context.hpp"

#include <algorithm>
#include <utility>

namespace quorate::procedures {

namespace {

/// The time that one procedure may run per event-loop iteration. This allows hundreds of typical
/// runs, and is about the latency of one write.
constexpr std::uint64_t iteration_budget_us = 2'000;
/// A run that takes longer than this counts as slow. The threshold exceeds the scheduling delays of
/// a busy machine.
constexpr std::uint64_t slow_run_threshold_us = 50'000;
/// Maximum number of remembered calls that crashed or blocked a leader. A small limit suffices:
/// each such call costs an election timeout, and clients retry only for seconds.
constexpr std::size_t quarantined_calls_max = 64;

kv::procedure_output to_procedure_reply(result<std::string> returned,
                                        const execution_context& context) {
  if (context.failure().code != errc::none)
    return make_failure_output(context.failure());
  if (!returned)
    return make_failure_output(returned.error());
  if (returned->size() > limits::procedure_reply_bytes_max)
    return make_failure_output(
      make_error(errc::response_too_large, "A procedure's result is limited to "
                                             + std::to_string(limits::procedure_reply_bytes_max)
                                             + " bytes; store larger results in a key."));
  return {errc::none, std::move(*returned)};
}

} // namespace

kv::procedure_output make_failure_output(const error& reason) {
  // These codes would suggest to the caller that the call succeeded, or may have.
  const bool misleads = reason.code == errc::none || reason.code == errc::outcome_unknown
                        || reason.code == errc::response_lost;
  return {misleads ? errc::procedure_failed : reason.code,
          reason.message.substr(0, limits::procedure_reply_bytes_max)};
}

catalog::catalog(std::shared_ptr<const table> functions, std::uint64_t fatal_us)
  : functions_(std::move(functions)),
    quarantine_threshold_us_(fatal_us) {
  // nop
}

std::vector<std::string> catalog::names() const {
  std::vector<std::string> out;
  if (functions_ != nullptr)
    for (const auto& each : *functions_)
      out.push_back(each.first);
  return out;
}

bool catalog::has_time_budget(const std::string& name) const {
  const auto known = stats_.find(name);
  return known == stats_.end() || known->second.last_run_iteration != event_loop_iteration_
         || known->second.time_in_iteration_us < iteration_budget_us;
}

kv::procedure_output catalog::run(const kv::procedure_request& call, execution_context& context) {
  const kv::write_id name{call.session, call.sequence};
  if (const auto* fatal = find_quarantined_call(name))
    return make_failure_output(
      make_error(errc::procedure_failed, "This call " + fatal->reason + ", and isn't run again."));
  auto [returned, run_time_us] = functions_->at(call.content.name)(context);
  if (run_time_us >= quarantine_threshold_us_)
    add_quarantined_call(name, "blocked its node for longer than an election timeout");
  auto out = to_procedure_reply(std::move(returned), context);
  auto& stats = stats_[call.content.name];
  record_run_time(stats, run_time_us);
  stats.failures += out.failure != errc::none && !context.awaited_index() ? 1 : 0;
  return out;
}

void catalog::quarantine(const faulty_call& report, const std::string& node) {
  const kv::write_id name{report.session, report.sequence};
  if (find_quarantined_call(name) != nullptr)
    return;
  add_quarantined_call(name, (report.crashed ? "crashed the node " : "blocked the node ") + node);
  if (!has(report.procedure))
    return;
  auto& faults = faults_[report.procedure];
  faults = {report.procedure, faults.calls + 1, node, report.crashed};
}

const catalog::quarantined_call* catalog::find_quarantined_call(const kv::write_id& name) const {
  for (const auto& call : quarantined_calls_)
    if (call.id.session == name.session && call.id.sequence == name.sequence)
      return &call;
  return nullptr;
}

void catalog::add_quarantined_call(const kv::write_id& name, std::string reason) {
  if (quarantined_calls_.size() == quarantined_calls_max)
    quarantined_calls_.erase(quarantined_calls_.begin());
  quarantined_calls_.push_back({name, std::move(reason)});
}

void catalog::record_run_time(run_stats& stats, std::uint64_t took_us) const {
  ++stats.runs;
  stats.slow_runs += took_us > slow_run_threshold_us ? 1 : 0;
  stats.total_us += took_us;
  stats.longest_us = std::max(stats.longest_us, took_us);
  stats.time_in_iteration_us = (std::exchange(stats.last_run_iteration, event_loop_iteration_)
                                    == event_loop_iteration_
                                  ? stats.time_in_iteration_us
                                  : 0)
                               + took_us;
}

void catalog::count_conflict_wait(const std::string& name) {
  ++stats_[name].conflict_waits;
}

void catalog::add_counters(std::vector<counter>& counters) const {
  using base::metric;
  constexpr std::pair<metric, std::uint64_t run_stats::*> columns[] = {
    {metric::procedure_failures_total, &run_stats::failures},
    {metric::procedure_longest_us, &run_stats::longest_us},
    {metric::procedure_runs_total, &run_stats::runs},
    {metric::procedure_us_total, &run_stats::total_us},
    {metric::procedure_waits_total, &run_stats::conflict_waits},
  };
  for (const auto& [id, value] : columns)
    for (const auto& [name, stats] : stats_)
      append_counter(counters, id, stats.*value, name);
  for (const auto& [name, faults] : faults_)
    append_counter(counters, metric::procedure_faults_total, faults.calls, name);
}

std::vector<slow_procedure> catalog::slow_procedures() const {
  std::vector<slow_procedure> out;
  for (const auto& [name, stats] : stats_)
    if (stats.slow_runs != 0)
      out.push_back({name, stats.slow_runs, stats.longest_us / 1'000});
  return out;
}

std::vector<faulty_procedure> catalog::faulty_procedures() const {
  std::vector<faulty_procedure> out;
  out.reserve(faults_.size());
  for (const auto& entry : faults_)
    out.push_back(entry.second);
  return out;
}

} // namespace quorate::procedures
