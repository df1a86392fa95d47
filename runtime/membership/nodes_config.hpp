// The nodes config: the replicated, versioned list of nodes and their states. The voters, the
// learners and the Raft configuration are derived from it.
//
// Invariants (checked after every change in O(rows changed); in full by `check_invariants`):
// - A node is an incoming voter if and only if its state is `member`, and a learner if and only if
//   its `learner` flag is set.
// - A change affects only the nodes that it names, and members that a reconfiguration drops.
// - A node becomes `standby` only if an operator names it, or if it takes over the name of a
//   standby node.
// - A node is removed only by an operator, after losing its disk, or as a long-absent outsider.
// - Each entry increments the version. There is always at least one member. Ids are never reused.
//
// Thread safety: none; each owner has its own copy.
#pragma once

#include "quorate/result.hpp"
#include "messages/membership.hpp"
#include "runtime/membership/apply_rules.hpp"
#include "runtime/membership/transitions.hpp"

#include <cstddef>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::membership {

/// One node's change of lifecycle position, for example from learner to voter.
struct move {
  node_id id{};
  position from = position::unknown;
  position to = position::unknown;

  friend bool operator==(const move& a, const move& b) {
    return a.id == b.id && a.from == b.from && a.to == b.to;
  }
};

class nodes_config {
public:
  /// Creates an empty config for a node without a cluster: version 0, no rows.
  nodes_config() = default;

  /// Builds a config from a saved table. Returns `malformed` if the table breaks an invariant.
  static result<nodes_config> load(const nodes_table& from);
  nodes_table to_table() const;

  // -- accessors: O(log rows) unless noted --------------------------------------------------------

  config_version version() const noexcept {
    return version_;
  }
  const cluster_identity& identity() const noexcept {
    return identity_;
  }
  const membership_policy& policy() const noexcept {
    return policy_;
  }
  node_id next_id() const noexcept {
    return next_id_;
  }
  std::uint64_t log_time_ms() const noexcept {
    return log_time_ms_;
  }
  const std::map<node_id, node_record>& rows() const noexcept {
    return rows_;
  }
  const std::set<node_id>& members() const noexcept {
    return members_;
  }
  const std::set<node_id>& learners() const noexcept {
    return learners_;
  }
  /// Returns the number of parked nodes (state `standby`).
  std::size_t parked_count() const noexcept {
    return parked_count_;
  }
  const std::vector<raft::replica>& outgoing_voters() const noexcept {
    return outgoing_voters_;
  }
  bool is_joint() const noexcept {
    return !outgoing_voters_.empty();
  }
  digest current_digest() const noexcept {
    return digest{rows_digest_ + metadata_digest()};
  }
  /// Returns the last config version that changed the member set or a member's row, so a node that
  /// knows this version has a current member list. Not replicated: `load` sets it to the loaded
  /// version.
  config_version last_member_change() const noexcept {
    return last_member_change_;
  }
  const std::deque<transition>& history() const noexcept {
    return history_;
  }
  const std::deque<transition>& registration_history() const noexcept {
    return registration_history_;
  }
  const std::deque<tombstone>& tombstones() const noexcept {
    return tombstones_;
  }
  /// Returns the log times of the automatic member replacements that still count against the
  /// eviction budget.
  const std::deque<std::uint64_t>& eviction_times_ms() const noexcept {
    return eviction_times_ms_;
  }

  /// Returns the latest pause of membership automation, even if it has expired. See
  /// `remaining_pause_ms` for the time left.
  const automation_pause& pause() const noexcept {
    return pause_;
  }

  /// Returns the labels by node id. Nodes without labels are omitted.
  const std::map<node_id, node_labels>& labels() const noexcept {
    return labels_;
  }
  /// Returns empty labels for a node that has none.
  const node_labels& labels_of(node_id id) const;

