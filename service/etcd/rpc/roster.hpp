// The cluster's nodes plus announced members, and the logic of `member add`, `update_peer_urls`,
// `promote` and `remove`. No I/O: `member_list` reads a roster and writes back its target size and
// announcements.
#pragma once

#include "service/etcd/rpc/announcements.hpp"
#include "service/etcd/rpc/outcome.hpp"

#include <quorate/status.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace quorate::etcd {

/// Members are identified by their etcd member id or by the provisional id from `member add`. A
/// refused change leaves the roster unmodified.
class roster {
public:
  roster() = default;
  /// Reconciles the announcements with `nodes`, which must be at least as recent as the
  /// announcements. Records which nodes have started or changed their address, and drops the
  /// announcements of removed nodes.
  roster(nodes_view nodes, std::vector<member_announcement> announced);

  const nodes_view& nodes() const noexcept {
    return nodes_;
  }
  const std::vector<member_announcement>& announcements() const noexcept {
    return announcements_;
  }
  std::uint32_t target_size() const noexcept {
    return nodes_.policy.target_members;
  }

  // These lookups return null if there is no match.
  const node_row* find_node(std::uint64_t member) const;
  const node_row* find_node_by_url(const std::vector<std::string>& urls) const;
  const member_announcement* announcement_of(std::uint64_t member) const;

  std::vector<node_id> voters() const;

  /// Records a member that is about to start. For a voter, raises the cluster's target size if
  /// there is no vacancy. A learner counts against the limit of warm spares instead.
  outcome add_member(std::uint64_t member_id, std::vector<std::string> urls, bool as_learner);
  outcome update_peer_urls(std::uint64_t member, std::vector<std::string> urls);
  /// Creates a voter vacancy for a learner. The leader decides whether the learner has caught up.
  outcome promote(std::uint64_t member);
  /// Undoes an `add_member` whose node has not started.
  outcome cancel_member_add(std::uint64_t member);

  /// Refuses to remove a live voter while an added member has yet to become a voter.
  outcome check_live_voter_removal(node_id node) const;
  /// Returns the cluster's target size after the node's removal. A removal undoes at most one
  /// increase made by `add_member` or `promote`.
  std::uint32_t target_size_after_removal(node_id node) const;
  /// Lowers the cluster's target size to `new_target`, a result of `target_size_after_removal`.
  void lower_target_size(node_id leaving, std::uint32_t new_target);

private:
  /// Updates an announcement from the node table. Returns false if it is obsolete.
  bool reconcile_announcement(member_announcement& entry) const;
  member_announcement* find_announcement(std::uint64_t member);
  void erase_announcement(const member_announcement& x);
  /// Returns whether a member other than `member` uses one of `urls`.
  bool are_urls_taken(const std::vector<std::string>& urls, std::uint64_t member) const;

  std::size_t count_nodes_with_role(node_role role) const;
  bool awaits_promotion(const member_announcement& x) const;
  /// Counts the voters and the added members that will become voters.
  std::size_t expected_voter_count() const;
  bool has_learner_capacity() const;
  /// Raises the target size unless there is already room for another voter. Returns whether the
  /// target was raised.
  bool ensure_voter_vacancy();

  nodes_view nodes_;
  std::vector<member_announcement> announcements_;
};

} // namespace quorate::etcd
