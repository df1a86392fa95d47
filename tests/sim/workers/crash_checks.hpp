// The guarantees about handlers that crash their process (`durable::crash_guard`):
//
// - A poison delivery causes at most `crashes_max` crashes in a row, and one in a shared turn. The
//   row ends if its shard is handed off, or if its handler returns. A crash doesn't count if the
//   process no longer owns the shard, or if its clock is ahead.
// - A healthy delivery is blamed for crashes only if `crashes_max - 2` ownerships have ended while
//   it was counted. A crash by another suspect is no excuse.
//
// Thread safety: not thread-safe. Errors: a broken guarantee is a `violation`.
#pragma once

#include "tests/sim/workers/delivery_checks.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::sim {

class crash_checks {
public:
  crash_checks(const durable_history& history, const delivery_checks& deliveries,
               coverage& situations, std::uint32_t crashes_max)
    : history_(history),
      deliveries_(deliveries),
      situations_(situations),
      crashes_max_(crashes_max) {
    // nop
  }

  // -- the log ------------------------------------------------------------------------------------

  /// An empty `value` is a deletion.
  void on_owner_record(std::uint32_t shard, std::string_view value);
  void on_ownership_ended(std::uint32_t shard);
  void on_dead_letter(const delivery_checks::dead_letter& letter);

  // -- the processes ------------------------------------------------------------------------------

  /// Returns whether the shard's current owner has prepared for a crash of this delivery.
  bool is_counted(std::uint32_t shard, std::size_t command) const;
  void on_crash(std::uint32_t shard, std::size_t command);
  /// Declares that a suspect has crashed the process that owns the shard under `token`.
  void on_crash_by_suspect(revision token) {
    crashed_by_suspects_.insert(token);
  }
  /// Ends the rows of crashes in the shard.
  void on_interference(std::uint32_t shard) {
    shards_[shard].crashes_in_a_row.clear();
  }

private:
  struct crash_row {
    std::uint32_t crashes = 0;
    bool has_shared_crash = false;
  };
  struct shard_state {
    revision token{}; ///< The writer of the latest record.
    std::map<std::pair<std::string, std::uint64_t>, std::uint32_t> recorded_crashes;
    std::set<std::size_t> counted;
    std::set<std::size_t> sharing; ///< The listed deliveries without a counted crash.
    std::map<std::size_t, crash_row> crashes_in_a_row;
  };

  const durable_history& history_;
  const delivery_checks& deliveries_;
  coverage& situations_;
  const std::uint32_t crashes_max_;
  std::map<std::uint32_t, shard_state> shards_;
  std::set<revision> crashed_by_suspects_;
  /// For each delivery, the ownerships that other faults have ended while it was counted.
  std::map<std::size_t, std::uint32_t> interruptions_;
};

} // namespace quorate::sim
