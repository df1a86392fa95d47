#include "service/readiness.hpp"

#include <quorate/errc.hpp>
#include <quorate/internal/replica_health.hpp>

#include <algorithm>
#include <string_view>

namespace quorate::service {

namespace {

health combine_checks(std::vector<check> checks) {
  health out;
  out.ok = std::all_of(checks.begin(), checks.end(), [](const check& each) { return each.ok; });
  out.checks = std::move(checks);
  return out;
}

check not_halted(const node_status& status) {
  const bool ok = status.halted.code == errc::none;
  return {"not_halted", ok, ok ? "the node is running" : to_string(status.halted)};
}

/// Appends the reason, if there is one.
std::string with_reason(const std::string& detail, const error& reason) {
  return reason.code == errc::none ? detail : detail + ": " + to_string(reason);
}

check joined(const node_status& status, const error& waits_for) {
  // A node has an id before it has read its own row, and it may have been removed meanwhile.
  const bool ok = status.id && status.position != "unprovisioned" && status.position != "unknown"
                  && status.position != "removed";
  return {"joined", ok, ok ? status.position : with_reason(status.position, waits_for)};
}

check knows_leader(const node_status& status, const error& waits_for) {
  const bool ok = static_cast<bool>(status.leader);
  return {"knows_leader", ok, ok ? to_string(status.leader) : with_reason("none", waits_for)};
}

check applied_is_current(const node_status& status, std::uint64_t lag_max) {
  using enum node_health;
  if (const auto own = health_of(status); own == diverged || own == loading || own == lagging)
    return {"applied_is_current", false, describe_health(status)};
  if (!status.has_log)
    return {"applied_is_current", true, "the node has no log"};
  const auto lag = status.commit > status.applied ? status.commit.value - status.applied.value : 0;
  return {"applied_is_current", lag <= lag_max,
          std::to_string(lag) + " entries behind, at most " + std::to_string(lag_max)};
}

check disk_answers(const node_status& status) {
  const auto own = health_of(status);
  const bool ok = own != node_health::disk_hangs && own != node_health::disk_slow;
  return {"disk_answers", ok, ok ? "the disk responds" : describe_health(status)};
}

check not_parked(const node_status& status, bool started_parked) {
  constexpr std::string_view standby = "standby/";
  if (status.position.compare(0, standby.size(), standby) != 0)
    return {"not_parked", true, "the node isn't parked"};
  return {"not_parked", started_parked,
          started_parked ? "parked, as started" : "parked by an operator"};
}

} // namespace

health liveness_of(const result<node_status>& status) {
  if (!status)
    return combine_checks(
      {{"process", true, "the node doesn't report its status: " + to_string(status.error())}});
  return combine_checks({{"process", true, "the process responds"}, not_halted(*status)});
}

health readiness_of(const result<node_status>& status, const readiness_options& options,
                    const error& waits_for) {
  if (!status) {
    std::vector<check> checks{
      {"answers", false, with_reason(to_string(status.error()), waits_for)}};
    for (auto name : {"not_halted", "joined", "knows_leader", "applied_is_current", "disk_answers",
                      "not_parked"})
      checks.push_back({name, false, "unknown"});
    return combine_checks(std::move(checks));
  }
  return combine_checks({{"answers", true, "the node responds"},
                         not_halted(*status),
                         joined(*status, waits_for),
                         knows_leader(*status, waits_for),
                         applied_is_current(*status, options.applied_lag_max),
                         disk_answers(*status),
                         not_parked(*status, options.parked)});
}

void readiness_tracker::observe(const node_status& status, std::uint64_t now_ms) {
  if (status.leader)
    grace_end_ms_ = now_ms + election_grace_ms;
}

health readiness_tracker::evaluate(const result<node_status>& status, const error& waits_for,
                                   std::uint64_t now_ms, const blocker_source& ask_leader) {
  if (status)
    observe(*status, now_ms);
  auto out = readiness_of(status, options_, waits_for);
  if (!was_ready_) {
    if (!out.ok)
      return out;
    const auto answer = ask_leader();
    auto blocker = answer ? *answer : with_reason("the leader hasn't confirmed it", answer.error());
    if (!blocker.empty()) {
      out.checks.push_back({"next_may_stop", false, std::move(blocker)});
      return combine_checks(std::move(out.checks));
    }
    was_ready_ = true;
  }
  if (status && now_ms < grace_end_ms_)
    for (auto& each : out.checks)
      if (each.name == "knows_leader" && !each.ok)
        each = {each.name, true, "an election is in progress"};
  out.checks.push_back({"next_may_stop", true, "confirmed since this process started"});
  return combine_checks(std::move(out.checks));
}

} // namespace quorate::service
