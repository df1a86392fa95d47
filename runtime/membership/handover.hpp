// Rules that move the vote of a stopping member to a waiting node (docs/internals/adr/0061).
//
// A member that stops gracefully may never return, so it waits for the leader's permission. The
// member and a caught-up learner then exchange their roles. The former member keeps its log, so a
// restart with the same disk needs no snapshot.
//
// Thread safety: pure functions. Complexity: O(members + learners), unless noted.
#pragma once

#include "messages/membership.hpp"
#include "runtime/membership/nodes_config.hpp"
#include "runtime/membership/observations.hpp"

#include <cstdint>
#include <vector>

namespace quorate::membership {

/// From this level on, all replicas know `stop_request`, and a voter can become a learner.
inline constexpr std::uint16_t handover_feature_level = 9;

/// Returns whether the feature level and the policy's settings allow hand-overs. Ignores a pause.
bool allows_handover(const nodes_config& config);

/// Returns whether the row's state, kind and build allow it to take the vote of `member`.
bool may_succeed(const nodes_config& config, node_id member, const node_record& row);

/// Returns whether the member is stopping, or has shut down and hasn't returned at once.
bool is_departing(const nodes_config& config, const observations& observed, node_id member);

/// Returns the departing members in the order of their hand-overs: first those that the quorum
/// can't count on, and the leader last.
std::vector<node_id> departing_members(const nodes_config& config, const observations& observed);

/// Returns how long a node must be healthy before its admission. A stopping member can't wait.
std::uint64_t required_stabilization_ms(const nodes_config& config, const observations& observed);

/// Returns whether the learner is running, but has a fault that prevents its promotion.
bool is_faulty_learner(const observations& observed, node_id learner);

/// Returns a learner that can't take a vote, if the other learners are too few for the departing
/// members. Otherwise returns zero.
node_id learner_useless_for_handover(const nodes_config& config, const observations& observed);

/// Decides whether a stopping replica may exit. `changes_voters` means that a proposed change of
/// the voters isn't complete. O(rows).
stop_reply decide_stop(const nodes_config& config, const observations& observed,
                       const stop_request& request, bool changes_voters);

} // namespace quorate::membership
