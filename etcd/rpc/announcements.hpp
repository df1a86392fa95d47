// What etcd's operators say of a node before they start it: `member add` and `member update`.
// A node of quorate needs neither, but their procedures wait for the answer, and look at the list.
#pragma once

#include <quorate/types.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::etcd {

/// One key of the cluster's own has them all. There is no such key while there are none.
/// The leader reads it, too (runtime/membership/added_learners.hpp).
inline constexpr auto announcements_key = "_quorate/1/etcd/members";

enum class added_as {
  member,       ///< For a place that was free.
  extra_member, ///< The target was raised for it, and the next removal lowers it again.
  learner,      ///< Until `member promote`.
};

struct announcement {
  std::uint64_t member_id = 0; ///< What `member add` answered; 0: it is of a `member update` alone.
  node_id node{};              ///< None: it hasn't started.
  added_as kind = added_as::member;
  std::string previous_address;  ///< The node's address at `member update`; empty: there was none.
  std::vector<std::string> urls; ///< Where it is going to be reached; none: it is there.
};

/// Whether `urls` are few, and each is `http://` or `https://` before an address for a node.
bool are_peer_urls(const std::vector<std::string>& urls);

/// The `host:port` of a peer's URL.
std::string address_of(const std::string& peer_url);

/// The key's value; empty for none. `cluster`: its number, because a backup takes the key along.
std::string to_text(const std::vector<announcement>& all, std::uint64_t cluster);

/// Leaves out those of another cluster, and lines that aren't any.
std::vector<announcement> parse_announcements(std::string_view text, std::uint64_t cluster);

} // namespace quorate::etcd
