#include "runtime/driver/disk_space.hpp"

#include "runtime/raft/configurations.hpp"
#include "runtime/raft/quorum.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <string>

namespace quorate::driver {

void disk_space::set_local_space(disk_room space, std::uint64_t now_ms) noexcept {
  local_space_ = space;
  next_leader_transfer_ms_ = now_ms;
  leader_transfer_attempts_ = 0;
}

void disk_space::set_peer_space(const raft::configuration& active, const raft::replica& from,
                                disk_room space) {
  if (space == disk_room::enough)
    peers_low_on_space_.erase(from.id);
  else if (raft::has_replica(active, from))
    peers_low_on_space_[from.id] = {from, space};
}

void disk_space::prune_removed_peers(const raft::configuration& active) {
  for (auto it = peers_low_on_space_.begin(); it != peers_low_on_space_.end();)
    it = raft::has_replica(active, it->second.peer) ? std::next(it) : peers_low_on_space_.erase(it);
}

bool disk_space::quorum_has_enough_space(const raft::configuration& active, node_id self) const {
  return raft::is_quorum(active, [&](const raft::replica& voter) {
    return voter.id == self ? local_space_ == disk_room::enough : has_enough_space(voter.id);
  });
}

bool disk_space::quorum_has_reserve(const raft::configuration& active, node_id self) const {
  return local_space_ != disk_room::none
         && raft::is_quorum(active, [&](const raft::replica& voter) {
              return voter.id == self || !is_full(voter.id);
            });
}

std::vector<node_id> disk_space::voters_low_on_space(const raft::configuration& active,
                                                     node_id self) const {
  std::vector<node_id> out;
  for (const auto* half : {&active.voters, &active.outgoing})
    for (const auto& voter : *half)
      if (voter.id == self ? local_space_ != disk_room::enough : !has_enough_space(voter.id))
        out.push_back(voter.id);
  std::sort(out.begin(), out.end());
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

error disk_space::make_storage_full_error(const raft::configuration& active, node_id self,
                                          const membership::nodes_config& nodes) const {
  std::set<std::string> names;
  for (auto id : voters_low_on_space(active, self)) {
    const auto* row = nodes.find(id);
    names.insert(row != nullptr ? row->name : to_string(id));
  }
  std::string listed;
  for (const auto& name : names)
    listed += (listed.empty() ? "" : ", ") + name;
  return make_error(errc::storage_full, "the disks of these nodes are almost full: " + listed
                                          + ". Writes resume as soon as space is freed.");
}

void disk_space::record_leader_transfer_attempt(bool found_successor, std::uint64_t now_ms,
                                                std::uint64_t election_timeout_ms) noexcept {
  constexpr std::uint32_t doublings_max = 5;
  const auto doublings = found_successor ? std::min(leader_transfer_attempts_++, doublings_max) : 0;
  next_leader_transfer_ms_ = now_ms + (2 * election_timeout_ms << doublings);
}

} // namespace quorate::driver
