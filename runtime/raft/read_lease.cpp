// Leader leases for local reads (thesis, 6.4.1). Disabled unless the configuration sets a duration.
//
// On each leader contact, a voter promises not to campaign or grant votes for `lease_ms` by its own
// clock, even across a restart. Once a quorum replies, the leader's lease runs from the time it
// *sent* the round. The leader uses three quarters of the duration, which tolerates a drift below
// 14 % on each clock.
//
// A `timeout_now` message overrides the voters' promises and may be delayed arbitrarily, so a
// leader that sends one gives up its lease for the rest of its term (tikv #4680).

#include "runtime/base/mutants.hpp"
#include "runtime/raft/core.hpp"

#include <algorithm>

namespace quorate::raft {

/// Converts the lease to ticks, plus one because the current tick may be almost over.
std::uint64_t core::lease_duration_ticks(std::uint64_t lease_ms) const noexcept {
  return lease_ms == 0 ? 0 : (lease_ms + options_.tick_ms - 1) / options_.tick_ms + 1;
}

/// Extends the period in which this node honors the leader's read lease. Called on each message
/// from the leader.
void core::extend_leader_lease() {
  leader_lease_end_tick_ = std::max(leader_lease_end_tick_,
                                    now_tick_ + lease_duration_ticks(configs_.active().lease_ms));
}

/// Blocks voting for one full lease duration after boot, because a lease that this node
/// acknowledged before the restart may still be valid (braft #365).
void core::assume_leader_lease_at_boot() {
  if (mutated(mutant::promise_ends_with_a_restart))
    return;
  std::uint64_t longest_ms = 0;
  configs_.any_config_since(applied_, [&](const configuration& x) {
    longest_ms = std::max(longest_ms, x.lease_ms);
    return false;
  });
  leader_lease_end_tick_ = lease_duration_ticks(longest_ms);
}

void core::advance_heartbeat_round(leader& self) {
  ++self.heartbeat_round;
  if (configs_.active().lease_ms == 0) {
    self.recent_rounds.clear();
    return;
  }
  self.recent_rounds.push_back({self.heartbeat_round, now_tick_});
  // Discard heartbeat rounds that are older than the lease duration.
  while (self.recent_rounds.front().tick + lease_duration_ticks(configs_.active().lease_ms)
         < now_tick_)
    self.recent_rounds.pop_front();
}

std::optional<std::uint64_t> core::lease_start_tick() const {
  const auto* self = std::get_if<leader>(&role_);
  const auto& active = configs_.active();
  if (self == nullptr || active.lease_ms == 0 || self->read_lease_disabled || self->active_transfer
      || !has_committed_in_term(*self))
    return std::nullopt;
  auto acked_send_tick = [&](const replica& voter) -> std::uint64_t {
    if (voter == self_)
      return now_tick_ + 1;
    auto found = self->peers.find(voter.id);
    if (found == self->peers.end())
      return 0;
    auto after = std::upper_bound(
      self->recent_rounds.begin(), self->recent_rounds.end(), found->second.lease_acked_round(),
      [](std::uint64_t round, const heartbeat_round_start& x) { return round < x.round; });
    return after == self->recent_rounds.begin() ? 0 : std::prev(after)->tick + 1;
  };
  // The values are the send tick plus one, so that zero can mean no reply.
  auto basis = value_reached_by_quorum(active, acked_send_tick);
  if (basis == 0)
    return std::nullopt;
  return basis - 1;
}

} // namespace quorate::raft
