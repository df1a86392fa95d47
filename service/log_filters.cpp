#include "service/log_filters.hpp"

#include <quorate/errc.hpp>

#include <algorithm>
#include <utility>

namespace quorate::service {

std::optional<wait_log_filter::line> wait_log_filter::update(const error& reason,
                                                             clock::time_point now) {
  if (reason.code == errc::none) {
    const auto began = std::exchange(since_, std::nullopt);
    if (std::exchange(logged_, error{}).code == errc::none)
      return std::nullopt;
    return line{{}, std::chrono::duration_cast<std::chrono::seconds>(now - *began)};
  }
  if (!since_)
    since_ = now;
  const bool is_logged = logged_.code == reason.code && logged_.message == reason.message;
  if (is_logged || now - *since_ < threshold_ || !backoff_.may_write(now))
    return std::nullopt;
  backoff_.record_write(now);
  logged_ = reason;
  return line{reason, std::chrono::duration_cast<std::chrono::seconds>(now - *since_)};
}

std::optional<slow_request_log_filter::line> slow_request_log_filter::update(
  const node_troubles& diagnostics, clock::time_point now) {
  if (diagnostics.slow_total < logged_total_)
    logged_total_ = 0; // The node has restarted.
  if (diagnostics.slow_total == logged_total_ || !backoff_.may_write(now))
    return std::nullopt;
  line out;
  for (const auto& request : diagnostics.slow)
    if (request.number > logged_total_ && request.took_ms >= out.slowest.took_ms)
      out.slowest = request;
  out.other_count = diagnostics.slow_total - logged_total_ - (out.slowest.number != 0 ? 1 : 0);
  logged_total_ = diagnostics.slow_total;
  backoff_.record_write(now);
  return out;
}

std::vector<slow_procedure> procedure_log_filter::update(const node_troubles& diagnostics,
                                                         clock::time_point now) {
  std::vector<slow_procedure> out;
  if (!backoff_.may_write(now))
    return out;
  for (const auto& each : diagnostics.slow_procedures)
    if (std::exchange(logged_runs_[each.name], each.slow_runs) != each.slow_runs)
      out.push_back(each);
  if (!out.empty())
    backoff_.record_write(now);
  return out;
}

std::vector<faulty_procedure> procedure_log_filter::new_faults(const node_troubles& diagnostics) {
  std::vector<faulty_procedure> out;
  for (const auto& procedure : diagnostics.faulty_procedures)
    if (std::exchange(logged_faults_[procedure.name], procedure.calls) != procedure.calls)
      out.push_back(procedure);
  return out;
}

std::vector<shard_log_filter::line> shard_log_filter::update(const node_status& status) {
  std::vector<line> out;
  for (const auto& each : status.counters)
    if (each.name == "shards_held"
        && std::exchange(owned_counts_[each.label], each.value) != each.value)
      out.push_back({each.label, each.value});
  return out;
}

const char* slowest_part_of(const slow_request& request) {
  const auto most = std::max({request.queue_ms, request.disk_ms, request.quorum_ms});
  return most == request.queue_ms ? "queue" : most == request.disk_ms ? "disk" : "quorum";
}

} // namespace quorate::service
