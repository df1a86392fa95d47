// Detects replicas whose data differs although they have applied the same entries.
//
// Each replica records its hash at regular log indexes. Followers periodically send the leader
// their latest recorded hash and their current hash, and the leader compares them with its own. A
// mismatch is only reported: the hashes don't tell which replica is right.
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
    mismatches_.clear();
  }

  /// Returns `state_diverged` if the latest comparison with a replica showed a mismatch, otherwise
  /// `none`. The message is the same as long as the same replicas differ.
  error divergence() const;
  void add_counters(std::vector<counter>& out) const;

private:
  struct mismatch {
    raft::replica replica;
    log_index first_seen_at{};
  };

  std::optional<std::uint64_t> own_hash_at(log_index index) const;
  /// Returns the index at which each current replica was first seen to differ, by name.
  std::map<std::string, log_index> diverged_replicas() const;

  store_context node_;
  std::deque<hash_checkpoint> checkpoints_; ///< Oldest first.
  leader_resend_timer report_timer_;
  std::map<node_id, mismatch> mismatches_;
  std::uint64_t comparison_count_ = 0;
};

} // namespace quorate::driver
