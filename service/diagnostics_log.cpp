#include "service/diagnostics_log.hpp"

#include "service/log_fields.hpp"

#include <quorate/errc.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace quorate::service {

namespace {

json to_log_fields(const slow_request_log_filter::line& line) {
  json out{{"event", "slow"}};
  if (const auto& request = line.slowest; request.number != 0) {
    out["what"] = request.what;
    if (!request.key.empty())
      out["key"] = request.key;
    out[request.answered ? "took_ms" : "waits_ms"] = request.took_ms;
    out["where"] = slowest_phase_of(request);
    out["queue_ms"] = request.queue_ms;
    out["disk_ms"] = request.disk_ms;
    out["quorum_ms"] = request.quorum_ms;
    if (request.outcome != errc::none)
      out["code"] = text_of(to_string(request.outcome));
  }
  out["others"] = line.other_slow_request_count;
  return out;
}

json to_log_fields(const audit_record& record) {
  json fields{{"event", record.kind == audit_kind::auth_change ? "auth_change"
                        : record.kind == audit_kind::denied    ? "denied"
                                                               : "backup"}};
  const auto add_unless_empty = [&fields](const char* key, const std::string& value) {
    if (!value.empty())
      fields[key] = value;
  };
  add_unless_empty("operation", record.operation);
  add_unless_empty("user", record.user);
  add_unless_empty("role", record.role);
  add_unless_empty("access", record.access);
  add_unless_empty("key", record.key);
  add_unless_empty("range_end", record.range_end);
  add_unless_empty("by", record.requester);
  if (record.revision != 0)
    fields[record.kind == audit_kind::backup ? "revision" : "auth_revision"] = record.revision;
  if (record.replayed)
    fields["replayed"] = true;
  if (record.reason.code != errc::none) {
    fields["code"] = text_of(to_string(record.reason.code));
    fields["why"] = record.reason.message;
  }
  if (record.suppressed != 0)
    fields["left_out"] = record.suppressed;
  return fields;
}

} // namespace

std::vector<diagnostics_log::line> diagnostics_log::make_lines_for_changes(
  const node_diagnostics& diagnostics, clock::time_point now) {
  if (diagnostics.founders != std::exchange(bootstrap_node_count_, diagnostics.founders)
      && diagnostics.founders > 1)
    write(
      log_level::warn,
      {{"event", "table"},
       {"version", 1},
       {"nodes", diagnostics.founders},
       {"why", "These nodes have just bootstrapped a new cluster, because their disks were empty. "
               "If a cluster existed before, stop them and check their volumes."}});
  log_member_reachability(diagnostics, now);
  log_waits_and_slow_requests(diagnostics, now);
  log_changed_warnings(diagnostics);
  log_refused_nested_calls(diagnostics.refused_nested_calls, now);
  log_new_audit_records(diagnostics.audit);
  return std::exchange(pending_lines_, {});
}

void diagnostics_log::write(log_level level, json fields) {
  pending_lines_.push_back({level, std::move(fields)});
}

void diagnostics_log::log_member_reachability(const node_diagnostics& diagnostics,
                                              clock::time_point now) {
  const auto before = std::exchange(unreachable_since_, {});
  for (const auto& member : diagnostics.members) {
    const auto write_member = [&](log_level level, const char* event, clock::time_point since) {
      write(level,
            {{"event", event},
             {"name", member.name},
             {"node", to_string(member.id)},
             {"address", member.address},
             {"role", member.voter ? "voter" : "learner"},
             {"silent_s", std::chrono::duration_cast<std::chrono::seconds>(now - since).count()}});
    };
    const auto logged = before.find(member.id);
    if (logged == before.end()) {
      if (member.reachable == false) {
        const auto since = now - std::chrono::milliseconds{member.silent_ms};
        write_member(log_level::warn, "member_unreachable", since);
        unreachable_since_.emplace(member.id, since);
      }
    } else if (member.reachable == true) {
      write_member(log_level::info, "member_reachable", logged->second);
    } else if (member.reachable == false || diagnostics.waits_for.code != errc::none) {
      // The member is still unreachable, or this node is itself blocked, so keep tracking the
      // outage. Otherwise the new leader reports the member.
      unreachable_since_.insert(*logged);
    }
  }
}

