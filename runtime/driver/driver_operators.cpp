// Operators' requests, the check for request forwarding, and the node's status.
#include "runtime/base/tables/metrics.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/machine/memory.hpp"
#include "runtime/membership/answers/replies.hpp"
#include "runtime/membership/labels.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

namespace {

void add_consensus_counters(const raft::core& core, ops::node_status& out) {
  using base::metric;
  const auto& counts = core.counts();
  append_counter(out.counters, metric::elections_total, counts.elections);
  append_counter(out.counters, metric::leaderships_total, counts.elections_won);
  append_counter(out.counters, metric::proposals_total, counts.proposals);
  append_counter(out.counters, metric::proposals_refused_total, counts.proposals_refused);
  append_counter(out.counters, metric::messages_dropped_total, counts.messages_dropped);
  append_counter(out.counters, metric::floor_refusals_total, counts.pre_removal_messages_refused);
  append_counter(out.counters, metric::snapshots_installed_total, counts.snapshots_installed);
}

void add_store_counters(const machine::machine& state, ops::node_status& out) {
  append_counter(out.counters, base::metric::kv_bytes, state.store().key_value_bytes());
  append_counter(out.counters, base::metric::kv_puts_total, state.store().put_count());
  append_counter(out.counters, base::metric::kv_erasures_total, state.store().deletion_count());
}

void add_condition_counters(const local_node& node, ops::node_status& out) {
  const auto& local = *node.replica;
  append_counter(out.counters, base::metric::storage_slow, local.disk_speed.is_slow() ? 1U : 0U);
  append_counter(out.counters, base::metric::replica_lagging, local.lag.is_lagging() ? 1U : 0U);
  for (const auto& [name, error_s] : node.wrong_clocks())
    append_counter(out.counters, base::metric::clock_error_seconds, error_s, name);
}

} // namespace

// -- request forwarding ---------------------------------------------------------------------------

error driver::check_forwarding_target(const std::string& to, wire::peer_role role) const {
  if (!node_.marker.id)
    return make_error(errc::unprovisioned);
  const bool trusts = node_.replica == nullptr && role != wire::peer_role::client;
  if (trusts || node_.knows_address(to))
    return {};
  return make_error(errc::unreachable,
                    node_.settings.name + " knows no node of its cluster at " + to + '.');
}

// -- operators ------------------------------------------------------------------------------------

void driver::request(request_token token, membership::reconfigure_request content,
                     const principal& caller) {
  if (!is_active())
    return outbox_.respond(token,
                           membership::reconfigure_reply{make_error(errc::node_halted), false, {}});
  if (!is_established_leader())
    return outbox_.respond(token, membership::reconfigure_reply{node_.not_leader(), false, {}});
  if (auto refusal = auth_.check_operator(caller); refusal.code != errc::none)
    return outbox_.respond(token, membership::reconfigure_reply{std::move(refusal), false, {}});
  outbox_.pending().controller_inputs.push_back(
    membership::intent_received{token, std::move(content)});
}

void driver::request(request_token token, ops::question question) {
  if (!is_active())
    return outbox_.respond(token,
                           membership::reject_query(question, make_error(errc::node_halted)));
  if (!is_established_leader())
    return outbox_.respond(token, membership::reject_query(question, node_.not_leader()));
  membership::question_received received{token, std::move(question), {}};
  if (const auto* health = std::get_if<ops::health_request>(&received.what)) {
    auto seen = probe_replication(*health);
    if (!seen)
      return outbox_.respond(token, membership::reject_query(received.what, seen.error()));
    received.log = std::move(seen).value();
  }
  outbox_.pending().controller_inputs.push_back(std::move(received));
}

void driver::request(request_token token, membership::provision_request wanted) {
  if (!is_active())
    return outbox_.respond(token, ops::provision_reply{halt_reason_, false, {}});
  if (node_.marker.id && !(solo_bootstrap_ && solo_bootstrap_->is_writing_first_entry()))
    return outbox_.respond(token, ops::provision_reply{{}, false, node_.marker.cluster});
  if (node_.settings.versions.kind == node_kind::worker)
    return outbox_.respond(token, ops::provision_reply{make_error(errc::is_worker), false, {}});
  if (!solo_bootstrap_
      && (node_.bootstrapper.has_initial_node_list() || node_.bootstrapper.has_undecided_entry())) {
    auto reason = node_.bootstrapper.wait_reason();
    if (reason.code == errc::none)
      reason = make_error(errc::peer_has_cluster);
    return outbox_.respond(token, ops::provision_reply{std::move(reason), false, {}});
  }
  if (!solo_bootstrap_)
    start_solo_bootstrap(std::move(wanted));
  solo_bootstrap_->add_waiting_request(token);
}

// -- observers ------------------------------------------------------------------------------------

const raft::core* driver::raft_core() const noexcept {
  return node_.replica != nullptr ? &node_.replica->core : nullptr;
}

const machine::machine* driver::state_machine() const noexcept {
  return node_.replica != nullptr ? &node_.replica->state : nullptr;
}

