// Starts, stops and restarts the simulated processes, and applies faults to them.
//
// Thread safety: call inside a `system_call`.
#pragma once

#include "simulation/disk.hpp"
#include "simulation/exit_history.hpp"
#include "simulation/kernel/kernel.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate::simulated {

using testing::fault_kind;

struct fault {
  fault_kind kind = fault_kind::pause;
  std::vector<std::string> targets;
  nanos duration{};
};

class supervisor {
public:
  supervisor(std::uint64_t seed, const std::vector<std::string>& initial_nodes);

  void start(const std::string& name, std::function<int()> main);
  /// Blocks until the process has exited, and returns its exit code.
  int stop(const std::string& name);
  void allow(process_failure failure, const std::string& name);
  void set_clock_error(const std::string& name, nanos offset);
  /// These two end the calling process, and don't return. `action` continues a sentence whose
  /// subject is the process.
  void exit_current(int code);
  void crash_current(int signal_number, const char* action);
  /// May only be called by a timer. The two texts surround the fault's line in the timeline.
  void inject(const fault& injected, const std::string& prefix = {},
              const std::string& suffix = {});

  /// Returns the calling process's disk for a data directory.
  std::shared_ptr<disk> open_disk(const std::string& path);
  disk_faults& faults_of_disks(const std::string& name);
  std::uint64_t draw_file_fault();
  /// Returns the processes that are started and not stopped.
  std::vector<std::string> enabled_processes() const;
  /// Fails the seed unless a process of that name was started.
  void require_known(const std::string& name);
  /// Returns whether a fault that will end is still in effect.
  bool has_temporary_fault() const;
  /// Returns whether a process has yet to recover from an exit, and no fault prevents that.
  bool awaits_recovery() const;
  /// Fails the seed if a process keeps exiting. Call it at the end of the scenario.
  void require_recovery() const;
  /// Excuses exits for a while, as the end of a fault does.
  void disturb();

private:
  struct process {
    host* machine = nullptr;
    /// Never freed, because the threads of a dead process still refer to the function's captures.
    const std::function<int()>* main = nullptr;
    bool is_enabled = false;
    bool is_running = false;
    std::optional<nanos> downtime_after_stop; ///< Set during a graceful shutdown.
    timer_id timer{};                         ///< The next start, or the deadline of the shutdown.
    int exit_code = 0;
    exit_history exits{};
  };

  process& find(const std::string& name);
  void launch(process& target);
  void end_current(int code, bool is_crash);
  void check_exit(process& target, int code);
  bool is_under_fault() const;
  void request_stop(process& target, nanos downtime);
  void watch_shutdown(process& target);
  void terminate(process& target, int code, nanos downtime);
  void extend_faults(nanos duration);

  const std::vector<std::string> initial_nodes_;
  random_stream disk_random_;
  std::uint64_t file_fault_odds_ = 50;
  std::map<std::string, process> processes_;
  std::deque<std::function<int()>> programs_;
  /// By host name and path.
  std::map<std::string, std::map<std::string, std::shared_ptr<disk>>> disks_;
  std::map<std::string, disk_faults> disk_faults_; ///< By process.
  nanos faults_end_{-1};
  nanos last_disturbance_{};
  bool has_permanent_fault_ = false;
};

} // namespace quorate::simulated
