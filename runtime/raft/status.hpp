// What a core says of itself and of its peers.
//
// Thread safety: plain values.
#pragma once

#include "quorate/types.hpp"
#include "messages/raft.hpp"

#include <cstdint>

namespace quorate::raft {

enum class role_kind : std::uint8_t { follower = 1, pre_candidate = 2, candidate = 3, leader = 4 };

/// What a core is at the moment. Cheap: a copy of a few numbers.
struct status {
  role_kind role = role_kind::follower;
  quorate::term current_term{};
  node_id leader{}; ///< None: unknown.
  log_index commit{};
  log_index applied{};
  log_index durable{};
  log_position last;
  log_index first{};               ///< The oldest entry that is still in the log.
  log_index snapshot{};            ///< Of the newest one; 0: none.
  bool own_term_committed = false; ///< Leader only: membership changes and reads are possible.
  bool transferring = false;
  config_version active_config{};
  bool joint = false;
  std::uint64_t now = 0;            ///< In ticks since boot.
  bool campaign_suppressed = false; ///< Was told that it takes no part in consensus: doesn't
                                    ///< campaign until a leader speaks to it.
  std::uint64_t election_elapsed = 0; ///< Ticks of silence: whoever doesn't lead campaigns when it
                                      ///< reaches the timeout.
  std::uint64_t election_timeout = 0;
  bool is_disk_stuck = false; ///< It has owed an answer for two election timeouts.
};

/// What a leader knows of one peer.
struct peer_status {
  replica peer;
  bool learner = false;
  log_index match{};
  std::uint64_t ticks_since_contact = 0; ///< Since its last reply of any kind; counted from the
                                         ///< election on.
  bool contacted = false;                ///< It has replied in this term.
  bool caught_up = false;
  bool is_stalled = false; ///< It lacks entries, and has stored none for an election timeout.
  std::uint64_t snapshot_bytes = 0; ///< It has so much of the image that is on its way to it.
};

/// Counters that only rise; exported by later layers.
struct counters {
  std::uint64_t elections = 0; ///< Real ones, not pre-votes.
  std::uint64_t leaderships = 0;
  std::uint64_t proposals = 0;
  std::uint64_t proposals_refused = 0;
  std::uint64_t messages_dropped = 0; ///< They didn't fit this node's cluster, storage or boot.
  std::uint64_t floor_refusals = 0;
  std::uint64_t snapshots_wanted = 0;     ///< Asked of the driver, because the last was released.
  std::uint64_t snapshots_sent = 0;       ///< Begun; each goes in parts.
  std::uint64_t snapshot_chunks_sent = 0; ///< Repeated ones included.
  std::uint64_t snapshots_installed = 0;
};

} // namespace quorate::raft
