#include "quorate/internal/replica_health.hpp"
#include "runtime/health/counted_noun.hpp"

#include <utility>

namespace quorate {

namespace {

using health::counted_noun;

std::string describe_problems(const health_findings& findings) {
  const auto others = findings.problems.size() + findings.unlisted_problems - 1;
  return findings.problems.front().message
         + (others == 0 ? "" : ' ' + counted_noun(others, "more problem") + " below.");
}

std::string describe_degradation(const cluster_health& replicas) {
  const auto& first = replicas.reasons.front();
  if (replicas.members_down.empty())
    return first;
  if (replicas.tolerates < 0)
    return first + " There is no quorum.";
  const auto tolerates = static_cast<std::uint64_t>(replicas.tolerates);
  return first + ' '
         + (tolerates == 0 ? "No further member" : counted_noun(tolerates, "more member"))
         + " may fail.";
}

} // namespace

std::string_view to_string(health_level level) noexcept {
  return level == health_level::good ? "good" : level == health_level::warn ? "warn" : "bad";
}

health_verdict verdict_of(const cluster_health& replicas, const health_findings& findings) {
  using enum health_level;
  if (replicas.tolerates < 0)
    return {bad, describe_degradation(replicas)};
  if (!findings.problems.empty() && findings.problems.front().is_outage)
    return {bad, describe_problems(findings)};
  if (!replicas.reasons.empty())
    return {warn, describe_degradation(replicas)};
  if (!findings.problems.empty())
    return {warn, describe_problems(findings)};
  if (!replicas.silent_spare.empty())
    return {warn, replicas.silent_spare};
  if (!findings.unknown.empty())
    return {warn, findings.unknown.front().message};
  return {good, "All " + counted_noun(replicas.members, "member") + " respond; "
                  + counted_noun(static_cast<std::uint64_t>(replicas.tolerates), "member")
                  + " may fail."};
}

std::string describe_local_problem(const node_status& local, const error& waits_for) {
  const auto health = health_of(local);
  const bool is_cause = health == node_health::halted || health == node_health::disk_hangs
                        || health == node_health::disk_slow;
  return is_cause || waits_for.code == errc::none ? describe_health(local) : waits_for.message;
}

health_verdict verdict_at(const node_status& local, const error& waits_for,
                          const std::optional<cluster_health>& replicas,
                          const health_findings& findings) {
  using enum health_level;
  auto problem = describe_local_problem(local, waits_for);
  const auto problem_or = [&problem](const char* fallback) {
    return problem.empty() ? fallback : problem;
  };
  if (local.cluster_name.empty())
    return {warn, problem_or("This node belongs to no cluster yet.")};
  if (!local.leader)
    return {bad, problem_or("There is no leader: writes wait until a quorum of members responds.")};
  if (!replicas)
    return {warn, problem_or("Waiting for a response from the leader.")};
  auto verdict = verdict_of(*replicas, findings);
  if (verdict.level == bad || !replicas->reasons.empty() || problem.empty())
    return verdict;
  return {warn, std::move(problem)};
}

} // namespace quorate
