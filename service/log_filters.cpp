#include "service/log_filters.hpp"

#include <quorate/errc.hpp>

#include <algorithm>
#include <utility>

namespace quorate::service {

std::optional<wait_log_filter::line> wait_log_filter::next_line_to_log(const error& reason,
                                                                       clock::time_point now) {
  if (reason.code == errc::none) {
    const auto began = std::exchange(waiting_since_, std::nullopt);
    if (std::exchange(last_logged_reason_, error{}).code == errc::none)
      return std::nullopt;
    return line{{}, std::chrono::duration_cast<std::chrono::seconds>(now - *began)};
  }
  if (!waiting_since_)
    waiting_since_ = now;
  const bool is_logged = last_logged_reason_.code == reason.code
                         && last_logged_reason_.message == reason.message;
  if (is_logged || now - *waiting_since_ < logged_wait_duration_min_ || !backoff_.may_write(now))
    return std::nullopt;
  backoff_.record_write(now);
  last_logged_reason_ = reason;
  return line{reason, std::chrono::duration_cast<std::chrono::seconds>(now - *waiting_since_)};
}

std::optional<slow_request_log_filter::line> slow_request_log_filter::next_line_to_log(
  const node_diagnostics& diagnostics, clock::time_point now) {
  if (diagnostics.slow_total < logged_slow_request_count_)
    logged_slow_request_count_ = 0; // The node has restarted.
  if (diagnostics.slow_total == logged_slow_request_count_ || !backoff_.may_write(now))
    return std::nullopt;
  line out;
  for (const auto& request : diagnostics.slow)
    if (request.number > logged_slow_request_count_ && request.took_ms >= out.slowest.took_ms)
      out.slowest = request;
  out.other_slow_request_count = diagnostics.slow_total - logged_slow_request_count_
                                 - (out.slowest.number != 0 ? 1 : 0);
  logged_slow_request_count_ = diagnostics.slow_total;
  backoff_.record_write(now);
  return out;
}

std::vector<slow_procedure> procedure_log_filter::slow_procedures_to_log(
  const node_diagnostics& diagnostics, clock::time_point now) {
  std::vector<slow_procedure> out;
  if (!backoff_.may_write(now))
    return out;
  for (const auto& each : diagnostics.slow_procedures)
    if (std::exchange(logged_slow_run_counts_[each.name], each.slow_runs) != each.slow_runs)
      out.push_back(each);
  if (!out.empty())
    backoff_.record_write(now);
  return out;
}

std::vector<faulty_procedure> procedure_log_filter::faulty_procedures_to_log(
  const node_diagnostics& diagnostics) {
  std::vector<faulty_procedure> out;
  for (const auto& procedure : diagnostics.faulty_procedures)
    if (std::exchange(logged_fault_counts_[procedure.name], procedure.calls) != procedure.calls)
      out.push_back(procedure);
  return out;
}

std::vector<shard_log_filter::line> shard_log_filter::next_lines_to_log(const node_status& status) {
  std::vector<line> out;
  for (const auto& each : status.counters)
    if (each.name == "shards_held"
        && std::exchange(owned_shard_count_by_set_[each.label], each.value) != each.value)
      out.push_back({each.label, each.value});
  return out;
}

const char* slowest_phase_of(const slow_request& request) {
  const auto most = std::max({request.queue_ms, request.disk_ms, request.quorum_ms});
  return most == request.queue_ms ? "queue" : most == request.disk_ms ? "disk" : "quorum";
}

} // namespace quorate::service
