// Brings a node into a cluster: the node either bootstraps one, or registers and sends heartbeats.
#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/succession.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/membership/answers/replies.hpp"
#include "runtime/membership/feature_levels.hpp"
#include "runtime/membership/labels.hpp"
#include "runtime/membership/plan.hpp"
#include "runtime/membership/registrations.hpp"
#include "runtime/raft/configurations.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

namespace {

/// After this many election timeouts without a leader message, a replica checks whether it is still
/// in the configuration.
constexpr std::uint64_t leaderless_timeouts_max = 3;

/// How often a leader probes the seeds that are not in its cluster.
constexpr std::uint64_t seed_probe_interval_ms = 10'000;

/// The end of the error message for a node whose cluster was recovered without it.
constexpr const char* obsolete_storage_advice =
  " was recovered from another disk. This storage is obsolete: start the node with an empty "
  "directory to rejoin (docs/recovery.md).";

} // namespace

// -- single-node bootstrap ------------------------------------------------------------------------

void driver::start_solo_bootstrap(membership::provision_request content) {
  QUORATE_CHECK(!solo_bootstrap_ && !marker_.id);
  solo_bootstrap_.emplace(std::move(content), options_, now_ms_);
  probe_seeds();
}

void driver::probe_seeds() {
  for (const auto& seed : solo_bootstrap_->pending_seeds())
    send(seed, discover_request{});
}

void driver::on(const std::string& from, discover_request&) {
  const bool is_bootstrapping = solo_bootstrap_ && !solo_bootstrap_->is_writing();
  // A name without a fingerprint means that a bootstrap is in progress. A fingerprint without a
  // name means that the cluster was restored and hasn't started.
  const bool has_name = is_bootstrapping || (marker_.id && !restored_);
  send(from, discover_reply{marker_.cluster, has_name ? options_.cluster_name : ""});
  if (restored_) {
    restored_->discovery.on_probe(from, now_ms_);
    return advance_restoration();
  }
  if (is_bootstrapping && solo_bootstrap_->on_probe(from))
    send(from, discover_request{});
}

void driver::on(const std::string& from, discover_reply& m) {
  if (restored_) {
    restored_->discovery.on_reply(from, m, now_ms_);
    return advance_restoration();
  }
  if (marker_.id && !solo_bootstrap_)
    return on_other_cluster(from, m);
  if (!solo_bootstrap_ || solo_bootstrap_->is_writing())
    return;
  const auto next = solo_bootstrap_->on_reply(from, m);
  if (next.action == solo_bootstrap::decision::create_cluster)
    return write_first_entry();
  if (next.action == solo_bootstrap::decision::give_up) {
    counters_.count(next.reason.code);
    finish_solo_bootstrap({next.reason, false, {}});
  }
}

void driver::finish_solo_bootstrap(const ops::provision_reply& response) {
  for (const auto token : solo_bootstrap_->callers())
    respond(token, response);
  solo_bootstrap_.reset();
}

void driver::write_first_entry() {
  const membership::cluster_identity identity{{rng_.next(), rng_.next() | 1},
                                              solo_bootstrap_->cluster_name()};
  auto batch = solo_bootstrap_->make_first_write(
    identity, {options_.name, options_.address, marker_.storage, boot_,
               membership::reported_versions(options_.versions)});
  if (!batch)
    return finish_solo_bootstrap({batch.error(), false, {}});
  marker_.cluster = identity.cluster;
  marker_.id = node_id{1};
  options_.cluster_name = identity.name;
  batch->sequence = identity_sequence_ = writes_.next();
  batch->identity = marker_;
  solo_bootstrap_->set_write_sequence(batch->sequence);
  // The seeds may have tried to register before this node was ready, and now be in their backoff.
  for (const auto& seed : options_.seeds)
    if (seed != options_.address)
      remember_unregistered(seed);
  effects_.writes.push_back(std::move(*batch));
}

void driver::on_first_entry_durable() {
  saved_hard_state_ = solo_bootstrap_->state();
  raft::boot_state from;
  from.entries = {solo_bootstrap_->first_entry()};
  start_replica(std::move(from), machine::machine{});
  finish_solo_bootstrap({{}, true, marker_.cluster});
}

// -- registration and heartbeats ------------------------------------------------------------------