void diagnostics_log::log_waits_and_slow_requests(const node_diagnostics& diagnostics,
                                                  clock::time_point now) {
  const auto wait = wait_reason_log_filter_.next_line_to_log(diagnostics.waits_for, now);
  if (wait && wait->reason.code == errc::none)
    write(log_level::info, {{"event", "goes_on"}, {"waited_s", wait->wait_duration.count()}});
  else if (wait)
    write(log_level::warn, {{"event", "waiting"},
                            {"code", text_of(to_string(wait->reason.code))},
                            {"why", wait->reason.message}});
  if (const auto slow = slow_request_filter_.next_line_to_log(diagnostics, now))
    write(log_level::warn, to_log_fields(*slow));
  for (const auto& procedure : procedure_filter_.slow_procedures_to_log(diagnostics, now))
    write(log_level::warn, {{"event", "slow_procedure"},
                            {"procedure", procedure.name},
                            {"slow_runs", procedure.slow_runs},
                            {"longest_ms", procedure.longest_ms}});
  for (const auto& procedure : procedure_filter_.faulty_procedures_to_log(diagnostics))
    write(log_level::err, {{"event", "faulty_procedure"},
                           {"procedure", procedure.name},
                           {"node", procedure.node},
                           {"fault", procedure.crashed ? "crashed" : "stuck"},
                           {"calls", procedure.calls}});
}

void diagnostics_log::log_changed_warnings(const node_diagnostics& diagnostics) {
  if (diagnostics.other_cluster.message
        != std::exchange(last_duplicate_cluster_warning_, diagnostics.other_cluster.message)
      && diagnostics.other_cluster.code != errc::none)
    write(log_level::err, {{"event", "other_cluster"},
                           {"code", text_of(to_string(diagnostics.other_cluster.code))},
                           {"why", diagnostics.other_cluster.message}});
  for (const auto& peers = diagnostics.unsupported_peers; logged_peer_count_ < peers.size();)
    write(log_level::warn,
          {{"event", "unsupported_peer"}, {"why", peers[logged_peer_count_++].message}});
  if (diagnostics.divergence.message
        != std::exchange(last_divergence_, diagnostics.divergence.message)
      && diagnostics.divergence.code != errc::none)
    write(log_level::err, {{"event", "state_diverged"}, {"why", diagnostics.divergence.message}});
  for (const auto& name : diagnostics.wrong_clocks)
    if (std::find(wrong_clocks_.begin(), wrong_clocks_.end(), name) == wrong_clocks_.end())
      write(log_level::warn,
            {{"event", "wrong_clock"},
             {"why", "The wall clock of " + name + " differs from the cluster's time. Set it."}});
  wrong_clocks_ = diagnostics.wrong_clocks;
  if (diagnostics.storage_damage_count
      > std::exchange(storage_damage_count_, diagnostics.storage_damage_count))
    write(
      log_level::warn,
      {{"event", "storage_damaged"},
       {"why",
        "The snapshot or the log is damaged, so the node writes a new snapshot. Check the disk."}});
  if (diagnostics.hanging_shards != std::exchange(stuck_shards_, diagnostics.hanging_shards))
    write(diagnostics.hanging_shards.empty() ? log_level::info : log_level::warn,
          {{"event", "shards"}, {"hanging", log_list(diagnostics.hanging_shards)}});
  if (diagnostics.hanging_calls != std::exchange(stuck_calls_, diagnostics.hanging_calls))
    write(diagnostics.hanging_calls.empty() ? log_level::info : log_level::warn,
          {{"event", "calls"}, {"hanging", log_list(diagnostics.hanging_calls)}});
  if (diagnostics.few_files.code != errc::none && !std::exchange(low_file_limit_logged_, true))
    write(log_level::warn, {{"event", "few_files"}, {"why", diagnostics.few_files.message}});
}

void diagnostics_log::log_refused_nested_calls(std::uint64_t total, clock::time_point now) {
  // The total falls when the process leaves a shard set.
  refused_nested_calls_ = std::min(refused_nested_calls_, total);
  if (total == refused_nested_calls_ || !refused_calls_backoff_.may_write(now))
    return;
  refused_calls_backoff_.record_write(now);
  write(
    log_level::warn,
    {{"event", "calls"},
     {"refused_nested", total - std::exchange(refused_nested_calls_, total)},
     {"why",
      "All threads for on_call were waiting for nested calls. Reduce the load, or raise shards_options::handler_threads_max."}});
}

void diagnostics_log::log_new_audit_records(const std::vector<audit_record>& records) {
  for (const auto& record : records) {
    if (record.number <= last_audit_record_number_)
      continue;
    if (const auto missed = record.number - last_audit_record_number_ - 1; missed != 0)
      write(log_level::warn, {{"event", "audit_gap"}, {"left_out", missed}});
    last_audit_record_number_ = record.number;
    write(record.kind == audit_kind::denied ? log_level::warn : log_level::info,
          to_log_fields(record));
  }
}

} // namespace quorate::service
