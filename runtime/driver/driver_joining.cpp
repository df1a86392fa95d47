// Brings a node into a cluster: the node either bootstraps one, or registers and sends heartbeats.
#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/succession.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/membership/answers/replies.hpp"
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

/// The end of the error message for a node that was left out of its cluster's forced recovery.
constexpr const char* obsolete_storage_advice =
  " was recovered from another disk. This storage is obsolete: start the node with an empty "
  "directory to rejoin (docs/backup.md).";

/// Returns whether the node may no longer be a replica: its active configuration excludes it, or no
/// leader has contacted it for a while.
bool has_lost_leader_contact(const local_node& node) {
  if (node.replica == nullptr
      || node.replica->core.current_status().role == raft::role_kind::leader)
    return false;
  if (!raft::has_replica(node.replica->core.active_config(), node.self())
      && node.replica->core.current_status().last_log_position.index)
    return true;
  return node.now_ms - node.last_leader_contact.received_ms
         > leaderless_timeouts_max * node.election_timeout_ms();
}

} // namespace

// -- single-node bootstrap ------------------------------------------------------------------------

void driver::start_solo_bootstrap(membership::provision_request content) {
  QUORATE_CHECK(!solo_bootstrap_ && !node_.marker.id);
  solo_bootstrap_.emplace(std::move(content), node_.settings, node_.now_ms);
  probe_seeds();
}

void driver::probe_seeds() {
  for (const auto& seed : solo_bootstrap_->pending_seeds())
    send(seed, discover_request{});
}

void driver::on(const std::string& from, discover_request&) {
  const bool is_bootstrapping = solo_bootstrap_ && !solo_bootstrap_->is_writing_first_entry();
  // A name without a fingerprint means that a bootstrap is in progress. A fingerprint without a
  // name means that the cluster was restored and hasn't started.
  const bool has_name = is_bootstrapping || (node_.marker.id && !restored_cluster_);
  send(from, discover_reply{node_.marker.cluster, has_name ? node_.settings.cluster_name : ""});
  if (restored_cluster_) {
    restored_cluster_->discovery.on_probe(from, node_.now_ms);
    return advance_restoration();
  }
  if (is_bootstrapping && solo_bootstrap_->on_probe(from))
    send(from, discover_request{});
}

void driver::on(const std::string& from, discover_reply& m) {
  if (restored_cluster_) {
    restored_cluster_->discovery.on_reply(from, m, node_.now_ms);
    return advance_restoration();
  }
  if (node_.marker.id && !solo_bootstrap_)
    return on_reply_from_other_cluster(from, m);
  if (!solo_bootstrap_ || solo_bootstrap_->is_writing_first_entry())
    return;
  const auto next = solo_bootstrap_->on_reply(from, m);
  if (next.action == solo_bootstrap::decision::create_cluster)
    return write_first_log_entry();
  if (next.action == solo_bootstrap::decision::give_up) {
    outbox_.stats().count(next.reason.code);
    finish_solo_bootstrap({next.reason, false, {}});
  }
}

void driver::finish_solo_bootstrap(const ops::provision_reply& response) {
  for (const auto token : solo_bootstrap_->waiting_requests())
    outbox_.respond(token, response);
  solo_bootstrap_.reset();
}

void driver::write_first_log_entry() {
  const membership::cluster_identity identity{{rng_.next(), rng_.next() | 1},
                                              solo_bootstrap_->cluster_name()};
  auto batch = solo_bootstrap_->make_first_entry_batch(
    identity, {node_.settings.name, node_.settings.address, node_.marker.storage, boot_number_,
               node_.settings.versions});
  if (!batch)
    return finish_solo_bootstrap({batch.error(), false, {}});
  node_.marker.cluster = identity.cluster;
  node_.marker.id = node_id{1};
  node_.settings.cluster_name = identity.name;
  batch->sequence = identity_write_sequence_ = disk_.allocate_sequence();
  batch->identity = node_.marker;
  solo_bootstrap_->set_write_sequence(batch->sequence);
  // The seeds may have tried to register before this node was ready, and now be in their backoff.
  for (const auto& seed : node_.settings.seeds)
    if (seed != node_.settings.address)
      remember_unregistered_node(seed);
  outbox_.pending().writes.push_back(std::move(*batch));
}

void driver::on_first_entry_durable() {
  saved_hard_state_ = solo_bootstrap_->initial_hard_state();
  raft::boot_state from;
  from.entries = {solo_bootstrap_->first_entry()};
  start_replica(std::move(from), machine::machine{});
  finish_solo_bootstrap({{}, true, node_.marker.cluster});
}

// -- registration and heartbeats ------------------------------------------------------------------

