// The invariants that hold between calls of a core. Cheap checks run in every build. Expensive
// checks, including comparisons with the previous call, run if QUORATE_CHECKED is defined: in all
// tests and the simulator.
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
  void check_positions(const core& self) const;
  void check_deeply(const core& self);
  void check_changes(const core& self) const;
  void check_role(const core& self) const;
  void check_leader(const core& self) const;
  void check_peers(const core& self) const;
  void check_configurations(const core& self) const;
  void check_whole_log(const core& self) const;
  void save_state(const core& self);

  // The state after the previous call. Present in every build, so that the layout doesn't depend on
  // compiler flags.
  storage::hard_state state_;
  log_index commit_{};
  log_index applied_{};
  log_index snapshot_index_{};
  log_index last_{};
  storage::write_sequence durable_{};
  std::size_t role_ = 0;
  struct known_match {
    std::uint64_t first_round = 0;
    log_index match{};
  };
  /// The peers' match indexes, if this node led in `state_.current_term`.
  std::map<node_id, known_match> matches_;
  std::uint64_t calls_ = 0;
};

} // namespace quorate::raft
