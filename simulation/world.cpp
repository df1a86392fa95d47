#include "simulation/world.hpp"

#include "quorate/node.hpp"
#include "quorate/remote_cluster.hpp"
#include "actors/process/simulation_hooks.hpp"
#include "simulation/kernel/signals.hpp"
#include "simulation/kernel/stream.hpp"
#include "simulation/libc/interpose.hpp"

#include <cstdlib>
#include <exception>
#include <mutex>
#include <thread>

namespace quorate::testing {

using namespace simulated;
using std::chrono::milliseconds;

namespace {

std::string node_address(const std::string& name) {
  return name + ":7400";
}

[[noreturn]] void fail_seed(failure_kind kind, const std::string& reason) {
  const system_call call;
  os().record.fail(kind, reason);
}

[[noreturn]] void report_termination() {
  std::string action = "called std::terminate.";
  try {
    if (const auto thrown = std::current_exception())
      std::rethrow_exception(thrown);
  } catch (const std::exception& thrown) {
    action = std::string{"didn't catch an exception: "} + thrown.what();
  } catch (...) {
    action = "didn't catch an exception.";
  }
  const system_call call;
  os().crash_process(SIGABRT, action.c_str());
  std::abort();
}

void record_notice(const notice& event) {
  const system_call call;
  const bool is_halt = event.kind == notice_kind::halted;
  const bool may_halt = event.why.code == errc::node_removed
                        || os().current_host().allowed.count(process_failure::halt) != 0;
  if (event.kind == notice_kind::state_diverged || (is_halt && !may_halt))
    os().record.fail(failure_kind::halt, to_string(event));
  if (is_halt)
    os().record.add_event(to_string(event));
  else if (event.kind == notice_kind::leader && event.leader_name == event.node)
    os().record.add_event(event.node + " becomes the leader");
}

void record_incident(simulation_hooks::incident kind, const std::string& description) {
  constexpr std::uint64_t lines_max = 10; // More would displace the faults in the timeline.
  const system_call call;
  const bool is_letter = kind == simulation_hooks::incident::dead_letter;
  auto& incidents = is_letter ? os().record.dead_letters : os().record.handler_exceptions;
  if (++incidents.count == 1)
    incidents.first.assign(description);
  if (incidents.count <= lines_max)
    os().record.add_remark(os().current_host().name
                           + (is_letter ? ": dead letter of " : ": exception in the handler of ")
                           + description);
}

/// Returns the hook that adds the calls of the selected entities to the timeline, if there are any.
decltype(simulation_hooks::on_call) call_recorder(std::vector<std::string> selected) {
  if (const auto* added = std::getenv("QUORATE_SIMULATION_HISTORY"))
    selected.emplace_back(added);
  if (selected.empty())
    return nullptr;
  return [entities = std::move(selected)](const std::string& set, const std::string& key,
                                          const std::string& text) {
    const system_call call;
    const auto path = set + '/' + key;
    if (std::any_of(entities.begin(), entities.end(),
                    [&](const std::string& x) { return x == set || x == path; }))
      os().record.add_unchecked_note(path + " at " + os().current_host().name + ": " + text);
  };
}

} // namespace

class simulation::state {
public:
  explicit state(const run_request& request)
    : initial_nodes(request.options.initial_nodes),
      processes(request.seed, initial_nodes),
      faults(processes, request.seed, request.faults) {
    os().exit_process = [this](int code) { processes.exit_current(code); };
    os().crash_process = [this](int signal_number, const char* action) {
      processes.crash_current(signal_number, action);
    };
    os().before_output = [this](const std::string& output) { faults.before_output(output); };
    hooks_.on_notice = record_notice;
    hooks_.on_incident = record_incident;
    hooks_.on_call = call_recorder(request.options.history);
    hooks_.on_listen = [](int socket) {
      const system_call call;
      if (const auto listener = os().files.find<stream>(socket))
        listener->is_node_socket = true;
    };
    hooks_.after_ownership_check = [this](const char* description) {
      const system_call call;
      faults.after_point(description);
    };
    hooks_.open_disk = [this](const std::string& path) {
      const system_call call;
      return processes.open_disk(path);
    };
    hooks_.draw_file_fault = [this] {
      const system_call call;
      return processes.draw_file_fault();
    };
    hooks_.begin_write = [this](const simulation_hooks::write& write) {
      const system_call call;
      return faults.begin_write(write);
    };
    if (!install_simulation_hooks(hooks_))
      fail_seed(
        failure_kind::usage,
        "A node or client is running outside the simulation. Destroy it before calling simulate.");
  }

