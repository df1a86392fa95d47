// The four Raft roles. Role-specific state lives in the role's variant alternative, so stale leader
// state can't be read, and a function that takes a `leader&` can't run on a follower.
//
// Thread safety: none; owned by the core.
#pragma once

#include "messages/raft.hpp"
#include "messages/storage.hpp"
#include "runtime/raft/progress.hpp"
#include "runtime/raft/ready.hpp"
#include "runtime/raft/round_pacer.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <variant>
#include <vector>

namespace quorate::raft {

/// A read that awaits confirmation by a quorum, and its requester.
struct waiting_read {
  read_token token{};
  /// The follower that forwarded the read, or an empty replica for a local read.
  replica requester;
  boot_number requester_boot;
};

/// A batch of reads that a follower has forwarded to its leader in one request.
struct forwarded_reads {
  std::uint64_t id = 0;
  std::uint64_t sent_at_tick = 0;
  std::vector<read_token> tokens;
};

struct follower {
  std::vector<read_token> reads_waiting; ///< Reads not yet forwarded to the leader.
  std::deque<forwarded_reads> reads_in_flight;
  std::size_t pending_read_count = 0; ///< Total number of waiting and in-flight reads.
  log_index accepted_index{};         ///< The last index that was acknowledged to this leader.
};

/// The role of a node that checks whether it could win an election before it increments its term
/// (thesis, 9.6).
struct pre_candidate {
  std::map<node_id, bool> ballots;
};

struct candidate {
  std::map<node_id, bool> ballots;
  /// The candidate's vote for itself counts once this write is durable.
  storage::write_sequence own_vote_write{};
};

/// Reads that are confirmed together when a quorum acknowledges the heartbeat round sent after
/// them.
struct read_batch {
  std::uint64_t heartbeat_round = 0;
  log_index index{};
  std::vector<waiting_read> reads;
};

/// The start time of a heartbeat round. A reply to the round proves that the peer had leader
/// contact at or after that time.
struct heartbeat_round_start {
  std::uint64_t round = 0;
  std::uint64_t tick = 0;
};

/// A leadership transfer in progress (thesis, 3.10).
struct leadership_transfer {
  replica target;
  std::uint64_t started_at_tick = 0;
};

struct leader {
  std::map<node_id, progress> peers; ///< The replication targets, excluding the leader.
  /// The first entry of this term. The commit index is uncertain until this entry commits.
  log_index term_start_index{};
  /// The round number sent with heartbeats and appends, and echoed in replies.
  std::uint64_t heartbeat_round = 0;
  std::uint32_t heartbeat_elapsed = 0;
  std::size_t uncommitted_bytes = 0;
  std::optional<leadership_transfer> active_transfer;
  /// True if the read lease is disabled for the rest of the term. Set after sending `timeout_now`,
  /// because its receiver may be elected at any later time regardless of the lease.
  bool read_lease_disabled = false;
  /// The start times of recent heartbeat rounds. Tracked only if read leases are enabled.
  std::deque<heartbeat_round_start> recent_rounds;
  round_pacer pacer;
  log_index highest_sent_index{}; ///< The highest index sent to any voter.
  /// Reads for which no ReadIndex heartbeat round has started yet.
  std::vector<waiting_read> reads_waiting;
  /// Reads that wait for a quorum to acknowledge their heartbeat round.
  std::deque<read_batch> reads_in_flight;
  std::size_t pending_read_count = 0; ///< Total number of waiting and in-flight reads.
};

using role = std::variant<follower, pre_candidate, candidate, leader>;

} // namespace quorate::raft
