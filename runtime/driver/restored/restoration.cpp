#include "runtime/driver/restored/restoration.hpp"

#include "runtime/base/succession.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace quorate::driver {

namespace {

/// A gap between ticks that exceeds this time is treated as a process pause, during which no reply
/// could be received.
constexpr std::uint64_t process_pause_ms_min = 4 * restoration::probe_interval_ms;

/// Maximum number of addresses in one message, to keep it readable.
constexpr std::size_t addresses_in_message_max = 9;

} // namespace

restoration::restoration(const fingerprint& cluster, std::uint64_t backup,
                         const std::vector<std::string>& addresses, std::uint64_t now_ms)
  : cluster_(cluster),
    backup_id_(backup),
    last_tick_ms_(now_ms),
    next_probe_ms_(now_ms) {
  for (const auto& address : addresses)
    probed_peers_[address].deadline_ms = now_ms + probe_timeout_ms;
}

// -- events ---------------------------------------------------------------------------------------

std::vector<std::string> restoration::tick(std::uint64_t now_ms) {
  const auto since_ms = now_ms - std::exchange(last_tick_ms_, now_ms);
  if (since_ms > process_pause_ms_min)
    for (auto& [address, peer] : probed_peers_)
      peer.deadline_ms += since_ms;
  if (now_ms < next_probe_ms_)
    return {};
  next_probe_ms_ = now_ms + probe_interval_ms;
  std::vector<std::string> out;
  out.reserve(probed_peers_.size());
  for (const auto& [address, peer] : probed_peers_)
    out.push_back(address);
  return out;
}

/// Returns the peer at `address`, adding it if necessary. Returns null if too many addresses
/// outside the node's options are tracked already.
restoration::probed_peer* restoration::find_or_add_peer(const std::string& address) {
  const auto found = probed_peers_.find(address);
  if (found != probed_peers_.end())
    return &found->second;
  return unlisted_address_count_++ < unlisted_addresses_max ? &probed_peers_[address] : nullptr;
}

/// Starts tracking `from` if necessary, because a node may reply from an address other than the
/// probed one.
void restoration::on_reply(const std::string& from, const discover_reply& response,
                           std::uint64_t now_ms) {
  auto* known = response.cluster == cluster_ ? nullptr : find_or_add_peer(from);
  if (known == nullptr)
    // A reply with this node's own fingerprint can be ignored, because boot numbers detect clones
    // of this storage.
    return;
  auto& peer = *known;
  peer.deadline_ms = now_ms + probe_timeout_ms;
  if (!response.cluster && !response.cluster_name.empty())
    return; // The peer is bootstrapping; wait for its fingerprint.
  peer.last_reply_ms = now_ms;
  peer.cluster = response.cluster;
  peer.cluster_name = response.cluster_name;
}

void restoration::on_probe(const std::string& from, std::uint64_t now_ms) {
  auto* peer = find_or_add_peer(from);
  if (peer == nullptr || std::exchange(peer->probe_received, true))
    return; // Extend the deadline only once, so that probes can't delay this node indefinitely.
  peer->deadline_ms = now_ms + probe_timeout_ms;
  next_probe_ms_ = std::min(next_probe_ms_, now_ms);
}

void restoration::on_handshake_refused(const std::string& address, const error& reason) {
  const auto found = probed_peers_.find(address);
  if (found == probed_peers_.end())
    return;
  if (reason.code == errc::cluster_name_differs || reason.code == errc::foreign_cluster)
    found->second.refusal = reason.message;
  // The address is an alias of this node, or no node listens there.
  else if (reason.code == errc::invalid_argument)
    found->second.deadline_ms = 0;
}

// -- the decision ---------------------------------------------------------------------------------

/// Among several restored clusters, the one with the lowest fingerprint starts.
bool restoration::peer_starts_first(const probed_peer& peer) const noexcept {
  return peer.cluster
         && std::tie(peer.cluster.high, peer.cluster.low) < std::tie(cluster_.high, cluster_.low);
}

restoration::outcome restoration::decide(std::uint64_t now_ms) const {
  outcome out{decision::start, {}, {}};
  for (const auto& [address, peer] : probed_peers_) {
    const bool has_begun = peer.cluster && !peer.cluster_name.empty();
    if (!peer.refusal.empty() || (has_begun && !base::is_restored_from(peer.cluster, backup_id_)))
      return {decision::refuse, address, conflict_error(address, peer)};
    if (has_begun)
      out = {decision::join, address, {}};
    const bool has_answered = peer.last_reply_ms != 0
                              && now_ms - peer.last_reply_ms <= reply_validity_ms;
    if (out.action == decision::start && now_ms < peer.deadline_ms
        && (!has_answered || peer_starts_first(peer)))
      out.action = decision::wait;
  }
  return out;
}

error restoration::conflict_error(const std::string& address, const probed_peer& peer) const {
  const auto running = peer.refusal.empty()
                         ? address + " belongs to cluster " + peer.cluster_name + " ("
                             + to_string(peer.cluster) + "), which is running. "
                         : "Another cluster is running. " + peer.refusal + ' ';
  return make_error(
    errc::restored_beside_cluster,
    running + "This node was restored from a backup as the first node of cluster "
      + to_string(cluster_)
      + ", and both clusters would accept writes. To keep the running cluster, start this node "
        "on an empty data directory: it joins. To replace the running cluster, stop all its "
        "nodes permanently, and restart this node. For a test copy, start this node without that "
        "cluster's addresses in --initial-nodes and --seeds.");
}

error restoration::describe_awaited_peers() const {
  std::string silent;
  std::size_t named = 0;
  for (const auto& [address, peer] : probed_peers_) {
    if (peer_starts_first(peer))
      return make_error(errc::no_leader,
                        "This node was restored from a backup, and so was the node at " + address
                          + ", whose cluster starts first.");
    if (peer.last_reply_ms == 0 && named++ < addresses_in_message_max)
      silent += (silent.empty() ? "" : ", ") + address;
  }
  return make_error(
    errc::no_leader,
    "This node was restored from a backup. Its cluster starts once no other cluster is "
    "found at the configured addresses"
      + (silent.empty() ? "." : ": " + silent + " may still respond."));
}

} // namespace quorate::driver