void driver::contact_leader() {
  const bool in_consensus = node_.replica != nullptr && !has_lost_leader_contact(node_)
                            && !node_.is_own_record_outdated(boot_number_);
  if (in_consensus || solo_bootstrap_ || restored_cluster_
      || node_.bootstrapper.has_undecided_entry())
    return;
  // Report to the leader right away, without the backoff that the bootstrap or an election has
  // left.
  if (node_.is_own_record_outdated(boot_number_) && !has_lost_leader_contact(node_))
    if (const auto leader = node_.replica->core.current_status().leader)
      node_.outsider.leader_discovery().on_leader_hint(node_.address_of(leader), node_.now_ms);
  auto target = node_.outsider.leader_discovery().take_target_if_request_due(
    node_.now_ms, static_cast<bool>(node_.marker.id));
  if (!target)
    return;
  if (node_.marker.id)
    send(*target, node_.make_heartbeat(boot_number_));
  else
    send(*target, node_.outsider.make_register_request(node_.marker, boot_number_));
}

/// The etcd endpoint opens after the node starts and closes before the node stops. The empty URL
/// during those periods must not clear the recorded URL, which monitoring tools need most while the
/// member is down.
void driver::set_client_url(std::string url) {
  constexpr std::uint64_t startup_grace_ms = 10'000;
  if (!url.empty() || (!node_.settings.client_url && node_.awake_ms >= startup_grace_ms))
    node_.settings.client_url = std::move(url);
}

void driver::on(const std::string& from, membership::register_reply& m) {
  if (node_.marker.id || (solo_bootstrap_ && solo_bootstrap_->is_writing_first_entry())
      || node_.bootstrapper.has_undecided_entry())
    return; // A duplicate or late reply.
  switch (m.refusal.code) {
  case errc::none:
    break;
  case errc::not_leader: // A new leader also sends this hint unsolicited.
    node_.outsider.leader_discovery().on_leader_hint(m.refusal.leader_address, node_.now_ms);
    return contact_leader();
  case errc::transition_in_flight: // Queued at the leader, which will reply later.
    return node_.outsider.leader_discovery().on_registration_queued(from, node_.now_ms);
  case errc::overloaded: // The leader's registration queue is full.
    outbox_.stats().count(m.refusal.code);
    return node_.outsider.leader_discovery().on_registration_queued(from, node_.now_ms);
  case errc::name_taken:
    outbox_.stats().count(m.refusal.code);
    return node_.outsider.on_name_taken(m.storage == node_.marker.storage ? m.id : node_id{}, from,
                                        node_.now_ms);
  case errc::cluster_name_differs:
  case errc::foreign_cluster:
  case errc::protocol_unsupported:
    return halt(m.refusal); // These errors are permanent.
  case errc::no_leader:
  case errc::unprovisioned:
    outbox_.stats().count(m.refusal.code);
    return node_.outsider.leader_discovery().on_leader_unknown(node_.now_ms);
  default:
    outbox_.stats().count(m.refusal.code);
    return node_.outsider.leader_discovery().abandon_target();
  }
  if (m.storage != node_.marker.storage)
    // The id was issued for a previous disk. Using it would get this storage rejected permanently.
    return;
  if (node_.marker.cluster && m.cluster != node_.marker.cluster)
    return node_.outsider.leader_discovery().abandon_target(); // A node registers again only with
                                                               // its own cluster.
  node_.outsider.leader_discovery().on_reply(from, node_.now_ms, 0);
  node_.marker.id = m.id;
  node_.marker.cluster = m.cluster;
  node_.bootstrapper.on_joined_cluster(m.cluster);
  node_.outsider.clear_local_node_record();
  write_identity();
  // The first heartbeat is sent once the new identity is durable.
  node_.outsider.leader_discovery().request_now(node_.now_ms);
}

void driver::on(const std::string& from, membership::join_reply& m) {
  if (m.to != node_.marker.id)
    return;
  // A leader sends this hint unsolicited; see `announce_leader_to_outsiders`.
  if (m.refusal.code == errc::not_leader && m.refusal.leader_address == from)
    return node_.outsider.leader_discovery().on_introduction(from, node_.now_ms);
  if (m.refusal.code == errc::not_leader)
    return node_.outsider.leader_discovery().on_leader_hint(m.refusal.leader_address, node_.now_ms);
  if (!(m.boot == boot_number_))
    return;
  switch (m.refusal.code) {
  case errc::no_leader:
  case errc::unprovisioned:
    return node_.outsider.leader_discovery().on_leader_unknown(node_.now_ms);
  // Ask for the peer's cluster fingerprint, which determines whether this node must halt.
  case errc::foreign_cluster:
    foreign_peer_address_ = from;
    return send(from, discover_request{});
  case errc::storage_id_differs: // A node id is bound to one storage permanently.
    if (node_.replica == nullptr)
      halt_permanently(m.refusal);
    return;
  case errc::storage_lost:
    if (node_.replica == nullptr || m.confirmed)
      halt_permanently(m.refusal);
    return;
  default:
    break;
  }
  node_.outsider.leader_discovery().on_reply(from, node_.now_ms, m.heartbeat_ms);
  if (node_.outsider.adopt_cluster_view(m, node_.now_ms))
    contact_leader();
  if (m.confirmed && node_.replica != nullptr && m.role == node_role::outsider)
    drop_log(m);
  if (m.refusal.code == errc::node_removed && node_.replica == nullptr
      && !mutated(mutant::removed_node_goes_on))
    halt_permanently(m.refusal);
  if (m.refusal.code == errc::node_forgotten && node_.replica == nullptr)
    register_again();
}

