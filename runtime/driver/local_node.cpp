#include "runtime/driver/local_node.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/membership/feature_levels.hpp"
#include "runtime/membership/handover.hpp"
#include "runtime/membership/observations.hpp"
#include "runtime/membership/registrations.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace quorate::driver {

local_node::local_node(options config, const base::random& rng, std::uint64_t start_ms)
  : settings(std::move(config)),
    now_ms(start_ms),
    bootstrapper(membership::bootstrap_config{}, membership::initial_member{}, storage::recovered{},
                 rng, start_ms),
    outsider(settings, rng.fork(2)),
    last_leader_contact{{}, {}, start_ms} {
  // A node that is held at a lower level reports the versions of a build of that level.
  settings.versions.format = settings.versions.feature_level;
}

const state_loader* local_node::snapshot_loader() const noexcept {
  if (unstarted_log)
    return &unstarted_log->loader;
  return replica != nullptr && replica->loader ? &*replica->loader : nullptr;
}

bool local_node::can_serve() const noexcept {
  return replica != nullptr && has_served_level(replica->state.nodes())
         && (leadership || replica->condition() == replica_condition::ready);
}

std::string local_node::address_of(node_id id) const {
  if (replica != nullptr) {
    if (auto heard = replica->peer_addresses.find(id); heard != replica->peer_addresses.end())
      return heard->second;
    if (const auto* row = replica->state.nodes().find(id))
      return row->address;
  }
  if (const auto* row = outsider.find_member(id))
    return row->address;
  // Until the first entry is applied, only the bootstrap state knows the members.
  if (const auto& first = bootstrapper.accepted_entry())
    for (const auto& row : first->members())
      if (row.id == id)
        return row.address;
  return {};
}

bool local_node::knows_address(const std::string& address) const {
  if (replica == nullptr)
    return outsider.knows_address(address);
  const auto& heard = replica->peer_addresses;
  if (std::any_of(heard.begin(), heard.end(), [&](const auto& x) { return x.second == address; }))
    return true;
  const auto& rows = replica->state.nodes().rows();
  return std::any_of(rows.begin(), rows.end(),
                     [&](const auto& x) { return x.second.address == address; });
}

error local_node::not_leader() const {
  if (!marker.id)
    return make_error(errc::unprovisioned);
  auto out = make_error(errc::not_leader);
  out.leader = replica != nullptr ? replica->core.current_status().leader
                                  : outsider.cluster_view().leader;
  if (out.leader == marker.id)
    out.leader = node_id{}; // This node is elected, but can't serve requests yet.
  if (!out.leader)
    return make_error(errc::no_leader);
  out.leader_address = address_of(out.leader);
  if (replica == nullptr)
    outsider.redirect_if_leader_down(out, marker.id);
  return out;
}

error local_node::redirect_to_staying_member(error reason) const {
  // Of these members, the one with the highest id is the least likely to be retired next.
  for (const auto& row : outsider.cluster_view().members)
    if (row.id != marker.id && !processes.has_announced_exit(row.storage))
      reason.leader_address = row.address;
  return reason;
}

membership::join_request local_node::make_heartbeat(boot_number boot) const {
  auto out = outsider.make_heartbeat(marker, boot, replica != nullptr);
  out.has_full_disk = space.local_space() == disk_room::none;
  return out;
}

membership::node_news local_node::own_info(boot_number boot) const {
  return {marker.id, boot, settings.address, settings.versions, settings.zone, settings.client_url};
}

bool local_node::is_own_record_outdated(boot_number boot) const {
  if (replica == nullptr || replica->core.current_status().role == raft::role_kind::leader)
    return false; // An outsider reports these fields in every heartbeat.
  const auto* row = replica->state.nodes().find(marker.id);
  return row != nullptr
         && membership::is_row_outdated(replica->state.nodes(), *row, own_info(boot));
}

std::set<std::string> local_node::replica_addresses() const {
  std::set<std::string> out;
  if (replica != nullptr) {
    const auto& nodes = replica->state.nodes();
    for (const auto* ids : {&nodes.members(), &nodes.learners()})
      for (auto id : *ids)
        out.insert(address_of(id));
  }
  for (const auto& row : outsider.cluster_view().members)
    out.insert(row.address);
  // A node that lags may not know the leader as a member yet.
  if (auto address = address_of(outsider.cluster_view().leader); !address.empty())
    out.insert(std::move(address));
  out.erase(settings.address);
  return out;
}