  /// Returns null if the node has no row.
  const node_record* find(node_id id) const;
  /// Returns the row with this name, or null. Ignores rows whose disk is lost, because their name
  /// has passed to the re-registered node.
  const node_record* find_by_name(std::string_view name) const;
  const node_record* find_by_storage_id(const storage_id& storage) const;
  const transition* find_transition_by_op(const op_id& op) const;
  /// Returns the tombstone of a removed node, or null. Only recent removals have tombstones, and
  /// outsiders that expired have none. O(tombstones).
  const tombstone* find_tombstone(node_id id) const;
  /// Returns the node's name for a message, or its id if it has no row.
  std::string name_or_id(node_id id) const;

  position position_of(node_id id) const;
  node_role role_of(node_id id) const;
  /// Returns the lowest `feature_level` of the members and learners, at least 1. Never decreases,
  /// because nodes with a lower level aren't admitted. O(1).
  std::uint16_t feature_level() const noexcept {
    return feature_level_;
  }
  apply_rules rules() const {
    return rules_at_level(feature_level());
  }
  /// Returns the feature level for the given members and learners, with `changed` overriding their
  /// rows.
  std::uint16_t feature_level_for_nodes(const std::set<node_id>& members,
                                        const std::set<node_id>& learners,
                                        const std::vector<node_record>& changed) const;
  /// Derives the Raft configuration from the rows. O(members + learners).
  raft::configuration configuration() const;

  /// Returns the outgoing voters of the joint configuration that leads to `members_after`; empty if
  /// the change is not joint. O(members).
  std::vector<raft::replica> outgoing_voters_for_change(
    const std::set<node_id>& members_after) const;

  // -- change -------------------------------------------------------------------------------------

  /// Fills in a draft's derived fields: base, digests and configuration. O(rows changed + members).
  delta finalize_delta(delta draft) const;

  /// Returns the changes of lifecycle position that the delta causes. O(rows changed).
  std::vector<move> moves_of(const delta& change) const;

  /// Applies a delta atomically. Errors: `base_differs`, or the refusal of a structural guard.
  /// Deltas are checked before they are proposed, so refusing a committed delta means that the
  /// caller broke an invariant.
  result<transition> apply(const delta& change);

  /// Checks every invariant on every row. O(rows).
  void check_invariants() const;

private:
  std::uint64_t metadata_digest() const;
  void put_row(const node_record& row);
  void put_labels(const node_labels& labels);
  void drop_row(node_id id, const operation& op);
  void remove_from_name_index(const node_record& row);
  void add_to_history(const transition& done);
  result<void> check_disk_lost_flags(const delta& change) const;
  transition make_history_record(const delta& change, const std::vector<move>& moves) const;
  void check_moves_applied(const delta& change, const std::vector<move>& moves) const;

  config_version version_{};
  cluster_identity identity_;
  membership_policy policy_;
  node_id next_id_{1};
  std::uint64_t log_time_ms_ = 0;
  std::map<node_id, node_record> rows_;
  // The labels of each node. They contribute to `rows_digest_`.
  std::map<node_id, node_labels> labels_;
  std::map<std::string, node_id, std::less<>> ids_by_name_;
  std::map<storage_id, node_id> ids_by_storage_;
  std::set<node_id> members_;
  std::set<node_id> learners_;
  std::uint16_t feature_level_ = 1;
  std::size_t parked_count_ = 0;
  config_version last_member_change_{};
  std::vector<raft::replica> outgoing_voters_;
  // The sum of the rows' digests, so it is order-independent and can be updated incrementally.
  std::uint64_t rows_digest_ = 0;
  std::deque<transition> history_;
  std::deque<transition> registration_history_;
  std::deque<tombstone> tombstones_;
  std::deque<std::uint64_t> eviction_times_ms_;
  automation_pause pause_;
};

/// Returns the node's lifecycle position (such as voter or learner) according to its row alone,
/// ignoring any joint configuration.
position position_of(const node_record& row) noexcept;

} // namespace quorate::membership
