// The status of a core and its peers.
//
// Thread safety: plain values.
#pragma once

#include "quorate/types.hpp"
#include "messages/raft.hpp"

#include <cstdint>

namespace quorate::raft {

enum class role_kind : std::uint8_t { follower = 1, pre_candidate = 2, candidate = 3, leader = 4 };

/// A core's current state; cheap to copy.
struct status {
  role_kind role = role_kind::follower;
  quorate::term current_term{};
  node_id leader{}; ///< Zero if the leader is unknown.
  log_index commit{};
  log_index applied{};
  log_index durable_index{};
  log_position last_log_position;
  log_index first_index{};    ///< The oldest entry that is still in the log.
  log_index snapshot_index{}; ///< The index of the newest snapshot, or 0.
  /// True if this node leads and has committed an entry of its term, which membership changes and
  /// reads require.
  bool has_committed_in_term = false;
  bool is_transferring_leadership = false;
  config_version active_config{};
  bool joint = false;
  std::uint64_t now_tick = 0; ///< The current time, in ticks since boot.
  /// The node received `not_member`, and doesn't campaign until a leader contacts it.
  bool campaign_suppressed = false;
  /// Ticks without leader contact. A non-leader campaigns when this reaches `election_timeout`.
  std::uint64_t election_elapsed = 0;
  std::uint64_t election_timeout = 0;
  bool is_disk_stuck = false; ///< Pending writes have made no progress for two election timeouts.
};

/// The leader's view of one peer.
struct peer_status {
  replica peer;
  bool learner = false;
  log_index match{};
  /// Ticks since the peer's last reply, or else since the election.
  std::uint64_t ticks_since_contact = 0;
  bool has_replied = false; ///< The peer has replied in this term.
  bool caught_up = false;
  bool is_stalled = false; ///< The peer lags, and has stored no entry for an election timeout.
  std::uint64_t acked_snapshot_bytes = 0; ///< Acknowledged bytes of the snapshot being sent to the
                                          ///< peer.
};

/// Monotonic counters, which higher layers export as metrics.
struct counters {
  std::uint64_t elections = 0; ///< Elections started, excluding pre-votes.
  std::uint64_t elections_won = 0;
  std::uint64_t proposals = 0;
  std::uint64_t proposals_refused = 0;
  /// Messages discarded, for example because they were meant for a different cluster, disk or
  /// incarnation.
  std::uint64_t messages_dropped = 0;
  std::uint64_t pre_removal_messages_refused = 0;
  /// Snapshots requested from the driver because none was in memory.
  std::uint64_t snapshots_requested = 0;
  std::uint64_t snapshots_sent = 0;       ///< Snapshot transfers started.
  std::uint64_t snapshot_chunks_sent = 0; ///< Includes retransmissions.
  std::uint64_t snapshots_installed = 0;
};

} // namespace quorate::raft