node_id driver::leader() const noexcept {
  if (!is_active())
    return {};
  if (node_.replica != nullptr)
    return node_.replica->core.current_status().leader;
  return node_.outsider.leader(node_.now_ms);
}

ops::node_status driver::status() const {
  ops::node_status out;
  out.id = node_.marker.id;
  out.name = node_.settings.name;
  out.address = node_.settings.address;
  out.cluster = node_.marker.cluster;
  out.cluster_name = node_.marker.id ? node_.settings.cluster_name : "";
  out.position = "unprovisioned";
  out.leader = leader();
  out.version = node_.outsider.cluster_view().version;
  out.halted = halt_reason();
  out.room = node_.space.local_space();
  out.counters = outbox_.stats().all_counters();
  procedures_.catalog().add_counters(out.counters);
  if (node_.marker.id)
    out.position = node_.outsider.cluster_view().own
                     ? to_string(membership::position_of(*node_.outsider.cluster_view().own))
                     : "unknown";
  using base::metric;
  if (const auto* loader = node_.snapshot_loader(); loader != nullptr || node_.replica != nullptr)
    append_counter(out.counters, metric::load_remaining_bytes,
                   loader != nullptr ? loader->remaining_bytes() : 0);
  if (node_.replica == nullptr)
    return out;
  const auto now = node_.replica->core.current_status();
  const auto& state = node_.replica->state;
  if (!is_loading_snapshot() || state.nodes().version())
    out.position = to_string(state.nodes().position_of(node_.marker.id));
  out.has_log = true;
  out.leads = is_established_leader();
  out.current_term = now.current_term;
  out.commit = now.commit;
  out.applied = is_loading_snapshot() ? log_index{} : state.applied().index;
  out.first = now.first_index;
  out.snapshot = now.snapshot_index;
  out.snapshot_under_way = node_.replica->snapshots.is_running() || disk_.is_writing_snapshot();
  out.version = state.nodes().version();
  out.store = state.store().current_revision();
  out.keys = state.store().size();
  out.state_hash = state.state_hash();
  if (!state.nodes().members().empty())
    append_counter(out.counters, metric::feature_level, state.nodes().feature_level());
  append_counter(out.counters, metric::load_remaining_entries, node_.replica->entries_to_replay());
  append_counter(out.counters, metric::storage_damage_total, storage_damage_count());
  append_counter(out.counters, metric::rights_enabled, state.auth_registry().enabled() ? 1U : 0U);
  append_counter(out.counters, metric::memory_bytes, memory_.used_bytes());
  add_store_counters(state, out);
  if (state.store().has_history()) {
    append_counter(out.counters, metric::kv_history_bytes, state.store().history_bytes());
    append_counter(out.counters, metric::kv_history_disk_bytes, archive_.disk_bytes());
    append_counter(out.counters, metric::kv_history_events,
                   state.store().events().end_event_number()
                     - state.store().events().first_event_number());
    append_counter(out.counters, metric::kv_history_limit_bytes,
                   housekeeper_.history_limit_bytes());
    const auto readable = std::max<std::uint64_t>(state.store().oldest_retained_revision().value,
                                                  1);
    append_counter(out.counters, metric::kv_readable_revision, readable);
    append_counter(out.counters, metric::kv_leases, state.store().leases().size());
    append_counter(out.counters, metric::kv_watches, watches_.size());
  }
  leases_.add_counters(out.counters);
  queues_.add_counters(out.counters);
  hashes_.add_counters(out.counters);
  add_condition_counters(node_, out);
  append_counter(out.counters, metric::memory_limit_bytes, context_.memory_limit());
  append_counter(out.counters, metric::memory_reclaimable_bytes, memory_.reclaimable_bytes());
  add_consensus_counters(node_.replica->core, out);
  return out;
}

/// Only the leader's nodes config is known to be current, so other nodes reply with a leader hint.
ops::nodes_reply driver::nodes() const {
  ops::nodes_reply out;
  if (!is_established_leader()) {
    out.refusal = node_.not_leader();
    return out;
  }
  const auto& nodes = node_.replica->state.nodes();
  out.nodes = applied_nodes_config();
  out.nodes.history.assign(nodes.history().begin(), nodes.history().end());
  return out;
}

config_version driver::applied_config_version() const noexcept {
  return node_.replica != nullptr ? node_.replica->state.nodes().version() : config_version{};
}

nodes_view driver::applied_nodes_config() const {
  nodes_view out;
  if (node_.replica == nullptr)
    return out;
  const auto& nodes = node_.replica->state.nodes();
  out.version = nodes.version();
  out.leader = node_.replica->core.current_status().leader;
  out.cluster_name = nodes.identity().name;
  out.cluster = nodes.identity().cluster;
  out.policy = nodes.policy();
  out.joint = nodes.is_joint();
  out.pause = nodes.pause();
  out.log_time_ms = is_established_leader() ? node_.log_time_ms()
                                            : node_.replica->state.log_time_ms();
  for (const auto& [id, row] : nodes.rows())
    out.rows.push_back({row, nodes.role_of(id)});
  membership::add_labels(out, nodes);
  return out;
}

} // namespace quorate::driver
