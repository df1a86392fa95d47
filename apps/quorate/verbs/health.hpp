// Whether a cluster is as it should be: what its nodes say of themselves, beside what its leader
// says of them. Only what was heard after the question counts: a member whose disk was taken away a
// second ago is missing now. Pure, apart from `ask_nodes`.
#pragma once

#include "quorate/explain.hpp"
#include "quorate/health.hpp"
#include "quorate/status.hpp"
#include "apps/quorate/command/access.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::app {

/// What was heard.
struct answers {
  /// Of each node that was asked itself, by its id.
  std::map<node_id, result<node_status>> said;
  /// Which members have written to their disks what the leader sent them because it was asked.
  /// None: it is of a build that doesn't know the question.
  std::optional<health_report> proof;
};

/// Asks members and learners at their addresses, and their leader about them, all at the same time:
/// 32 of them at most, each of whom costs a connection. Outsiders have no log that could lag, and
/// there may be thousands. Errors: those of the leader.
result<answers> ask_nodes(cluster_access& cluster, const nodes_view& view);

/// One word for a node: `ok`, `halted`, `silent` if it doesn't answer, or doesn't write what its
/// leader sends it, `lost`, `loading`, `diverged`, `lagging`, `disk_hangs`, `disk_slow`,
/// `disk_low`, `disk_none`, `memory_low`, `mistaken` if another node answers at its address, or one
/// on an empty disk; `-` if it wasn't asked.
std::string health_of(const node_row& row, const answers& replies);

/// Entries that the leader has committed and the node hasn't applied. None: nobody knows.
std::optional<std::uint64_t> lag_of(node_id node, const nodes_view& view, const answers& replies);

struct cluster_health {
  std::uint32_t members = 0;
  std::uint32_t members_live = 0;
  /// Members that may die more, and a majority is still there. Negative: there is none now.
  std::int64_t tolerates = 0;
  std::vector<node_id> members_down;
  std::uint16_t feature_level = 0;  ///< The lowest of members and learners.
  std::uint64_t term = 0;           ///< The newest that was heard of; 0: nobody said.
  std::vector<std::string> reasons; ///< Why it is degraded, a sentence each; empty: it isn't.
  /// What holds now, and most probably isn't meant: a sentence each.
  std::vector<std::string> warnings;
  /// The zones whose failure would now lose the quorum. Unset unless every voter has a zone.
  std::optional<std::vector<std::string>> critical_zones;
};

/// `page`: with all that take part.
cluster_health health_of_cluster(const nodes_page& page, const membership_plan& plan,
                                 const answers& replies);

/// Returns the certificates of the members and learners.
std::vector<node_certificates> certificates_of_replicas(const nodes_view& view,
                                                        const answers& replies);

} // namespace quorate::app
