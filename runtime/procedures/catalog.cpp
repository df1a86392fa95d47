#include "runtime/procedures/catalog.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/tables/metrics.hpp"
#include "runtime/procedures/turn.hpp"

#include <algorithm>
#include <utility>

namespace quorate::procedures {

namespace {

/// For each procedure in a turn of the node: hundreds of usual runs, and about a write's own time.
constexpr std::uint64_t turn_us_max = 2'000;
/// A busy machine takes the processor away for less.
constexpr std::uint64_t slow_us = 50'000;
/// Each takes an election timeout, and clients repeat them for some seconds.
constexpr std::size_t fatal_calls_max = 64;

kv::procedure_answer answer_of(result<std::string> returned, const turn& in) {
  if (in.failure().code != errc::none)
    return failure_of(in.failure());
  if (!returned)
    return failure_of(returned.error());
  if (returned->size() > limits::procedure_reply_bytes_max)
    return failure_of(
      make_error(errc::answer_too_long, "A procedure's result is limited to "
                                          + std::to_string(limits::procedure_reply_bytes_max)
                                          + " bytes; store larger results in a key."));
  return {errc::none, std::move(*returned)};
}

} // namespace

kv::procedure_answer failure_of(const error& why) {
  // These would tell the caller that it has succeeded, or may have.
  const bool misleads = why.code == errc::none || why.code == errc::outcome_unknown
                        || why.code == errc::answer_forgotten;
  return {misleads ? errc::procedure_failed : why.code,
          why.message.substr(0, limits::procedure_reply_bytes_max)};
}

catalog::catalog(std::shared_ptr<const table> all, std::uint64_t fatal_us)
  : all_(std::move(all)),
    fatal_us_(fatal_us) {
  // nop
}

std::vector<std::string> catalog::names() const {
  std::vector<std::string> out;
  if (all_ != nullptr)
    for (const auto& each : *all_)
      out.push_back(each.first);
  return out;
}

bool catalog::has_time(const std::string& name) const {
  const auto known = records_.find(name);
  return known == records_.end() || known->second.turn != turn_
         || known->second.turn_us < turn_us_max;
}

kv::procedure_answer catalog::run(const kv::procedure_request& call, turn& in) {
  const kv::write_id name{call.session, call.sequence};
  if (const auto* fatal = find_fatal(name))
    return failure_of(
      make_error(errc::procedure_failed, "This call " + fatal->reason + ", and isn't run again."));
  auto [returned, took_us] = all_->at(call.content.name)(in);
  if (took_us >= fatal_us_)
    add_fatal(name, "blocked its node for longer than an election timeout");
  auto out = answer_of(std::move(returned), in);
  auto& of = records_[call.content.name];
  count_run(of, took_us);
  of.failures += out.failure != errc::none && !in.waits_for() ? 1 : 0;
  return out;
}

void catalog::quarantine(const faulty_call& report, const std::string& node) {
  const kv::write_id name{report.session, report.sequence};
  if (find_fatal(name) != nullptr)
    return;
  add_fatal(name, (report.crashed ? "crashed the node " : "blocked the node ") + node);
  if (!has(report.procedure))
    return;
  auto& faults = faults_[report.procedure];
  faults = {report.procedure, faults.calls + 1, node, report.crashed};
}

const catalog::fatal_call* catalog::find_fatal(const kv::write_id& name) const {
  for (const auto& call : fatal_calls_)
    if (call.name.session == name.session && call.name.sequence == name.sequence)
      return &call;
  return nullptr;
}

void catalog::add_fatal(const kv::write_id& name, std::string reason) {
  if (fatal_calls_.size() == fatal_calls_max)
    fatal_calls_.erase(fatal_calls_.begin());
  fatal_calls_.push_back({name, std::move(reason)});
}

void catalog::count_run(record& of, std::uint64_t took_us) const {
  ++of.runs;
  of.slow_runs += took_us > slow_us ? 1 : 0;
  of.total_us += took_us;
  of.longest_us = std::max(of.longest_us, took_us);
  of.turn_us = (std::exchange(of.turn, turn_) == turn_ ? of.turn_us : 0) + took_us;
}

void catalog::count_wait(const std::string& name) {
  ++records_[name].waits;
}

void catalog::add_counters(std::vector<counter>& to) const {
  using base::metric;
  constexpr std::pair<metric, std::uint64_t record::*> columns[] = {
    {metric::procedure_failures_total, &record::failures},
    {metric::procedure_longest_us, &record::longest_us},
    {metric::procedure_runs_total, &record::runs},
    {metric::procedure_us_total, &record::total_us},
    {metric::procedure_waits_total, &record::waits},
  };
  for (const auto& [which, value] : columns)
    for (const auto& [name, of] : records_)
      add(to, which, of.*value, name);
  for (const auto& [name, faults] : faults_)
    add(to, metric::procedure_faults_total, faults.calls, name);
}

std::vector<slow_procedure> catalog::slow() const {
  std::vector<slow_procedure> out;
  for (const auto& [name, of] : records_)
    if (of.slow_runs != 0)
      out.push_back({name, of.slow_runs, of.longest_us / 1'000});
  return out;
}

std::vector<faulty_procedure> catalog::faulty() const {
  std::vector<faulty_procedure> out;
  out.reserve(faults_.size());
  for (const auto& entry : faults_)
    out.push_back(entry.second);
  return out;
}

} // namespace quorate::procedures
