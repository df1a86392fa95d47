// The database's administrator in `simulate_database`, who works while hosts run and tells nobody.
//
// Thread safety: not thread-safe.
#pragma once

#include "tests/sim/database/stores.hpp"

#include <cstdint>
#include <functional>

namespace quorate::sim {

class simulated_administrator {
public:
  simulated_administrator(simulated_stores& stores, base::random rng, std::uint64_t evict_after_ms);

  /// Starts a task, unless a task is running.
  void work();

private:
  enum class table : std::uint8_t { exports, partitions, states, superseded };
  static constexpr std::uint64_t table_count = 4;

  void copy_table(table which, const durable::memory_tables& source);
  /// Ends the current task with `last_step` after the delay.
  void finish_after(std::uint64_t delay_ms, const char* task, std::function<void()> last_step);

  // -- tasks that lose nothing
  void restore_table_by_table();
  void truncate_and_refill();
  void detach_table_partition();
  void add_constraint();
  void fail_over_with_short_lag();
  void move_to_subscriber();
  void overwrite_resident_rows();

  // -- tasks that may lose states
  void fail_over_to_dump();
  void restore_only_states();
  void truncate();

  simulated_stores& stores_;
  base::random rng_;
  const std::uint64_t evict_after_ms_;
  const bool may_lose_;
  /// A replica could keep an overwritten row that the primary no longer has, so a run has either
  /// such rows or failovers.
  const bool overwrites_rows_;
};

} // namespace quorate::sim
