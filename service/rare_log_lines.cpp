#include "service/rare_log_lines.hpp"

#include <quorate/errc.hpp>

#include <algorithm>
#include <utility>

namespace quorate::service {

std::optional<wait_lines::line> wait_lines::update(const error& reason, clock::time_point now) {
  if (reason.code == errc::none) {
    const auto began = std::exchange(since_, std::nullopt);
    if (std::exchange(logged_, error{}).code == errc::none)
      return std::nullopt;
    return line{{}, std::chrono::duration_cast<std::chrono::seconds>(now - *began)};
  }
  if (!since_)
    since_ = now;
  const bool is_logged = logged_.code == reason.code && logged_.message == reason.message;
  if (is_logged || now - *since_ < patience_ || !spacing_.may_write(now))
    return std::nullopt;
  spacing_.wrote(now);
  logged_ = reason;
  return line{reason, std::chrono::duration_cast<std::chrono::seconds>(now - *since_)};
}

std::optional<slow_lines::line> slow_lines::update(const node_troubles& troubles,
                                                   clock::time_point now) {
  if (troubles.slow_total < logged_total_)
    logged_total_ = 0; // The node has started again.
  if (troubles.slow_total == logged_total_ || !spacing_.may_write(now))
    return std::nullopt;
  line out;
  for (const auto& request : troubles.slow)
    if (request.number > logged_total_ && request.took_ms >= out.slowest.took_ms)
      out.slowest = request;
  out.others = troubles.slow_total - logged_total_ - (out.slowest.number != 0 ? 1 : 0);
  logged_total_ = troubles.slow_total;
  spacing_.wrote(now);
  return out;
}

std::vector<slow_procedure> procedure_lines::update(const node_troubles& troubles,
                                                    clock::time_point now) {
  std::vector<slow_procedure> out;
  if (!spacing_.may_write(now))
    return out;
  for (const auto& each : troubles.slow_procedures)
    if (std::exchange(logged_runs_[each.name], each.slow_runs) != each.slow_runs)
      out.push_back(each);
  if (!out.empty())
    spacing_.wrote(now);
  return out;
}

std::vector<faulty_procedure> procedure_lines::new_faults(const node_troubles& troubles) {
  std::vector<faulty_procedure> out;
  for (const auto& procedure : troubles.faulty_procedures)
    if (std::exchange(logged_faults_[procedure.name], procedure.calls) != procedure.calls)
      out.push_back(procedure);
  return out;
}

std::vector<shard_lines::line> shard_lines::update(const node_status& status) {
  std::vector<line> out;
  for (const auto& each : status.counters)
    if (each.name == "shards_held" && std::exchange(held_[each.label], each.value) != each.value)
      out.push_back({each.label, each.value});
  return out;
}

const char* slowest_part_of(const slow_request& request) {
  const auto most = std::max({request.queue_ms, request.disk_ms, request.quorum_ms});
  return most == request.queue_ms ? "queue" : most == request.disk_ms ? "disk" : "quorum";
}

} // namespace quorate::service
