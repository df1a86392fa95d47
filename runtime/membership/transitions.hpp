// The transition table: one row for each legal change of a node's lifecycle position. No other
// change is legal.
//
// The table is data, so that the controller, the exhaustive tests, the model checks and the
// generated documentation all share it. A row gives the allowed initiators, the node's position
// before and after, and the guards that must hold. *Structural* guards depend only on the config
// and the change, and are checked both on proposal and on apply. *Observed* guards depend on the
// leader's observations, and are checked only on proposal.
#pragma once

#include "quorate/errc.hpp"
#include "quorate/membership.hpp"

#include <array>
#include <cstdint>
#include <string_view>

namespace quorate::membership {

/// A node's lifecycle position in the transition table.
enum class position : std::uint8_t {
  no_cluster = 0, ///< The node itself is unprovisioned.
  unknown = 1,    ///< Not in the nodes config, and never was.
  removed = 2,    ///< Permanently removed from the nodes config.
  auto_join_outsider = 3,
  auto_join_learner = 4,
  member_voter = 5,
  standby_outsider = 6,
  /// The row's state is `auto_join`, but the node is an outgoing voter until the joint change
  /// completes.
  auto_join_leaving = 7,
  standby_leaving = 8,
  removed_leaving = 9,
  whole_cluster = 10, ///< A placeholder for cluster-wide events, such as a policy change.
};

inline constexpr std::array<position, 11> all_positions{
  position::no_cluster,         position::unknown,           position::removed,
  position::auto_join_outsider, position::auto_join_learner, position::member_voter,
  position::standby_outsider,   position::auto_join_leaving, position::standby_leaving,
  position::removed_leaving,    position::whole_cluster};

/// Returns a name such as `auto_join/learner` or `removed`.
std::string_view to_string(position x) noexcept;

/// Returns whether the node votes only in the outgoing half of a joint configuration.
constexpr bool is_leaving_position(position x) noexcept {
  return x == position::auto_join_leaving || x == position::standby_leaving
         || x == position::removed_leaving;
}

/// A named precondition of a transition, with its own refusal code.
enum class guard : std::uint8_t {
  none = 0,
  // -- structural ---------------------------------------------------------------------------------
  protocol_overlaps, ///< The node shares a protocol version with the cluster.
  node_name_unused,
  storage_id_unused,
  named_by_operator,      ///< An operator requested the change and named this node.
  member_count_unchanged, ///< The number of members is unchanged.
  /// After the change, members plus learners don't exceed `replica_capacity`. An operator may add
  /// one more learner.
  room_for_learner,
  feature_level,        ///< The node understands the cluster's feature level.
  at_most_target_size,  ///< After the change, the member count doesn't exceed the target.
  at_least_target_size, ///< After the change, the member count is still at least the target.
  member_remains,       ///< At least one member remains.
  min_members,          ///< The member count doesn't drop below `min_members`, unless forced.
  target_in_range,      ///< The target member count is between 1 and 9.
  target_odd,           ///< The target is odd, or even targets are allowed.
  disk_lost,            ///< The node's disk is marked as lost, either already or by this change.
  policy_in_range,      ///< Every setting is in range.
  lease_duration_unchanged, ///< `lease_ms` is unchanged.
  pause_in_range,           ///< The pause lasts 1 ms to 24 h.
  // -- observed -----------------------------------------------------------------------------------
  storage_empty,    ///< The node that is provisioned has nothing on its disk.
  no_cluster_known, ///< No reachable seed has a cluster.
  cluster_name_same,
  fingerprint_same, ///< The node's cluster fingerprint matches, or the node's storage is empty.
  /// The node has been healthy for at least `stabilization_ms`. If an operator names the node, or a
  /// member is stopping, recent contact is enough.
  node_stable,
  node_knows_latest_record, ///< The node has seen the latest version of its own record.
  caught_up,                ///< The learner is live and has caught up with the leader's log.
  live_quorum,              ///< A majority of the resulting voters is live.
  live_quorum_before,       ///< A majority of the current voters is live.
  /// The learner is unreachable or lags without progress for `transition_timeout`, or a better
  /// candidate needs its slot (`learner_to_evict`).
  learner_stuck,
  /// The member has been unresponsive or hasn't kept up for `replace_after_ms`, has lost its disk,
  /// or is in a zone with too many voters (zones.hpp).
  member_replaceable,
  /// The member is stopping or has shut down (handover.hpp), or a settled leader finds it in a zone
  /// with too many voters.
  member_yields,
  replacement_on, ///< Automatic replacement is enabled (`replace_after_ms` is not zero).
  leader_settled, ///< The leader has been leading for at least `leader_settle_ms`.
  /// The eviction budget allows the replacement (`is_within_eviction_budget`).
  eviction_budget_left,
  not_the_leader,
  /// The node that previously had this name has been unresponsive long enough to be presumed dead,
  /// or has no disk and has shut down, or is a worker whose address the new worker has taken over.
  old_identity_dead,
  not_paused,       ///< Automation isn't paused.
  outsider_expired, ///< The outsider has been absent for `outsider_expiry_ms`.
  not_a_worker,     ///< The node doesn't have the role `worker`.
  memory_fits,      ///< The learner doesn't fill the store (memory_capacity.hpp).
                    /// No in-memory node takes a voter position that is reserved for a durable node
                    /// (node_kinds.hpp).
  durable_voters_preserved,
  /// A node of another kind doesn't take the name of a replica or of a durable node.
  kind_matches,
};

/// Returns the error code for a failure of the guard.
errc refusal_code_of(guard g) noexcept;
std::string_view to_string(guard g) noexcept;

/// Returns whether the guard depends only on the config and the change.
constexpr bool is_structural_guard(guard g) noexcept {
  return g < guard::storage_empty;
}

/// The set of initiators that may cause an event.
struct initiator_set {
  std::uint8_t bits = 0;

