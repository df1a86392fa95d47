// Deterministic simulation testing: a service's own code on real nodes, in virtual time, with
// seeded faults (docs/simulation.md). Link `quorate::simulation`, into test programs only. With
// GoogleTest, include quorate/testing/simulation_gtest.hpp instead.
//
//   const auto outcome = quorate::testing::simulate({}, [](quorate::testing::simulation& world) {
//     for (const auto* name : {"n1", "n2", "n3"})
//       world.start(name, my_service);
//     world.run_with_faults(60s);
//     world.require(total(world.client()) == expected, "An update was lost.");
//   });
//   if (outcome.failure)
//     std::cerr << to_string(*outcome.failure);
#pragma once

#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/membership_client.hpp>
#include <quorate/node_options.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace quorate::testing {

/// The kinds of random faults. Each has the effect of the `simulation` method of the same name.
enum class fault_kind : std::uint8_t { pause, partition, cut_link, crash, power_off, restart };

/// The failures of a process that fail the seed, unless `simulation::allow` permits them.
enum class process_failure : std::uint8_t {
  /// An exit with a code other than zero, unless a fault or a start explains the exit and the
  /// process recovers.
  exit,
  crash,    ///< An uncaught exception, or a fatal signal such as SIGSEGV or SIGPIPE.
  halt,     ///< The process's node halts, other than after its removal.
  deadlock, ///< Threads wait for each other's locks.
};