void driver::contact_leader() {
  const bool in_consensus = replica_ != nullptr && !lost_contact() && !has_outdated_row();
  if (in_consensus || solo_bootstrap_ || restored_ || group_bootstrap_.has_undecided_entry())
    return;
  // New labels go straight to the leader, without the backoff that is left from the bootstrap.
  if (has_outdated_row() && !lost_contact()
      && membership::updated_labels(replica_->state.nodes(), local_node_info()))
    if (const auto leader = replica_->core.current().leader)
      outsider_.search().on_hint(address_of(leader), now_ms_);
  auto target = outsider_.search().next_request(now_ms_, static_cast<bool>(marker_.id));
  if (!target)
    return;
  if (marker_.id)
    send(*target, outsider_.heartbeat(marker_, boot_, replica_ != nullptr));
  else
    send(*target, outsider_.registration(marker_, boot_));
}

/// Returns whether the node may no longer be a replica: its active configuration excludes it, or no
/// leader has contacted it for a while.
bool driver::lost_contact() const {
  if (replica_ == nullptr || replica_->core.current().role == raft::role_kind::leader)
    return false;
  if (!raft::has_replica(replica_->core.active_config(), self())
      && replica_->core.current().last.index)
    return true;
  return now_ms_ - last_leader_contact_.received_ms
         > leaderless_timeouts_max * election_timeout_ms();
}

/// Returns whether the node's row has an outdated address, version or label. The node sends
/// heartbeats until the row is updated; a leader notifies its controller directly.
bool driver::has_outdated_row() const {
  if (replica_ == nullptr || replica_->core.current().role == raft::role_kind::leader)
    return false; // An outsider reports these fields in every heartbeat.
  const auto* row = replica_->state.nodes().find(marker_.id);
  return row != nullptr
         && membership::is_row_outdated(replica_->state.nodes(), *row, local_node_info());
}

membership::node_news driver::local_node_info() const {
  return {marker_.id,       boot_,
          options_.address, membership::reported_versions(options_.versions),
          options_.zone,    options_.client_url};
}

/// An endpoint opens after its node starts, and closes before it stops. Neither gap clears the
/// recorded URL, which monitors need most while the member is down.
void driver::set_client_url(std::string url) {
  constexpr std::uint64_t startup_grace_ms = 10'000;
  if (!url.empty() || (!options_.client_url && awake_ms_ >= startup_grace_ms))
    options_.client_url = std::move(url);
}

void driver::on(const std::string& from, membership::register_reply& m) {
  if (marker_.id || (solo_bootstrap_ && solo_bootstrap_->is_writing())
      || group_bootstrap_.has_undecided_entry())
    return; // A duplicate or late reply.
  switch (m.refusal.code) {
  case errc::none:
    break;
  case errc::not_leader: // A new leader also sends this hint unsolicited.
    outsider_.search().on_hint(m.refusal.leader_address, now_ms_);
    return contact_leader();
  case errc::transition_in_flight: // Queued at the leader, which will reply later.
    return outsider_.search().on_queued(from, now_ms_);
  case errc::overloaded: // The leader's registration queue is full.
    counters_.count(m.refusal.code);
    return outsider_.search().on_queued(from, now_ms_);
  case errc::cluster_name_differs:
  case errc::foreign_cluster:
  case errc::protocol_unsupported:
    return halt(m.refusal); // These errors are permanent.
  case errc::no_leader:
  case errc::unprovisioned:
    counters_.count(m.refusal.code);
    return outsider_.search().on_leader_unknown(now_ms_);
  default:
    counters_.count(m.refusal.code);
    return outsider_.search().abandon_target();
  }
  if (m.storage != marker_.storage)
    return; // The id belongs to a previous disk; using it would retire this storage.
  if (marker_.cluster && m.cluster != marker_.cluster)
    return outsider_.search().abandon_target(); // A node registers again only with its own cluster.
  outsider_.search().on_reply(from, now_ms_, 0);
  marker_.id = m.id;
  marker_.cluster = m.cluster;
  group_bootstrap_.joined(m.cluster);
  outsider_.clear_local_row();
  write_identity();
  outsider_.search().request_now(now_ms_); // Sent once the identity is durable.
}