  constexpr bool has(initiator source) const noexcept {
    return (bits & (1U << static_cast<unsigned>(source))) != 0;
  }
};

/// A table row: `event` moves a node between two positions if an allowed initiator requests it and
/// all guards hold. A member whose disk is lost moves to `removed` where other members move to
/// `auto_join` or `standby`. Nodes that move along with the subject, such as a replacing learner,
/// have separate rows.
struct transition_rule {
  lifecycle_event event = lifecycle_event::provision;
  position from = position::unknown;
  position to = position::unknown;
  initiator_set allowed_initiators;
  /// The rule applies only if the cluster has at least this feature level before or after the
  /// change.
  std::uint16_t feature_level = 1;
  std::array<guard, 8> guards{}; ///< In evaluation order, padded with `none`.
};

namespace table_words {

using e = lifecycle_event;
using p = position;
using g = guard;

inline constexpr initiator_set op{1U << static_cast<unsigned>(initiator::operator_)};
inline constexpr initiator_set policy{1U << static_cast<unsigned>(initiator::policy)};
inline constexpr initiator_set operator_or_policy{op.bits | policy.bits};
inline constexpr initiator_set node{1U << static_cast<unsigned>(initiator::node)};

} // namespace table_words

// clang-format off
inline constexpr auto lifecycle_table = [] {
  using namespace table_words;
  return std::array{
    transition_rule{e::provision,     p::no_cluster,         p::member_voter,       op,     1, {g::storage_empty, g::no_cluster_known, g::target_in_range, g::target_odd}},

    transition_rule{e::register_node, p::unknown,            p::auto_join_outsider, node,   1, {g::cluster_name_same, g::fingerprint_same, g::protocol_overlaps, g::node_name_unused, g::storage_id_unused}},
    transition_rule{e::register_node, p::unknown,            p::standby_outsider,   node,   1, {g::cluster_name_same, g::fingerprint_same, g::protocol_overlaps, g::node_name_unused, g::storage_id_unused}},

    transition_rule{e::admit,         p::auto_join_outsider, p::auto_join_learner,  policy, 1, {g::not_a_worker, g::room_for_learner, g::feature_level, g::node_stable, g::node_knows_latest_record, g::not_paused, g::memory_fits}},
    transition_rule{e::admit,         p::auto_join_outsider, p::auto_join_learner,  op,     6, {g::named_by_operator, g::not_a_worker, g::feature_level, g::node_stable, g::node_knows_latest_record, g::room_for_learner, g::memory_fits}},
    transition_rule{e::promote,       p::auto_join_learner,  p::member_voter,       policy, 1, {g::at_most_target_size, g::caught_up, g::live_quorum, g::not_paused, g::durable_voters_preserved}},
    transition_rule{e::give_up,       p::auto_join_learner,  p::auto_join_outsider, policy, 1, {g::learner_stuck, g::not_paused}},
    transition_rule{e::give_up,       p::auto_join_learner,  p::auto_join_outsider, op,     6, {g::named_by_operator}},

    transition_rule{e::replace,       p::member_voter,       p::auto_join_outsider, policy, 1, {g::member_count_unchanged, g::replacement_on, g::member_replaceable, g::leader_settled, g::eviction_budget_left, g::live_quorum, g::not_paused, g::durable_voters_preserved}},
    transition_rule{e::replace,       p::member_voter,       p::auto_join_outsider, op,     1, {g::named_by_operator, g::member_count_unchanged, g::live_quorum, g::live_quorum_before}},
    transition_rule{e::replace,       p::member_voter,       p::standby_outsider,   op,     1, {g::named_by_operator, g::member_count_unchanged, g::live_quorum, g::live_quorum_before}},
    transition_rule{e::replace,       p::member_voter,       p::removed,            op,     1, {g::named_by_operator, g::member_count_unchanged, g::live_quorum, g::live_quorum_before}},
    transition_rule{e::replace,       p::member_voter,       p::removed,            policy, 2, {g::member_count_unchanged, g::replacement_on, g::disk_lost, g::eviction_budget_left, g::live_quorum, g::not_paused, g::durable_voters_preserved}},
    transition_rule{e::replace,       p::member_voter,       p::auto_join_learner,  policy, 9, {g::member_count_unchanged, g::member_yields, g::live_quorum, g::not_paused, g::durable_voters_preserved}},
    transition_rule{e::replace,       p::auto_join_learner,  p::member_voter,       operator_or_policy,   1, {g::member_count_unchanged, g::caught_up}},

    transition_rule{e::release,       p::member_voter,       p::auto_join_outsider, policy, 1, {g::at_least_target_size, g::not_the_leader, g::live_quorum, g::not_paused}},
    transition_rule{e::release,       p::member_voter,       p::removed,            policy, 2, {g::disk_lost, g::at_least_target_size, g::live_quorum, g::not_paused}},

    transition_rule{e::park,          p::auto_join_outsider, p::standby_outsider,   op,     1, {g::named_by_operator}},
    transition_rule{e::park,          p::auto_join_learner,  p::standby_outsider,   op,     1, {g::named_by_operator}},
    transition_rule{e::park,          p::member_voter,       p::standby_outsider,   op,     1, {g::named_by_operator, g::member_remains, g::min_members, g::live_quorum}},
    transition_rule{e::park,          p::member_voter,       p::removed,            op,     2, {g::named_by_operator, g::disk_lost, g::member_remains, g::min_members, g::live_quorum}},
    transition_rule{e::park,          p::auto_join_learner,  p::member_voter,       op,     1, {g::member_count_unchanged, g::caught_up}},

    transition_rule{e::activate,      p::standby_outsider,   p::auto_join_outsider, op,     1, {g::named_by_operator}},

    transition_rule{e::remove,        p::auto_join_outsider, p::removed,            op,     1, {g::named_by_operator}},
    transition_rule{e::remove,        p::auto_join_outsider, p::removed,            policy, 4, {g::feature_level, g::outsider_expired, g::not_paused}},
    transition_rule{e::remove,        p::auto_join_learner,  p::removed,            op,     1, {g::named_by_operator}},
    transition_rule{e::remove,        p::member_voter,       p::removed,            op,     1, {g::named_by_operator, g::member_remains, g::min_members, g::live_quorum}},
    transition_rule{e::remove,        p::standby_outsider,   p::removed,            op,     1, {g::named_by_operator}},
    transition_rule{e::remove,        p::auto_join_learner,  p::member_voter,       op,     1, {g::member_count_unchanged, g::caught_up}},

    transition_rule{e::reconfigure,   p::auto_join_learner,  p::member_voter,       op,     1, {g::named_by_operator, g::caught_up, g::live_quorum, g::live_quorum_before}},
    transition_rule{e::reconfigure,   p::member_voter,       p::auto_join_outsider, op,     1, {g::member_remains, g::min_members, g::live_quorum, g::live_quorum_before}},
    transition_rule{e::reconfigure,   p::member_voter,       p::removed,            op,     2, {g::disk_lost, g::member_remains, g::min_members, g::live_quorum, g::live_quorum_before}},

    transition_rule{e::re_register,   p::unknown,            p::auto_join_outsider, node,   2, {g::cluster_name_same, g::fingerprint_same, g::protocol_overlaps, g::node_name_unused, g::storage_id_unused}},
    transition_rule{e::re_register,   p::unknown,            p::standby_outsider,   node,   2, {g::cluster_name_same, g::fingerprint_same, g::protocol_overlaps, g::node_name_unused, g::storage_id_unused}},
    transition_rule{e::re_register,   p::member_voter,       p::member_voter,       node,   2, {g::disk_lost, g::kind_matches, g::old_identity_dead, g::live_quorum}},
    transition_rule{e::re_register,   p::auto_join_outsider, p::removed,            node,   2, {g::kind_matches, g::old_identity_dead}},
    transition_rule{e::re_register,   p::auto_join_learner,  p::removed,            node,   2, {g::kind_matches, g::old_identity_dead}},
    transition_rule{e::re_register,   p::standby_outsider,   p::removed,            node,   2, {g::kind_matches, g::old_identity_dead}},

    transition_rule{e::update,        p::auto_join_outsider, p::auto_join_outsider, node,   2, {g::protocol_overlaps}},
    transition_rule{e::update,        p::auto_join_learner,  p::auto_join_learner,  node,   2, {g::protocol_overlaps, g::feature_level}},
    transition_rule{e::update,        p::member_voter,       p::member_voter,       node,   2, {g::protocol_overlaps, g::feature_level}},
    transition_rule{e::update,        p::standby_outsider,   p::standby_outsider,   node,   2, {g::protocol_overlaps}},

    transition_rule{e::set_target,    p::whole_cluster,      p::whole_cluster,      op,     1, {g::target_in_range, g::target_odd}},
    transition_rule{e::set_policy,    p::whole_cluster,      p::whole_cluster,      op,     1, {g::target_in_range, g::target_odd, g::policy_in_range, g::lease_duration_unchanged}},
    transition_rule{e::pause,         p::whole_cluster,      p::whole_cluster,      op,     1, {g::pause_in_range}},
    transition_rule{e::resume,        p::whole_cluster,      p::whole_cluster,      op,     1, {}},

    transition_rule{e::leave,         p::auto_join_leaving,  p::auto_join_outsider, policy, 1, {}},
    transition_rule{e::leave,         p::auto_join_leaving,  p::auto_join_learner,  policy, 9, {}},
    transition_rule{e::leave,         p::standby_leaving,    p::standby_outsider,   policy, 1, {}},
    transition_rule{e::leave,         p::removed_leaving,    p::removed,            policy, 1, {}},
  };
}();
// clang-format on

/// A view of a transition table. Tests use modified tables to show that each row and guard is
/// needed.
struct transition_table_view {
  const transition_rule* rows = lifecycle_table.data();
  std::size_t size = lifecycle_table.size();

  const transition_rule* begin() const noexcept {
    return rows;
  }
  const transition_rule* end() const noexcept {
    return rows + size;
  }
};

/// Returns `lifecycle_table`, or a deliberately faulty variant during mutation testing in a checked
/// build.
transition_table_view active_transition_table();

} // namespace quorate::membership
