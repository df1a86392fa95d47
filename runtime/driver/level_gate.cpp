#include "runtime/driver/level_gate.hpp"

#include "runtime/membership/feature_levels.hpp"

#include <cstddef>
#include <string>
#include <utility>

namespace quorate::driver {

error describe_level_wait(const membership::nodes_config& nodes) {
  if (!awaits_level_raise(nodes))
    return {};
  const auto needed = std::to_string(membership::feature_level_min);
  const auto names = membership::nodes_below_feature_level(nodes, membership::feature_level_min);
  auto message = "The cluster is at feature level " + std::to_string(nodes.feature_level())
                 + ", and this node serves only from level " + needed + " on.";
  if (!names.empty())
    message += " These nodes have last reported a lower level: " + names
               + ". Restart each of them with release 0.7.0 or later, and without a "
                 "--feature-level below "
               + needed + ", or remove it.";
  return make_error(errc::feature_level_too_low, std::move(message));
}

void level_gate::record_report(node_id node, const node_versions& versions) {
  reported_levels_[node] = membership::supported_feature_level(versions);
}

/// Learners don't count: a halted learner costs no quorum, but it can't take over the leadership,
/// so waiting for it would keep the cluster down.
level_gate::decision level_gate::tick(const membership::nodes_config& nodes,
                                      const std::vector<raft::peer_status>& peers,
                                      std::uint64_t election_ticks) {
  const bool expects_reports = ++waited_ticks_ <= election_ticks;
  decision out;
  bool must_wait = false;
  auto supporting_voters = std::size_t{1}; // The leader.
  for (const auto& each : peers) {
    if (each.learner || each.ticks_since_contact >= election_ticks)
      continue;
    const auto report = reported_levels_.find(each.peer.id);
    const bool has_reported = report != reported_levels_.end();
    const auto level = has_reported
                         ? report->second
                         : membership::supported_feature_level(nodes.find(each.peer.id)->versions);
    const bool is_held = level < membership::feature_level_min;
    must_wait |= is_held || (expects_reports && !has_reported);
    if (each.has_replied && is_held)
      out.held_voters.push_back(each.peer.id);
    else if (each.has_replied)
      ++supporting_voters;
  }
  // Without this quorum, the silent voters could be a held majority, which the raise would halt.
  out.raises_level = !must_wait && supporting_voters > nodes.members().size() / 2;
  return out;
}

} // namespace quorate::driver