/// Options of `simulation::run_with_faults`.
struct fault_options {
  /// Each fault has one of these kinds. Repeat a kind to make it more likely.
  std::vector<fault_kind> kinds{fault_kind::pause,     fault_kind::pause,    fault_kind::partition,
                                fault_kind::partition, fault_kind::cut_link, fault_kind::crash,
                                fault_kind::power_off, fault_kind::restart};
  /// The processes that faults may hit. Empty: all that are started and not stopped.
  std::vector<std::string> processes{};
  /// The mean time from the end of a fault to the next fault. A quarter of the faults overlap.
  std::chrono::milliseconds interval{2'000};
  /// The longest fault. Keep it well above the service's leases and timeouts.
  std::chrono::milliseconds duration_max{16'000};
};

/// The simulated world of one seed. One thread runs at a time, and virtual time advances when all
/// threads wait, so `std::this_thread::sleep_for` lets the cluster run.
///
/// A simulated process is a group of threads on its own host. All processes share one address
/// space, including static objects. The scenario runs in the process `test`, which no fault hits.
///
/// Thread safety: all methods may be called from any simulated thread. Errors: an invalid argument
/// fails the seed.
class QUORATE_EXPORT simulation {
public:
  /// The main function of a process. The options have the process's name and address, the initial
  /// nodes, and a `data_dir` on a simulated disk.
  using service = std::function<void(node_options options)>;
  /// The `main` of a program that accepts a node's options on its command line.
  using program = std::function<int(int argc, char** argv)>;

  class QUORATE_LOCAL state;
  explicit simulation(state& implementation) noexcept;

  // -- processes ------------------------------------------------------------------------------------

  /// Starts a process; `name` is also its host name. A process that returns or calls `exit` is
  /// restarted after one second. Each `process_failure` fails the seed.
  void start(const std::string& name, service main);
  /// Starts a process with the options `--name`, `--initial-nodes`, `--listen`, `--data-dir` and
  /// `--insecure`, followed by `arguments`.
  void start(const std::string& name, program main, std::vector<std::string> arguments = {});
  /// Starts a process that runs only a node.
  void start_node(const std::string& name);

  /// Sends SIGTERM, waits for the process to exit, and returns its exit code. A process that
  /// neither handles nor blocks the signal, and isn't in `wait_for_stop`, dies immediately with
  /// code 143. The seed fails if the shutdown takes two minutes. `start` may then reuse the name
  /// and its disk.
  int stop(const std::string& name);
  /// Blocks until the calling process receives SIGTERM.
  void wait_for_stop();
  /// Permits a failure of a process from now on; the process needn't be started yet. The failure
  /// then only appears in the timeline, and a crashed process is restarted.
  void allow(process_failure failure, const std::string& name);

  // -- faults ---------------------------------------------------------------------------------------
  // These methods return when the fault has started. `milliseconds::max()` makes a fault permanent.

  /// Suspends all threads of a process, as SIGSTOP does. Its clocks keep running.
  void pause(const std::string& name, std::chrono::milliseconds duration);
  /// Separates these processes from all others, except `test`.
  void partition(const std::vector<std::string>& names, std::chrono::milliseconds duration);
  /// Separates two processes from each other only.
  void cut_link(const std::string& first, const std::string& second,
                std::chrono::milliseconds duration);
  /// Adds `latency` to each sync of the process's node. A sync that is still waiting completes when
  /// the fault ends, so a latency of at least `duration` makes the disk hang.
  void slow_disk(const std::string& name, std::chrono::milliseconds latency,
                 std::chrono::milliseconds duration);
  /// Leaves the process's node no free disk space, so that its log takes no entries.
  void fill_disk(const std::string& name, std::chrono::milliseconds duration);
  /// Kills a process without running destructors. Its connections close, and its disk keeps only a
  /// random prefix of the unsynced writes.
  void crash(const std::string& name, std::chrono::milliseconds downtime);
  /// Crashes processes at the same instant. Their peers see only silence during the downtime.
  void power_off(const std::vector<std::string>& names, std::chrono::milliseconds downtime);
  /// Sends SIGTERM as `stop` does, and starts the process again `downtime` after its exit.
  void restart(const std::string& name, std::chrono::milliseconds downtime);
  /// Steps the wall clock of all hosts forward or back. Monotonic clocks, and waits that have
  /// already started, are unaffected.
  void step_wall_clock(std::chrono::milliseconds offset);
  /// Puts one host's wall clock ahead of the others, or behind them if `offset` is negative. The
  /// process needn't have started, and the error outlasts restarts. Zero corrects the clock.
  void set_clock_error(const std::string& name, std::chrono::milliseconds offset);

  /// Injects random faults for `duration`. Returns when the last fault has ended, and the processes
  /// that exited with an error have recovered. Most faults hit a process at a write to the store,
  /// after an ownership check, at its own output to a socket or file, or at a `fault_point`.
  void run_with_faults(std::chrono::milliseconds duration, const fault_options& options = {});
  /// Marks a moment at which a random fault should hit the calling process, such as the start of a
  /// request to a fake database. Faults choose evenly among the names, so use few of them.
  void fault_point(const std::string& name);

  // -- checks ---------------------------------------------------------------------------------------

  /// Fails the seed immediately unless `condition` holds.
  void require(bool condition, const std::string& message);
  /// Polls `condition` every 100 ms, and fails the seed unless it holds within `timeout`.
  void eventually(const std::function<bool()>& condition, const std::string& message,
                  std::chrono::milliseconds timeout = std::chrono::minutes{2});
  /// Adds a line to the timeline. The replay check compares these lines too.
  void note(const std::string& text);
  /// Returns how many messages, reminders and jobs the hosts of durable entities and the workers of
  /// `queue::work` have dead-lettered in this seed. A dead letter doesn't fail the seed by itself.
  std::uint64_t dead_letters() const;
  /// Returns how often their handlers have thrown a `std::exception`.
  std::uint64_t handler_exceptions() const;

  /// Returns a client of the process `test`. Only that process may call this method and the next
  /// two. The connection has no TLS, and requests time out after 30 s.
  quorate::client client();
  quorate::membership_client membership();
  /// Waits for a Raft leader, and returns its name.
  std::string leader();

  /// Returns the addresses of the initial nodes, for `remote_options::addresses`.
  std::vector<std::string> addresses() const;
  /// Returns a seeded random number below `bound`. `std::random_device` is seeded too.
  std::uint64_t random(std::uint64_t bound);
  /// Returns the virtual time since the start of the seed.
  std::chrono::milliseconds elapsed() const;

private:
  state& state_;
};

/// Options of `simulate`.
struct simulation_options {
  /// The number of seeds. `QUORATE_SIMULATION_SEEDS=7` or `=1-500` in the environment overrides
  /// this field and the next.
  std::uint64_t seeds = 20;
  std::uint64_t first_seed = 1;
  /// The names of the processes that bootstrap the cluster. Other nodes join it.
  std::vector<std::string> initial_nodes{"n1", "n2", "n3"};
  /// How many passing seeds run twice, to check determinism. A failing seed is always checked.
  std::uint64_t replay_checks = 1;
  /// The maximum number of runs that search for fewer faults with the same failure.
  std::size_t shrink_runs_max = 40;
  /// The virtual time that a seed may take.
  std::chrono::milliseconds time_limit = std::chrono::minutes{15};
  /// The CPU time that a seed may take.
  std::chrono::milliseconds cpu_limit = std::chrono::minutes{5};
  /// How long a seed may use the CPU, or block in the real kernel, while virtual time stands still.
  /// Time spent waiting for a CPU doesn't count.
  std::chrono::milliseconds stall_limit = std::chrono::seconds{10};
  /// How many seeds run concurrently; zero means one per CPU. Concurrent seeds must not share real
  /// files. `QUORATE_SIMULATION_JOBS=4` or `=all` in the environment overrides this field.
  std::size_t jobs = 1;
  /// The durable entities whose handler calls appear in the timeline, each as `SET/KEY`, or `SET`
  /// for all of a set. `QUORATE_SIMULATION_HISTORY=orders/17` in the environment adds an element.
  std::vector<std::string> history{};
};

/// The reason why a seed failed.
enum class failure_kind : std::uint8_t {
  check,       ///< `require`, `eventually` or an assertion of the test framework failed.
  crash,       ///< An uncaught exception, a fatal signal, or a report of UBSan or valgrind.
  hang,        ///< A deadlock, an endless shutdown, or `time_limit`.
  unsupported, ///< The code did something that can't be simulated.
  stall,       ///< `stall_limit` or `cpu_limit`.
  divergence,  ///< The seed passed, but its replay differed.
  usage,       ///< An invalid argument, or an environment in which no simulation can run.
  exit,        ///< A process exited with an error, and no fault explains that.
  halt,        ///< A node halted, or found that a replica's data differs.
};

/// A failed seed, after shrinking.
struct failed_seed {
  std::uint64_t seed = 0;
  failure_kind kind = failure_kind::check;
  std::string reason{};
  std::vector<std::string> timeline{}; ///< Faults, restarts, elections and notes.
  std::size_t faults_before_shrinking = 0;
  std::size_t faults = 0;   ///< The random faults that remain in the timeline.
  std::string output{};     ///< The last MiB of standard output and standard error.
  std::string divergence{}; ///< Where the replay differed; empty: no difference was found.
  std::string replay_command{};
  /// The failing thread's calls, innermost first, after a crash, deadlock or unsupported call.
  std::vector<std::string> backtrace{};
};

/// Events that fail no seed, but often indicate a bug.
struct incident_summary {
  std::uint64_t count = 0;
  std::uint64_t first_seed = 0; ///< The seed of the first event.
  std::string first{};          ///< Its entity or job, and its cause.
};

/// The result of `simulate`.
struct [[nodiscard]] simulation_result {
  std::optional<failed_seed> failure{}; ///< The first failure; later seeds didn't run.
  /// For each passing seed, a hash of its thread switches, their times, and its timeline.
  std::vector<std::uint64_t> fingerprints{};
  /// Totals over the passing seeds, without replays.
  std::chrono::milliseconds virtual_time{};
  std::chrono::milliseconds cpu_time{};
  std::uint64_t faults = 0;        ///< Random and hand-placed.
  std::uint64_t exits = 0;         ///< The exits and allowed crashes that nothing requested.
  incident_summary dead_letters{}; ///< See `simulation::dead_letters`.
  incident_summary handler_exceptions{};
};

/// Formats the seed, the reason, the timeline, the end of the output and the replay command.
QUORATE_EXPORT std::string to_string(const failed_seed& failure);
/// Formats the failure, or else the totals, with any dead letters and handler exceptions.
QUORATE_EXPORT std::string to_string(const simulation_result& outcome);

/// Runs `scenario` once per seed, each time in a forked child, so the caller doesn't see changes to
/// its variables. The seed ends when `scenario` returns. No node or client may be running in the
/// calling process. A seed is reproducible with the same build of the program.
QUORATE_EXPORT simulation_result simulate(const simulation_options& options,
                                          const std::function<void(simulation&)>& scenario);

/// Connects a test framework to `simulate`.
struct test_framework {
  /// Called in each child before the scenario, to forward failed assertions to `require`.
  void (*forward_failures)(simulation& world) = nullptr;
  /// Returns the command-line argument that selects the current test.
  std::string (*current_test_argument)() = nullptr;
};

/// Sets the framework for all later simulations. Not thread-safe.
QUORATE_EXPORT void set_test_framework(test_framework framework) noexcept;

} // namespace quorate::testing
