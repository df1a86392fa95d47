// Plans and injects the faults of `simulation::run_with_faults`. The plan depends only on the seed
// and the options, so shrinking can disable any fault by its number and keep the others.
//
// Thread safety: call inside a `system_call`.
#pragma once

#include "simulation/supervisor.hpp"

#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>

namespace quorate::simulated {

/// The numbers of the enabled faults, counted from 1. `nullopt` enables all.
using fault_selection = std::optional<std::set<std::size_t>>;

class random_faults {
public:
  random_faults(supervisor& processes, std::uint64_t seed, fault_selection selection);

  /// Blocks for `duration`, and then until all faults have ended.
  void run(nanos duration, testing::fault_options options);
  /// Implements `simulation_hooks::begin_write`.
  std::function<void()> begin_write(const std::string& description);

private:
  /// When a fault starts, relative to a write of its first target.
  enum class trigger : std::uint8_t { time, before_send, in_flight, before_reply };

  struct planned_fault {
    std::size_t number = 0;
    fault effect;
    std::vector<std::string> candidates; ///< The processes whose writes may trigger the fault.
    trigger moment = trigger::time;
    std::uint64_t writes_to_skip = 0; ///< Spreads the faults over the writes of a sequence.
    nanos flight_time{};
    std::string write; ///< The description of the triggering write.
    bool is_injected = false;
  };

  planned_fault& plan(const testing::fault_options& options);
  trigger pick_trigger(fault_kind kind);
  void on_due(planned_fault& planned);
  void inject(planned_fault& planned, trigger moment);

  supervisor& processes_;
  random_stream random_;
  const fault_selection selection_;
  const std::uint64_t aimed_parity_;
  std::deque<planned_fault> plan_;
  std::list<planned_fault*> armed_; ///< Due, and not injected yet.
};

} // namespace quorate::simulated
