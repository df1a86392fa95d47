// The nodes of a cluster together with those that are announced, and what `member add`, `update`,
// `promote` and `remove` make of them. Pure: `member_list` reads a roster, and makes the cluster's
// target and announcements what they have become here.
#pragma once

#include "etcd/rpc/announcements.hpp"
#include "etcd/rpc/outcome.hpp"

#include <quorate/status.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace quorate::etcd {

/// A member is named by the number of its node, or by the one that `member add` has answered. A
/// change that is refused leaves everything as it was.
class roster {
public:
  roster() = default;
  /// `nodes` aren't older than `announced`. Those that have started or moved since are noted so,
  /// and those that are gone are forgotten.
  roster(nodes_view nodes, std::vector<announcement> announced);

  const nodes_view& nodes() const noexcept {
    return nodes_;
  }
  const std::vector<announcement>& announced() const noexcept {
    return announced_;
  }
  std::uint32_t target() const noexcept {
    return nodes_.policy.target_members;
  }

  // Null: there is none.
  const node_row* find_node(std::uint64_t member) const;
  const node_row* find_node_by_url(const std::vector<std::string>& urls) const;
  const announcement* announcement_of(std::uint64_t member) const;

  std::vector<node_id> voters() const;

  /// Makes room for a member, unless there is some. A learner takes the place of a warm spare.
  outcome add(std::uint64_t number, std::vector<std::string> urls, bool as_learner);
  outcome update(std::uint64_t member, std::vector<std::string> urls);
  /// Makes room for a learner. Whether it has caught up is for the leader to say.
  outcome promote(std::uint64_t member);
  /// Takes back an `add` whose node hasn't started.
  outcome withdraw(std::uint64_t member);

  /// Refuses to remove a live voter while an added member is still waiting for its vote.
  outcome check_removal_of_live(node_id node) const;
  /// Returns the target after the node's removal, which undoes one raise by `add` or `promote`.
  std::uint32_t target_without(node_id node) const;
  /// Applies the result of `target_without`.
  void lower_target(node_id leaving, std::uint32_t new_target);

private:
  /// False: nothing is left to keep of it.
  bool reconcile(announcement& entry) const;
  announcement* find(std::uint64_t member);
  void erase(const announcement& x);
  /// By another one than `member`.
  bool are_urls_taken(const std::vector<std::string>& urls, std::uint64_t member) const;

  std::size_t count(node_role role) const;
  bool awaits_promotion(const announcement& x) const;
  /// Voters, and those that were added to become one.
  std::size_t expected_voters() const;
  bool has_learner_capacity() const;
  /// False: there was room.
  bool ensure_vacancy();

  nodes_view nodes_;
  std::vector<announcement> announced_;
};

} // namespace quorate::etcd
