// The procedures of a node: runs them, and knows how long each of them takes.
//
// Nothing can stop one that runs, and all else waits for it. So each gets a short time in each turn
// of its node, and more of its calls wait for the next one, behind heartbeats and other writes.
//
// Thread safety: none; one owner. Complexity: O(log procedures), beside the run.
#pragma once

#include "quorate/node_troubles.hpp"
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

/// Whoever calls the user's function has the clock.
struct timed_result {
  result<std::string> output;
  std::uint64_t took_us = 0;
};

using function = std::function<timed_result(execution_context&)>;
using table = std::map<std::string, function>;

class catalog {
public:
  /// `all` may be null. A run of `fatal_us` costs its node the leadership.
  catalog(std::shared_ptr<const table> functions, std::uint64_t fatal_us);

  bool empty() const noexcept {
    return functions_ == nullptr || functions_->empty();
  }
  bool has(const std::string& name) const {
    return functions_ != nullptr && functions_->count(name) != 0;
  }
  std::vector<std::string> names() const;

  void begin_iteration() noexcept {
    ++iteration_;
  }
  /// Whether it may run again in this turn of the node.
  bool has_time_budget(const std::string& name) const;

  /// Runs one that it has. A call that has cost the leadership once fails without a run: its client
  /// repeats it, and it would do so again.
  kv::procedure_output run(const kv::procedure_request& call, execution_context& context);
  /// Another node has reported that this call crashed or blocked it: `run` fails the call.
  void quarantine(const faulty_call& report, const std::string& node);
  /// Its last run didn't count.
  void count_wait(const std::string& name);

  void add_counters(std::vector<counter>& counters) const;
  std::vector<slow_procedure> slow() const;
  std::vector<faulty_procedure> faulty() const;

private:
  struct run_stats {
    std::uint64_t runs = 0;
    std::uint64_t failures = 0;
    std::uint64_t waits = 0;
    std::uint64_t slow_runs = 0;
    std::uint64_t total_us = 0;
    std::uint64_t longest_us = 0;
    std::uint64_t iteration = 0;    ///< The last in which it ran,
    std::uint64_t iteration_us = 0; ///< and for how long.
  };

  struct fatal_call {
    kv::write_id name;
    std::string reason;
  };

  void count_run(run_stats& stats, std::uint64_t took_us) const;
  const fatal_call* find_fatal(const kv::write_id& name) const;
  void add_fatal(const kv::write_id& name, std::string reason);

  std::shared_ptr<const table> functions_;
  std::uint64_t fatal_us_;
  std::map<std::string, run_stats> stats_;         ///< Of those that have run.
  std::vector<fatal_call> fatal_calls_;            ///< The latest ones.
  std::map<std::string, faulty_procedure> faults_; ///< As reported by other nodes.
  std::uint64_t iteration_ = 0;
};

kv::procedure_output failure_of(const error& reason);

} // namespace quorate::procedures