  node_options options_for(const std::string& name) const {
    node_options options;
    options.name = name;
    options.listen = node_address(name);
    for (const auto& member : initial_nodes)
      options.initial_nodes.push_back(member + '=' + node_address(member));
    options.data_dir = "/simulated/" + name;
    options.insecure = true;
    options.on_notice = [](const notice&) {}; // Callable, for a service that wraps it.
    return options;
  }

  void inject(fault_kind kind, const std::vector<std::string>& names, milliseconds duration) {
    const system_call call;
    os().threads.call_when_idle([&] { processes.inject({kind, names, saturate(duration)}); });
  }

  remote_cluster& connection(const simulation& world) {
    if (&os().current_host() != &os().net.test_host())
      fail_seed(
        failure_kind::usage,
        "Process " + os().current_host().name
          + " uses the test's client, which no fault affects. Use the process's own node or remote_cluster.");
    std::call_once(connected_, [&] {
      remote_options options;
      options.addresses = world.addresses();
      options.deadline = 30s;
      auto connected = remote_cluster::connect(options);
      if (!connected)
        fail_seed(failure_kind::usage,
                  "The test's client can't start: " + connected.error().message);
      connection_.emplace(std::move(*connected));
    });
    return *connection_;
  }

  const std::vector<std::string> initial_nodes;
  supervisor processes;
  random_faults faults;

private:
  simulation_hooks hooks_;
  std::once_flag connected_;
  std::optional<remote_cluster> connection_;
};

simulation::simulation(state& implementation) noexcept : state_(implementation) {
  // nop
}

// -- processes ------------------------------------------------------------------------------------

void simulation::start(const std::string& name, service main) {
  const system_call call;
  state_.processes.start(name, [main = std::move(main), options = state_.options_for(name)] {
    main(options);
    return 0;
  });
}

void simulation::start(const std::string& name, program main, std::vector<std::string> arguments) {
  const system_call call;
  const auto options = state_.options_for(name);
  std::string members;
  for (const auto& member : options.initial_nodes)
    members += (members.empty() ? "" : ",") + member;
  arguments.insert(arguments.begin(),
                   {name, "--name", name, "--initial-nodes", members, "--listen", options.listen,
                    "--data-dir", options.data_dir, "--insecure"});
  state_.processes.start(name, [main = std::move(main), args = std::move(arguments)]() mutable {
    std::vector<char*> argv(args.size() + 1);
    std::transform(args.begin(), args.end(), argv.begin(), [](std::string& x) { return x.data(); });
    return main(static_cast<int>(args.size()), argv.data());
  });
}

void simulation::start_node(const std::string& name) {
  start(name, [this](node_options options) {
    auto started = node::start(std::move(options));
    if (!started)
      fail_seed(failure_kind::usage, "A node can't start: " + started.error().message);
    wait_for_stop();
    if (const auto stopped = started->stop(); !stopped)
      note(to_string(stopped.error()));
  });
}

int simulation::stop(const std::string& name) {
  const system_call call;
  return state_.processes.stop(name);
}

void simulation::wait_for_stop() {
  const system_call call;
  for (const auto& is_requested = os().current_process().is_stop_requested; !is_requested;)
    os().threads.wait(&is_requested);
}

void simulation::allow(process_failure failure, const std::string& name) {
  const system_call call;
  state_.processes.allow(failure, name);
}

// -- faults ---------------------------------------------------------------------------------------

void simulation::pause(const std::string& name, milliseconds duration) {
  state_.inject(fault_kind::pause, {name}, duration);
}

void simulation::partition(const std::vector<std::string>& names, milliseconds duration) {
  state_.inject(fault_kind::partition, names, duration);
}

void simulation::cut_link(const std::string& first, const std::string& second,
                          milliseconds duration) {
  state_.inject(fault_kind::cut_link, {first, second}, duration);
}

void simulation::slow_disk(const std::string& name, milliseconds latency, milliseconds duration) {
  note("the disk of " + name + " becomes slow");
  const auto until = std::chrono::steady_clock::now() + saturate(duration);
  const system_call call;
  auto& faults = state_.processes.faults_of_disks(name);
  faults.latency = saturate(latency);
  faults.slow_until = until;
}

void simulation::fill_disk(const std::string& name, milliseconds duration) {
  note("the disk of " + name + " becomes full");
  const auto until = std::chrono::steady_clock::now() + saturate(duration);
  const system_call call;
  state_.processes.faults_of_disks(name).full_until = until;
}

void simulation::crash(const std::string& name, milliseconds downtime) {
  state_.inject(fault_kind::crash, {name}, downtime);
}

void simulation::power_off(const std::vector<std::string>& names, milliseconds downtime) {
  state_.inject(fault_kind::power_off, names, downtime);
}

void simulation::restart(const std::string& name, milliseconds downtime) {
  state_.inject(fault_kind::restart, {name}, downtime);
}

void simulation::step_wall_clock(milliseconds offset) {
  const system_call call;
  const auto step = saturate(offset);
  os().wall_offset += step;
  state_.processes.disturb();
  if (std::chrono::abs(os().wall_offset - wall_start) > forever / 2)
    fail_seed(failure_kind::usage, "The wall clock can be stepped by at most 25 years in total.");
  os().record.add_event(step < 0ns ? "step the wall clock back by " + seconds_text(-step)
                                   : "step the wall clock forward by " + seconds_text(step));
}

void simulation::set_clock_error(const std::string& name, milliseconds offset) {
  const system_call call;
  const auto wrong_by = saturate(offset);
  if (std::chrono::abs(wrong_by) > std::chrono::hours{366 * 24})
    fail_seed(failure_kind::usage, "A host's wall clock can be wrong by at most a year.");
  state_.processes.set_clock_error(name, wrong_by);
  os().record.add_event("the wall clock of " + name + " is "
                        + (wrong_by < 0ns ? "behind by " : "ahead by ")
                        + seconds_text(std::chrono::abs(wrong_by)));
}

void simulation::run_with_faults(milliseconds duration, const fault_options& options) {
  const system_call call;
  state_.faults.run(saturate(duration), options);
}

void simulation::fault_point(const std::string& name) {
  const system_call call;
  state_.faults.after_point("fault point " + name);
}

// -- checks ---------------------------------------------------------------------------------------

void simulation::require(bool condition, const std::string& message) {
  if (!condition)
    fail_seed(failure_kind::check, message);
}

void simulation::eventually(const std::function<bool()>& condition, const std::string& message,
                            milliseconds timeout) {
  for (const auto start = elapsed(); !condition(); std::this_thread::sleep_for(100ms))
    require(elapsed() - start < timeout, message);
}

void simulation::note(const std::string& text) {
  const system_call call;
  os().record.add_note(os().current_host().name + ": " + text);
}

quorate::client simulation::client() {
  return state_.connection(*this).client();
}

quorate::membership_client simulation::membership() {
  return state_.connection(*this).membership();
}

std::string simulation::leader() {
  std::string name;
  const auto find_leader = [&] {
    if (const auto view = membership().nodes())
      for (const auto& row : view->rows)
        if (row.record.id == view->leader)
          name = row.record.name;
    return !name.empty();
  };
  eventually(find_leader, "The cluster has had no leader for two minutes.");
  return name;
}

std::vector<std::string> simulation::addresses() const {
  auto all = state_.initial_nodes;
  std::transform(all.begin(), all.end(), all.begin(), node_address);
  return all;
}

std::uint64_t simulation::random(std::uint64_t bound) {
  if (bound == 0)
    fail_seed(failure_kind::usage, "simulation::random needs a positive bound.");
  return os().entropy.below(bound);
}

std::uint64_t simulation::dead_letters() const {
  return os().record.dead_letters.count;
}

std::uint64_t simulation::handler_exceptions() const {
  return os().record.handler_exceptions.count;
}

milliseconds simulation::elapsed() const {
  return std::chrono::duration_cast<milliseconds>(os().threads.now());
}

} // namespace quorate::testing

namespace quorate::simulated {

void run_scenario(const run_request& request, run_record& record) noexcept {
  kernel simulated_os{record, request.seed, saturate(request.options.time_limit)};
  testing::simulation::state state{request};
  testing::simulation world{state};
  seed_libraries();
  inherit_signal_actions();
  catch_real_crashes();
  std::set_terminate(testing::report_termination);
  system_call::intercept_this_thread();
  try {
    request.scenario(world);
  } catch (...) {
    testing::report_termination();
  }
  const system_call call;
  state.processes.require_recovery();
  record.finish();
}

} // namespace quorate::simulated