std::set<std::string> local_node::take_followers_to_greet() {
  const auto leader = outsider.cluster_view().leader;
  if (!leader || (replica != nullptr && replica->is_loading())
      || std::exchange(has_greeted_followers, true) || leadership)
    return {};
  auto out = replica_addresses();
  out.erase(address_of(leader));
  return out;
}

void local_node::record_waiting_node(const membership::join_request& heartbeat) {
  if (replica == nullptr)
    return;
  const auto& nodes = replica->state.nodes();
  const auto* row = nodes.find_by_storage_id(heartbeat.from.storage);
  if (row != nullptr && membership::may_succeed(nodes, marker.id, *row))
    last_waiting_node = {row->id, now_ms};
}

std::uint64_t local_node::log_time_ms() const {
  if (mutated(mutant::stamps_own_clock))
    return now_ms;
  const auto applied_ms = replica->state.log_time_ms();
  return leadership ? leadership->log_time_ms(applied_ms, now_ms) : applied_ms;
}

std::uint64_t local_node::heartbeat_ms() const {
  const auto nodes = replica->state.nodes().rows().size();
  return std::max(settings.heartbeat_ms, nodes * 1'000 / settings.heartbeats_per_second_max);
}

std::vector<node_id> local_node::successors(bool only_sound_disks) const {
  auto peers = replica->core.peers();
  const auto is_behind = [this](const raft::peer_status& x) {
    return membership::is_behind(replica->condition_of_peer(x.peer.id));
  };
  const auto is_ineligible = [&](const raft::peer_status& x) {
    return x.ticks_since_contact >= settings.consensus.election_ticks
           || processes.has_shut_down(x.peer.storage)
           || (replica->condition_of_peer(x.peer.id) != replica_condition::ready && !is_behind(x))
           || (only_sound_disks && (is_behind(x) || !space.has_enough_space(x.peer.id)));
  };
  peers.erase(std::remove_if(peers.begin(), peers.end(), is_ineligible), peers.end());
  const auto rank = [&](const raft::peer_status& x) {
    return std::tuple{!processes.is_stopping(x.peer.storage), !x.is_stalled, !is_behind(x),
                      space.has_enough_space(x.peer.id), x.match};
  };
  std::stable_sort(peers.begin(), peers.end(),
                   [&](const auto& a, const auto& b) { return rank(a) > rank(b); });
  std::vector<node_id> out(peers.size());
  std::transform(peers.begin(), peers.end(), out.begin(),
                 [](const raft::peer_status& x) { return x.peer.id; });
  return out;
}

std::optional<membership::delta> local_node::tick_level_gate() {
  const auto& nodes = replica->state.nodes();
  const auto log = replica->core.current_status();
  if (!has_applied_own_term() || !awaits_level_raise(nodes) || nodes.is_joint()
      || log.active_config != nodes.version() || log.is_transferring_leadership)
    return std::nullopt;
  const auto next = leadership->gate().tick(nodes, replica->core.peers(),
                                            settings.consensus.election_ticks);
  if (next.raises_level)
    return membership::make_level_raise_delta(nodes);
  // A voter of this build reports that it is loading, so only a voter that can serve takes over.
  for (const auto id : next.held_voters)
    if (replica->condition_of_peer(id) != replica_condition::loading
        && replica->core.transfer_leadership(id))
      break;
  return std::nullopt;
}

error local_node::check_disk_space() const {
  if (space.all_have_enough_space() || mutated(mutant::full_leader_proposes))
    return {};
  const auto& active = replica->core.active_config();
  const bool committable = space.quorum_has_enough_space(active, marker.id);
  if (committable && space.local_space() == disk_room::enough)
    return {};
  if (committable && !successors(true).empty())
    return make_error(errc::transfer_in_progress); // Leadership moves to a peer with space.
  return space.make_storage_full_error(active, marker.id, replica->state.nodes());
}

membership::nodes_seen local_node::make_shutdown_report(bool is_stopping) {
  membership::nodes_seen seen;
  seen.now_ms = awake_ms;
  processes.report_shutdowns(replica->state.nodes(), seen);
  if (is_stopping)
    seen.stopping.push_back(marker.id);
  return seen;
}

std::map<std::string, std::uint64_t> local_node::wrong_clocks() const {
  std::map<std::string, std::uint64_t> out;
  if (!leads())
    return out;
  for (const auto& [id, error_ms] : wall_clock.wrong_clocks())
    if (const auto* row = replica->state.nodes().find(id))
      out.emplace(row->name, error_ms / 1'000);
  return out;
}

} // namespace quorate::driver
