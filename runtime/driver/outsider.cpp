#include "runtime/driver/outsider.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

outsider::outsider(const options& settings, base::random rng)
  : options_(settings),
    leader_search_(settings, rng) {
  // nop
}

const node_record* outsider::find_member(node_id id) const noexcept {
  const auto found = std::find_if(cluster_view_.members.begin(), cluster_view_.members.end(),
                                  [id](const node_record& row) { return row.id == id; });
  return found != cluster_view_.members.end() ? &*found : nullptr;
}

bool outsider::knows_address(const std::string& address) const noexcept {
  return std::any_of(cluster_view_.members.begin(), cluster_view_.members.end(),
                     [&](const node_record& row) { return row.address == address; });
}

void outsider::redirect_if_leader_down(error& hint, node_id self) const {
  if (hint.leader != disconnected_leader_)
    return;
  for (const auto& row : cluster_view_.members)
    if (row.id != disconnected_leader_ && row.id != self) {
      hint.leader = node_id{};
      hint.leader_address = row.address;
      return;
    }
}

/// A view older than the current one comes from a stale leader and is ignored. A view with an empty
/// member list means that nothing relevant to this node has changed.
bool outsider::adopt_cluster_view(const membership::join_reply& response, std::uint64_t now_ms) {
  disconnected_leader_ = node_id{}; // Only leaders send views.
  if (response.current.version < cluster_view_.version)
    return false;
  const bool newer = response.current.version > cluster_view_.version;
  if (response.current.members.empty() || !newer) {
    cluster_view_.version = response.current.version;
    cluster_view_.leader = response.current.leader;
    return false;
  }
  cluster_view_ = response.current;
  leader_search_.on_cluster_view(cluster_view_);
  if (response.refusal.code != errc::stale_record)
    return false;
  leader_search_.request_now(now_ms);
  return true;
}

void outsider::on_name_taken(node_id predecessor, const std::string& leader, std::uint64_t now_ms) {
  if (!predecessor || std::exchange(predecessor_, predecessor) == predecessor)
    return leader_search_.abandon_target();
  leader_search_.on_reply(leader, now_ms, 0);
  leader_search_.request_now(now_ms);
}

void outsider::clear_local_node_record() {
  cluster_view_.own.reset();
  cluster_view_.version = config_version{};
}

membership::register_request outsider::make_register_request(const storage::marker& self,
                                                             boot_number boot) const {
  membership::register_request out;
  out.cluster_name = options_.cluster_name;
  out.name = options_.name;
  out.address = options_.address;
  out.storage = self.storage;
  out.boot = boot;
  out.versions = options_.versions;
  out.parked = options_.parked && !self.cluster; // Applies to the first registration only.
  out.predecessor = predecessor_;
  return out;
}

membership::join_request outsider::make_heartbeat(const storage::marker& self, boot_number boot,
                                                  bool has_log) const {
  membership::join_request out;
  out.from = {self.id, self.storage};
  out.boot = boot;
  out.cluster = self.cluster;
  out.address = options_.address;
  out.versions = options_.versions;
  out.known = cluster_view_.version;
  out.wants_join = !cluster_view_.own || cluster_view_.own->state != node_state::standby;
  out.has_log = has_log;
  out.zone = options_.zone;
  out.client_url = options_.client_url;
  return out;
}

} // namespace quorate::driver
