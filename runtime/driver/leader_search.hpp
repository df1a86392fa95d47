// Decides when and where a node sends its next request in search of the leader. A node without a
// log first registers for an id, and then sends heartbeats, whose replies carry its view of the
// cluster.
//
// Thread safety: not thread-safe. Complexity: O(1) a tick, O(members) when a view arrives.
#pragma once

#include "messages/membership.hpp"
#include "runtime/base/random.hpp"
#include "runtime/driver/options.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace quorate::driver {

class leader_search {
public:
  leader_search(const options& settings, base::random rng);

  /// Returns the address to contact if a request is due, and schedules the next request. The delay
  /// is the registration backoff, or the heartbeat interval once the node is registered. Only a
  /// leader's reply can lengthen the delay, so a dead leader is detected equally fast in clusters
  /// of any size.
  std::optional<std::string> take_target_if_request_due(std::uint64_t now_ms, bool registered);

  /// Returns when the next request is due.
  std::uint64_t next_request_ms() const noexcept {
    return next_request_ms_;
  }

  /// Returns the address of the presumed leader, or an empty string if there is none.
  const std::string& presumed_leader() const noexcept {
    return presumed_leader_;
  }

  /// Makes the next request due immediately.
  void request_now(std::uint64_t now_ms);

  /// Directs the next request to the hinted leader.
  void on_leader_hint(const std::string& leader_address, std::uint64_t now_ms);

  /// Handles a hint from the leader itself. Other nodes may know only a former leader, so their
  /// replies are ignored until the next request was sent.
  void on_introduction(const std::string& leader_address, std::uint64_t now_ms);

  /// Handles a reply from the leader: resets the backoff, and directs further requests to `from`.
  /// The leader of a large cluster requests a longer heartbeat interval through `heartbeat_ms`.
  void on_reply(const std::string& from, std::uint64_t now_ms, std::uint64_t heartbeat_ms);

  /// Returns whether a leader replied within the last three heartbeat intervals, which tolerates
  /// two lost heartbeats.
  bool has_recent_reply(std::uint64_t now_ms) const noexcept {
    return last_reply_ms_ && now_ms <= *last_reply_ms_ + leader_liveness_timeout_ms_;
  }

  /// Handles a registration that the leader has queued and will reply to later. The leader may fail
  /// first, so the request is repeated with a growing backoff.
  void on_registration_queued(const std::string& leader, std::uint64_t now_ms);

  /// Gives up on the current target; the next request goes to another address.
  void abandon_target();

  /// Gives up on the presumed leader if its process at `address` has ended. The next request keeps
  /// its time, so that the nodes of a large cluster don't all contact the members at once.
  void on_peer_down(const std::string& address);

  /// Handles a reply that names no leader: tries the next address without backoff, until all
  /// addresses were tried.
  void on_leader_unknown(std::uint64_t now_ms);

  /// Replaces the known member addresses with those in `newest`. The search tries these addresses
  /// in addition to the seeds.
  void on_cluster_view(const membership::view& newest);

private:
  std::string next_target();
  std::uint64_t jittered(std::uint64_t ms);

  const options& options_;
  base::random rng_;
  std::uint64_t next_request_ms_ = 0;
  std::uint64_t last_request_ms_ = 0;
  std::string last_target_;
  std::uint64_t backoff_ms_;
  /// The current retry backoff while the node's registration is queued at the leader.
  std::uint64_t queued_registration_backoff_ms_ = 0;
  std::string presumed_leader_;   ///< The address of the presumed leader.
  bool is_target_hinted_ = false; ///< Whether a hint set `presumed_leader_`, rather than a reply.
  bool has_untried_introduction_ = false;
  std::size_t leaderless_replies_ = 0; ///< Consecutive replies that named no leader.
  /// While a request is sent ahead of schedule, this holds the originally scheduled time, which is
  /// restored afterwards. Otherwise 0.
  std::uint64_t original_next_request_ms_ = 0;
  std::optional<std::uint64_t> last_reply_ms_; ///< When a leader last replied.
  /// How long after its last reply the leader is presumed alive.
  std::uint64_t leader_liveness_timeout_ms_ = 0;
  std::uint32_t unanswered_requests_ = 0; ///< Requests to `presumed_leader_` since its last reply.
  std::vector<std::string> member_addresses_; ///< Member addresses from the latest view.
  std::size_t next_target_index_ = 0;         ///< Round-robin index into members and seeds.
};

} // namespace quorate::driver