void driver::on(const std::string& from, membership::join_reply& m) {
  if (m.to != marker_.id)
    return;
  // A leader also sends this hint unsolicited; see `send_hints_to_silent_outsiders`.
  if (m.refusal.code == errc::not_leader)
    return outsider_.search().on_hint(m.refusal.leader_address, now_ms_);
  if (!(m.boot == boot_))
    return;
  switch (m.refusal.code) {
  case errc::no_leader:
  case errc::unprovisioned:
    return outsider_.search().on_leader_unknown(now_ms_);
  case errc::foreign_cluster: // The peer's fingerprint decides whether this node must halt.
    refused_by_ = from;
    return send(from, discover_request{});
  case errc::storage_id_differs: // A node id is bound to one storage permanently.
    if (replica_ == nullptr)
      halt_permanently(m.refusal);
    return;
  case errc::storage_lost:
    if (replica_ == nullptr || m.confirmed)
      halt_permanently(m.refusal);
    return;
  default:
    break;
  }
  outsider_.search().on_reply(from, now_ms_, m.heartbeat_ms);
  if (outsider_.adopt_view(m, now_ms_))
    contact_leader();
  if (m.confirmed && replica_ != nullptr && m.role == node_role::outsider)
    drop_log(m);
  if (m.refusal.code == errc::node_removed && replica_ == nullptr
      && !mutated(mutant::removed_node_goes_on))
    halt_permanently(m.refusal);
  if (m.refusal.code == errc::node_forgotten && replica_ == nullptr)
    register_again();
}

/// Registers for a new id, because the cluster deleted this node's row while it was down. The node
/// becomes a different replica, but keeps its term, vote and cluster fingerprint.
void driver::register_again() {
  marker_.id = node_id{};
  outsider_.clear_local_row();
  write_identity();
  outsider_.search().request_now(now_ms_); // Sent once the identity is durable.
}

/// Handles the identity of another cluster. Either this node requested it after a `foreign_cluster`
/// refusal, or the other cluster sent it because it was recovered from this node's cluster. Only
/// the second case halts a node with a log, and only if the node has lost its leader. The cluster
/// from which the node's own cluster was recovered never halts it.
void driver::on_other_cluster(const std::string& from, const discover_reply& other) {
  const bool refused = !refused_by_.empty() && from == refused_by_;
  if (refused)
    refused_by_.clear();
  if (!other.cluster || other.cluster == marker_.cluster)
    return;
  const auto name = "cluster " + other.cluster_name + " (" + to_string(other.cluster) + ')';
  if (base::is_recovered_from(other.cluster, marker_.cluster)) {
    if (replica_ == nullptr || lost_contact())
      halt_permanently(
        make_error(errc::foreign_cluster, "a majority of this node's cluster was lost, and " + name
                                            + obsolete_storage_advice));
  } else if (refused && replica_ == nullptr
             && !base::is_recovered_from(marker_.cluster, other.cluster)) {
    halt(make_error(errc::foreign_cluster,
                    name + " isn't the cluster that this node belongs to, "
                      + to_string(marker_.cluster)
                      + ". Give the node seeds of its own cluster, or empty storage."));
  } else if (refused) {
    outsider_.search().abandon_target(); // Try another address next.
  }
  if (other.cluster_name == options_.cluster_name
      && !base::is_recovered_from(other.cluster, marker_.cluster)
      && !base::is_recovered_from(marker_.cluster, other.cluster))
    other_cluster_ = base::duplicate_cluster_error(other.cluster_name, marker_.cluster,
                                                   other.cluster);
}

/// Detects a split bootstrap: two clusters that list each other as seeds would otherwise never
/// exchange a message.
void driver::probe_for_other_clusters() {
  if (now_ms_ < seeds_probed_ms_ + seed_probe_interval_ms)
    return;
  seeds_probed_ms_ = now_ms_;
  const auto& rows = replica_->state.nodes().rows();
  for (const auto& seed : options_.seeds)
    if (seed != options_.address && std::none_of(rows.begin(), rows.end(), [&](const auto& x) {
          return x.second.address == seed;
        }))
      send(seed, discover_request{});
}

// -- requests that wait until the node has joined -------------------------------------------------

bool driver::joined() const noexcept {
  if (!marker_.id || !is_online())
    return false;
  return outsider_.view().own.has_value()
         || (replica_ != nullptr && replica_->state.nodes().find(marker_.id) != nullptr);
}

void driver::request(request_token token, ops::joined_request) {
  if (join_waiters_.size() >= limits::join_waiters_max)
    return respond(token, ops::joined_reply{make_error(errc::overloaded), {}, {}});
  join_waiters_.push_back(token);
  reply_to_join_waiters();
}

void driver::reply_to_join_waiters() {
  if (join_waiters_.empty() || (halted().code == errc::none && !joined()))
    return;
  const auto version = replica_ != nullptr ? replica_->state.nodes().version()
                                           : outsider_.view().version;
  for (auto token : std::exchange(join_waiters_, {}))
    respond(token, ops::joined_reply{halted_, marker_.id, version});
}

} // namespace quorate::driver
