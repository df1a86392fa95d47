// Checks the invariants that must hold between calls to a Raft core. Cheap checks run in every
// build. Expensive checks, including comparisons with the state after the previous call, run if
// QUORATE_CHECKED is defined, as in all tests and the simulator.
//
// The simulator checks the cluster-wide invariants.
//
// Thread safety: none; owned by the core.
#pragma once

#include "messages/raft.hpp"
#include "messages/storage.hpp"

#include <cstdint>
#include <map>

namespace quorate::raft {

class core;

class invariants {
public:
  /// Called at the end of every mutating public method.
  void check(const core& self);

private:
  void check_log_index_order(const core& self) const;
  void run_expensive_checks(const core& self);
  void check_against_previous_state(const core& self) const;
  void check_role(const core& self) const;
  void check_leader(const core& self) const;
  void check_peers(const core& self) const;
  void check_configurations(const core& self) const;
  void check_whole_log(const core& self) const;
  void save_state(const core& self);

  // The state after the previous call. Present in every build, so that the layout doesn't depend on
  // compiler flags.
  storage::hard_state previous_hard_state_;
  log_index previous_commit_{};
  log_index previous_applied_{};
  log_index previous_snapshot_index_{};
  log_index previous_last_index_{};
  storage::write_sequence previous_durable_write_{};
  std::size_t previous_role_index_ = 0;
  struct saved_peer_match {
    std::uint64_t first_round = 0;
    log_index match{};
  };
  /// The peers' match indexes after the previous call. Empty unless this node was the leader.
  std::map<node_id, saved_peer_match> previous_peer_matches_;
  std::uint64_t check_count_ = 0;
};

} // namespace quorate::raft
