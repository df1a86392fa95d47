// A node's registered procedures. The catalog runs them and tracks their run times.
//
// A running procedure can't be interrupted and blocks the node. So each procedure gets a small time
// budget per event-loop iteration, and further calls wait behind heartbeats and other writes.
//
// Thread safety: not thread-safe. Complexity: O(log procedures), plus the procedure's own run time.
#pragma once

#include "quorate/node_diagnostics.hpp"
#include "quorate/result.hpp"
#include "quorate/status.hpp"
#include "messages/node.hpp"
#include "messages/procedure.hpp"
#include "runtime/kv/commands.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace quorate::procedures {

class execution_context;

/// A procedure's result and run time. The wrapper around the user's function measures the time,
/// because the runtime has no clock.
struct timed_result {
  result<std::string> output;
  std::uint64_t run_time_us = 0;
};

using function = std::function<timed_result(execution_context&)>;
using table = std::map<std::string, function>;

class catalog {
public:
  /// `functions` may be null. `fatal_us` is the run time after which the node loses its leadership.
  catalog(std::shared_ptr<const table> functions, std::uint64_t fatal_us);

  bool empty() const noexcept {
    return functions_ == nullptr || functions_->empty();
  }
  bool has(const std::string& name) const {
    return functions_ != nullptr && functions_->count(name) != 0;
  }
  std::vector<std::string> names() const;

  void reset_time_budgets() noexcept {
    ++event_loop_iteration_;
  }
  /// Returns whether the procedure has time budget left in this event-loop iteration.
  bool has_time_budget(const std::string& name) const;

  /// Runs a registered procedure. A call that previously crashed or blocked a leader fails without
  /// running, so that the client's retry can't take down the next leader.
  kv::procedure_output run(const kv::procedure_request& call, execution_context& context);
  /// Makes `run` fail the reported call from now on, because the call crashed or blocked the node
  /// named `node`.
  void quarantine(const faulty_call& report, const std::string& node);
  /// Counts a run that was discarded because it read keys with unapplied writes.
  void count_conflict_wait(const std::string& name);

  void add_counters(std::vector<counter>& counters) const;
  std::vector<slow_procedure> slow_procedures() const;
  std::vector<faulty_procedure> faulty_procedures() const;

private:
  struct run_stats {
    std::uint64_t runs = 0;
    std::uint64_t failures = 0;
    std::uint64_t conflict_waits = 0;
    std::uint64_t slow_runs = 0;
    std::uint64_t total_us = 0;
    std::uint64_t longest_us = 0;
    std::uint64_t last_run_iteration = 0; ///< The last iteration in which the procedure ran.
    /// The procedure's total run time in its last event-loop iteration.
    std::uint64_t time_in_iteration_us = 0;
  };

  struct quarantined_call {
    kv::write_id id;
    std::string reason;
  };

  void record_run_time(run_stats& stats, std::uint64_t took_us) const;
  const quarantined_call* find_quarantined_call(const kv::write_id& name) const;
  void add_quarantined_call(const kv::write_id& name, std::string reason);

  std::shared_ptr<const table> functions_;
  std::uint64_t quarantine_threshold_us_;
  std::map<std::string, run_stats> stats_;          ///< Statistics by procedure name.
  std::vector<quarantined_call> quarantined_calls_; ///< The most recent calls that must not run
                                                    ///< again.
  std::map<std::string, faulty_procedure> faults_;  ///< Faults reported by other nodes.
  std::uint64_t event_loop_iteration_ = 0;
};

kv::procedure_output make_failure_output(const error& reason);

} // namespace quorate::procedures
