// Detects a child that makes no progress. It measures CPU time and thread states, never elapsed
// time, so neither a loaded machine nor a debugger triggers it.
#pragma once

#include "simulation/kernel/run_record.hpp"

#include <sys/types.h>

#include <ctime>

namespace quorate::simulated {

class watchdog {
public:
  enum class verdict : std::uint8_t { healthy, spinning, blocked, over_budget };

  /// The time between two calls of `check`.
  static constexpr std::chrono::milliseconds interval{50};

  watchdog(pid_t child, const run_record& record, const testing::simulation_options& options);

  verdict check();
  /// Returns the failure's reason. Call it after the child's death.
  std::string explain(verdict found) const;

private:
  bool has_active_thread() const;

  const pid_t child_;
  const run_record& record_;
  const nanos stall_limit_;
  const nanos cpu_limit_;
  std::uint64_t last_progress_ = 0;
  nanos cpu_at_progress_{};
  nanos cpu_at_check_{};
  nanos blocked_time_{};
};

} // namespace quorate::simulated