/// Registers for a new id, because the cluster deleted this node's row while it was down. The node
/// becomes a different replica, but keeps its term, vote and cluster fingerprint.
void driver::register_again() {
  node_.marker.id = node_id{};
  node_.outsider.clear_local_node_record();
  write_identity();
  // The registration is sent once the new identity is durable.
  node_.outsider.leader_discovery().request_now(node_.now_ms);
}

/// Handles a discovery reply from another cluster. The reply arrives either because this node
/// requested it, or because the other cluster replaced this node's cluster in a forced recovery. A
/// node with a log halts only after such a recovery, and only if it has lost its leader. A reply
/// from the cluster that this node's cluster replaced never causes a halt.
void driver::on_reply_from_other_cluster(const std::string& from, const discover_reply& other) {
  const bool refused = !foreign_peer_address_.empty() && from == foreign_peer_address_;
  if (refused)
    foreign_peer_address_.clear();
  if (!other.cluster || other.cluster == node_.marker.cluster)
    return;
  const auto name = "cluster " + other.cluster_name + " (" + to_string(other.cluster) + ')';
  if (base::is_recovered_from(other.cluster, node_.marker.cluster)) {
    if (node_.replica == nullptr || has_lost_leader_contact(node_))
      halt_permanently(
        make_error(errc::foreign_cluster, "a majority of this node's cluster was lost, and " + name
                                            + obsolete_storage_advice));
  } else if (refused && node_.replica == nullptr
             && !base::is_recovered_from(node_.marker.cluster, other.cluster)) {
    halt(make_error(errc::foreign_cluster,
                    name + " isn't the cluster that this node belongs to, "
                      + to_string(node_.marker.cluster)
                      + ". Give the node seeds of its own cluster, or empty storage."));
  } else if (refused) {
    node_.outsider.leader_discovery().abandon_target(); // Try another address next.
  }
  if (other.cluster_name == node_.settings.cluster_name
      && !base::is_recovered_from(other.cluster, node_.marker.cluster)
      && !base::is_recovered_from(node_.marker.cluster, other.cluster))
    duplicate_cluster_warning_ = base::duplicate_cluster_error(other.cluster_name,
                                                               node_.marker.cluster, other.cluster);
}

/// Probes the seeds that are not in this cluster, to detect that they have bootstrapped a separate
/// cluster. The two clusters would otherwise never exchange a message.
void driver::probe_for_other_clusters() {
  if (node_.now_ms < last_seed_probe_ms_ + seed_probe_interval_ms)
    return;
  last_seed_probe_ms_ = node_.now_ms;
  const auto& rows = node_.replica->state.nodes().rows();
  for (const auto& seed : node_.settings.seeds)
    if (seed != node_.settings.address
        && std::none_of(rows.begin(), rows.end(),
                        [&](const auto& x) { return x.second.address == seed; }))
      send(seed, discover_request{});
}

// -- requests that wait until the node has joined -------------------------------------------------

bool driver::has_joined() const noexcept {
  if (!node_.marker.id || !is_online())
    return false;
  return node_.outsider.cluster_view().own.has_value()
         || (node_.replica != nullptr
             && node_.replica->state.nodes().find(node_.marker.id) != nullptr);
}

void driver::request(request_token token, ops::joined_request) {
  if (join_waiters_.size() >= limits::join_waiters_max)
    return outbox_.respond(token, ops::joined_reply{make_error(errc::overloaded), {}, {}});
  join_waiters_.push_back(token);
  reply_to_join_waiters();
}

void driver::reply_to_join_waiters() {
  if (join_waiters_.empty() || (halt_reason().code == errc::none && !has_joined()))
    return;
  const auto version = node_.replica != nullptr ? node_.replica->state.nodes().version()
                                                : node_.outsider.cluster_view().version;
  for (auto token : std::exchange(join_waiters_, {}))
    outbox_.respond(token, ops::joined_reply{halt_reason_, node_.marker.id, version});
}

} // namespace quorate::driver
