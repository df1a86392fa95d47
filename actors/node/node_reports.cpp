// A node's notices, status and diagnostics.
#include "actors/node/node_actor.hpp"
#include "runtime/base/tables/metrics.hpp"

#include <caf/all.hpp>

#include <map>
#include <string>
#include <utility>

namespace quorate::actors {

void node_actor::send_notices() {
  if (!setup_.on_notice)
    return;
  for (auto& x : notices_.take_changes(*driver_)) {
    x.node = setup_.options.name;
    setup_.on_notice(std::move(x));
  }
}

node_status node_actor::status() const {
  auto out = driver_->status();
  base::append_counter(out.counters, base::metric::reads_total, reads_);
  if (out.has_log)
    add_replica_counters(out.counters);
  if (slow_.is_enabled())
    base::append_counter(out.counters, base::metric::slow_requests_total, slow_.total_count());
  if (setup_.network != nullptr) {
    base::append_counter(out.counters, base::metric::storage_in_memory, setup_.in_memory ? 1U : 0U);
    for (auto& each : setup_.network->refusal_counts->counters())
      out.counters.push_back(std::move(each));
    out.serves = setup_.network->protocols->get();
  }
  out.waits_for = waits_for();
  return out;
}

void node_actor::add_replica_counters(std::vector<counter>& counters) const {
  using base::metric;
  read_latency_.export_counters(counters, metric::kv_read_us_bucket, metric::kv_read_us_total);
  write_latency_.export_counters(counters, metric::kv_write_us_bucket, metric::kv_write_us_total);
  base::append_counter(counters, metric::auth_denied_total, audit_.denied_total());
  const auto members = contacts_.list(*driver_, setup_.options);
  base::append_counter(counters, metric::quorum_lost,
                       !driver_->leader() && driver::lacks_quorum(members) ? 1U : 0U);
  // Keyed by name, because a member that lost its disk has the same name as its replacement.
  std::map<std::string, bool> by_name;
  for (const auto& member : members)
    if (member.reachable && member.id != driver_->identity().id)
      by_name[member.name] = *member.reachable;
  for (const auto& [member, reachable] : by_name)
    base::append_counter(counters, metric::member_reachable, reachable ? 1U : 0U, member);
}

error node_actor::waits_for() const {
  if (reopens_storage_)
    return make_error(driver_->halt_reason().code,
                      "The node retries opening its storage every few seconds: "
                        + driver_->halt_reason().message);
  if (disk_waits_for_.code != errc::none)
    return disk_waits_for_;
  auto links = setup_.network != nullptr ? setup_.network->links->get()
                                         : driver::connection_results{};
  driver::mark_unresponsive_connections(links, contacts_.list(*driver_, setup_.options));
  return waits_.explain(*driver_, setup_.options, links);
}

node_diagnostics node_actor::troubles() const {
  node_diagnostics out;
  out.waits_for = waits_for();
  if (setup_.network != nullptr) {
    out.other_cluster = setup_.network->foreign_clusters->latest_error();
    out.unsupported_peers = setup_.network->unsupported_peers->distinct_errors();
  }
  if (const auto& conflict = driver_->duplicate_cluster_warning(); conflict.code != errc::none)
    out.other_cluster = conflict;
  out.slow_total = slow_.total_count();
  out.slow.assign(slow_.records().begin(), slow_.records().end());
  out.founders = driver_->bootstrap_node_count();
  out.slow_procedures = driver_->slow_procedures();
  out.faulty_procedures = driver_->faulty_procedures();
  out.members = contacts_.list(*driver_, setup_.options);
  out.audit = audit_.records();
  out.divergence = driver_->divergence();
  for (const auto& [name, error_s] : driver_->wrong_clocks())
    out.wrong_clocks.push_back(name);
  out.storage_damage_count = driver_->storage_damage_count();
  return out;
}

} // namespace quorate::actors
