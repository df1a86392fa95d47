// Announcements record `member add` and `member update` requests, which etcd operators issue before
// starting a node. quorate needs neither, but etcd tooling expects the member list to reflect them.
#pragma once

#include <quorate/types.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::etcd {

/// The internal key that stores all announcements; absent if there are none. The leader also reads
/// it (runtime/membership/added_learners.hpp).
inline constexpr auto member_announcements_key = "_quorate/1/etcd/members";

enum class member_addition_kind {
  member, ///< A voter that was added while the cluster was below its target size.
  /// A voter whose addition raised the cluster's target size. The next removal lowers the target
  /// again.
  extra_member,
  learner, ///< Stays a learner until `member promote`.
};

struct member_announcement {
  /// The id returned by `member add`; 0 if the announcement comes only from `member update`.
  std::uint64_t member_id = 0;
  node_id node{}; ///< Zero until the node has started.
  member_addition_kind kind = member_addition_kind::member;
  std::string previous_address;       ///< The node's address before `member update`, or empty.
  std::vector<std::string> peer_urls; ///< The expected peer URLs; cleared once the node uses them.
};

/// Returns whether `urls` holds 1 to 8 URLs of the form `http(s)://host:port`.
bool are_valid_peer_urls(const std::vector<std::string>& urls);

/// Returns the `host:port` part of a peer URL.
std::string address_of(const std::string& peer_url);

/// Serializes the announcements; empty if there are none. Includes the cluster id, because a
/// restored backup carries the key into another cluster.
std::string format_announcements(const std::vector<member_announcement>& all,
                                 std::uint64_t cluster);

/// Parses the key's value. Skips malformed lines and another cluster's announcements.
std::vector<member_announcement> parse_announcements(std::string_view text, std::uint64_t cluster);

} // namespace quorate::etcd
