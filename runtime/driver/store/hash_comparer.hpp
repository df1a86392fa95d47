// Detects replicas whose data differs although they have applied the same entries.
//
// Each replica records its hash at regular log indexes. Followers periodically send the leader
// their latest recorded hash and their current hash, and the leader compares them with its own. A
// follower that differs from a majority of the voters becomes `replica_condition::diverged`. A
// leader that differs from such a majority transfers its leadership, and its successor compares the
// hashes again. Without a majority, a mismatch is only reported.
//
// Thread safety: none; owned by the driver. `on_applied`, `tick` and `add_counters` require a log.
#pragma once

#include "messages/node.hpp"
#include "runtime/driver/store/leader_reminder.hpp"
#include "runtime/driver/store/store_context.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::driver {

class hash_comparer {
public:
  explicit hash_comparer(store_context node) : node_(node) {}

  /// Call it when the state machine is created or replaced.
  void on_state_replaced() {
    checkpoints_.clear();
  }
  void on_applied(log_index index);
  void tick();
  void receive(const hash_report& report);
  /// The next leader compares the hashes again.
  void on_deposed() {
    comparisons_.clear();
  }

  /// Returns `is_receiver_diverged` for a message to the peer.
  std::optional<bool> result_for(const raft::replica& peer) const;
  /// Adopts the message's `is_receiver_diverged`. Returns true if this replica has just become
  /// diverged.
  bool accept_result(const raft::envelope& message);
  bool is_diverged() const noexcept {
    return node_.has_log() && node_.local_replica().is_diverged;
  }
  /// Returns whether this leader is in the minority, and hasn't tried a transfer recently.
  bool is_transfer_due() const;
  /// Records an attempt to transfer the leadership. Returns the candidates that differ from this
  /// leader.
  std::vector<node_id> start_transfer(std::vector<node_id> candidates);

  /// Returns `state_diverged` if this replica is diverged, or the latest comparison with a replica
  /// showed a mismatch, otherwise `none`. The message is the same as long as the same replicas
  /// differ.
  error divergence() const;
  void add_counters(std::vector<counter>& out) const;

private:
  struct comparison {
    raft::replica replica;
    bool differs = false;
    log_index index{}; ///< The first index with a mismatch, or else the last index with a match.
  };

  const comparison* find(const raft::replica& peer) const;

  std::optional<std::uint64_t> own_hash_at(log_index index) const;
  /// Returns the index at which each current replica was first seen to differ, by name.
  std::map<std::string, log_index> diverged_replicas() const;

  store_context node_;
  std::deque<hash_checkpoint> checkpoints_; ///< Oldest first.
  leader_resend_timer report_timer_;
  std::map<node_id, comparison> comparisons_;
  std::uint64_t next_transfer_ms_ = 0;
  std::uint64_t comparison_count_ = 0;
};

} // namespace quorate::driver
