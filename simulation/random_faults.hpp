// Plans and injects the faults of `simulation::run_with_faults`. The plan depends only on the seed
// and the options, so shrinking can disable any fault by its number and keep the others.
//
// Thread safety: call inside a `system_call`.
#pragma once

#include "simulation/supervisor.hpp"
#include "simulation/write_kinds.hpp"

#include <deque>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace quorate::simulated {

/// The numbers of the enabled faults, counted from 1. `nullopt` enables all.
using fault_selection = std::optional<std::set<std::size_t>>;

class random_faults {
public:
  random_faults(supervisor& processes, std::uint64_t seed, fault_selection selection);

  /// Blocks for `duration`, and then until all faults have ended and the processes have recovered.
  void run(nanos duration, testing::fault_options options);
  /// Implements `simulation_hooks::begin_write`.
  std::function<void()> begin_write(const simulation_hooks::write& write);
  /// These two report the *points* of a service: its own output, and its ownership checks and
  /// marks. They may block.
  void before_output(const std::string& description);
  void after_point(const std::string& description);

private:
  /// The kind of operation that a fault waits for.
  enum class aim : std::uint8_t { none, store_write, point };
  /// When a fault starts, relative to that operation.
  enum class trigger : std::uint8_t { time, before_send, in_flight, before_reply, after };

  struct planned_fault {
    std::size_t number = 0;
    fault effect;
    std::vector<std::string> candidates; ///< The processes whose operations may trigger the fault.
    aim target = aim::none;
    trigger moment = trigger::time;
    std::uint64_t point_choice = 0;
    std::string point;         ///< The point that the fault waits for; empty: any.
    write_kind write;          ///< The kind of write that the fault waits for.
    std::uint64_t to_skip = 0; ///< Spreads the faults over the operations of a sequence.
    nanos flight_time{};
    std::string operation; ///< The description of the triggering operation.
    bool is_injected = false;
  };

  planned_fault& plan(const testing::fault_options& options);
  trigger pick_trigger(fault_kind kind);
  void on_due(planned_fault& planned);
  void aim_at_write(planned_fault& planned);
  std::string choose_point(std::uint64_t choice) const;
  planned_fault* match(aim target, std::string description, const write_kind& kind = {});
  void start_at_send(planned_fault& planned);
  void inject(planned_fault& planned, trigger moment);

  supervisor& processes_;
  random_stream random_;
  const fault_selection selection_;
  const std::uint64_t aimed_parity_;
  std::deque<planned_fault> plan_;
  std::list<planned_fault*> armed_;     ///< Due, and not injected yet.
  std::map<std::string, nanos> points_; ///< When each point was last reached.
  write_kinds writes_;
  nanos last_store_write_ = -forever;
};

} // namespace quorate::simulated
