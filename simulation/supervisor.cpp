#include "simulation/supervisor.hpp"

#include "simulation/kernel/signals.hpp"

#include <csignal>

namespace quorate::simulated {

namespace {

constexpr nanos restart_delay = 1s;
constexpr nanos shutdown_timeout = 2min;
constexpr int killed_by_signal = 128;

host& host_for(const std::string& name) {
  constexpr std::string_view letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
  if (name.find_first_of(letters) != 0 || name.size() > 63 || name == "test" || name == "localhost"
      || name.find_first_not_of(std::string{letters} + "0123456789-_.") != std::string::npos)
    os().record.fail(
      failure_kind::usage,
      "The process name '" + name
        + "' is invalid. Use a host name of up to 63 characters that starts with a letter, other than 'test' and 'localhost'.");
  auto* known = os().net.find_host(name);
  return known != nullptr ? *known : os().net.add_host(name);
}

std::string describe(const fault& injected) {
  constexpr std::array verbs{"pause ", "partition ", "cut the link between ",
                             "crash ", "power off ", "gracefully stop "};
  std::string text = verbs.at(static_cast<std::size_t>(injected.kind));
  for (const auto& name : injected.targets) {
    if (&name != &injected.targets.front())
      text += &name == &injected.targets.back() ? " and " : ", ";
    text += name;
  }
  return text
         + (injected.duration >= forever ? " permanently"
                                         : " for " + seconds_text(injected.duration));
}

bool may_exit(const host& machine) {
  return machine.allowed.count(process_failure::exit) != 0;
}

[[noreturn]] void fail_exit(const host& machine, const exit_history& exits, const char* context) {
  os().record.fail(failure_kind::exit, "Process " + machine.name + ' ' + exits.describe() + context
                                         + " If that is expected, call simulation::allow.");
}

} // namespace

supervisor::supervisor(std::uint64_t seed, const std::vector<std::string>& initial_nodes)
  : initial_nodes_(initial_nodes),
    disk_random_(seed, random_use::disks) {
  for (const auto& name : initial_nodes)
    host_for(name);
}

supervisor::process& supervisor::find(const std::string& name) {
  require_known(name);
  return processes_.at(name);
}

void supervisor::require_known(const std::string& name) {
  if (processes_.count(name) == 0)
    os().record.fail(failure_kind::usage, "No process named '" + name + "' was started.");
}

std::vector<std::string> supervisor::enabled_processes() const {
  std::vector<std::string> names;
  for (const auto& [name, candidate] : processes_)
    if (candidate.is_enabled)
      names.push_back(name);
  return names;
}

std::shared_ptr<disk> supervisor::open_disk(const std::string& path) {
  auto& opened = disks_[os().current_host().name][path];
  if (opened == nullptr)
    opened = std::make_shared<disk>(disk_random_, disk_faults_[os().current_host().name]);
  return opened;
}

disk_faults& supervisor::faults_of_disks(const std::string& name) {
  require_known(name);
  return disk_faults_[name];
}

/// A node recovers from each of these faults by itself, so every simulation has them. They become
/// rarer, because one fault restarts a whole transfer, and a large transfer must complete too.
std::uint64_t supervisor::draw_file_fault() {
  if (!disk_random_.one_in(file_fault_odds_))
    return 0;
  file_fault_odds_ *= 2;
  return 1 + disk_random_.below(60);
}

// -- lifecycle ------------------------------------------------------------------------------------

void supervisor::start(const std::string& name, std::function<int()> main) {
  auto& target = processes_[name];
  if (target.is_enabled || target.is_running)
    os().record.fail(failure_kind::usage,
                     "Process " + name + " is already started. Stop it first.");
  target.machine = &host_for(name);
  target.main = &programs_.emplace_back(std::move(main));
  target.is_enabled = true;
  target.exits = {};
  disturb();
  launch(target);
}

void supervisor::allow(process_failure failure, const std::string& name) {
  host_for(name).allowed.insert(failure);
}

void supervisor::set_clock_error(const std::string& name, nanos offset) {
  host_for(name).wall_error = offset;
  disturb();
}

void supervisor::launch(process& target) {
  os().record.add_event(target.machine->name + " starts");
  target.machine->has_power = true;
  target.is_running = true;
  target.exits.on_start(os().threads.now());
  os().threads.add_process(*target.machine);
  const auto body = [this, &target]() -> void* {
    const auto main = *target.main; // A restart must not see changes to captured values.
    const int code = main();
    const system_call call;
    exit_current(code);
    return nullptr;
  };
  os().threads.spawn(*target.machine, body, nullptr);
}

void supervisor::exit_current(int code) {
  if (&os().current_host() == &os().net.test_host())
    os().record.fail(failure_kind::crash,
                     "The scenario called exit with code " + std::to_string(code) + '.');
  end_current(code, false);
}

/// SIGTERM is no crash: a handler may raise it again after its cleanup.
void supervisor::crash_current(int signal_number, const char* action) {
  if (signal_number == SIGTERM)
    return exit_current(killed_by_signal + SIGTERM);
  os().report_crash(action);
  end_current(killed_by_signal + signal_number, true);
}

void supervisor::end_current(int code, bool is_crash) {
  auto& target = find(os().current_host().name);
  os().threads.call_when_idle([&] {
    os().record.add_event(target.machine->name + " exits with code " + std::to_string(code));
    if (target.downtime_after_stop) {
      extend_faults(*target.downtime_after_stop);
    } else {
      ++os().record.exits;
      if (is_crash)
        disturb();
      else
        check_exit(target, code);
    }
    terminate(target, code, target.downtime_after_stop.value_or(restart_delay));
  });
}

int supervisor::stop(const std::string& name) {
  auto& target = find(name);
  os().threads.call_when_idle([&] {
    os().record.add_event("stop " + name);
    target.is_enabled = false;
    if (target.is_running)
      request_stop(target, forever);
    else
      os().threads.cancel(target.timer);
  });
  while (target.is_running)
    os().threads.wait(&target);
  return target.exit_code;
}

void supervisor::request_stop(process& target, nanos downtime) {
  if (std::exchange(target.downtime_after_stop, downtime))
    return;
  auto& is_requested = target.machine->process->is_stop_requested;
  is_requested = true;
  const bool survives = !is_lethal(*target.machine, SIGTERM);
  if (survives)
    send_signal(*target.machine, SIGTERM);
  if (os().threads.wake(&is_requested) != 0 || survives)
    return watch_shutdown(target);
  os().record.add_event(target.machine->name + " dies, because it doesn't handle SIGTERM");
  terminate(target, killed_by_signal + SIGTERM, downtime);
}

/// A pause restarts the timeout.
void supervisor::watch_shutdown(process& target) {
  target.timer = os().threads.call_after(shutdown_timeout, [this, &target] {
    if (target.machine->paused_until > os().threads.now() - shutdown_timeout)
      return watch_shutdown(target);
    os().record.fail(failure_kind::hang, "Process " + target.machine->name
                                           + " didn't exit within two minutes of SIGTERM.");
  });
}

void supervisor::terminate(process& target, int code, nanos downtime) {
  const auto& name = target.machine->name;
  os().threads.kill(*target.machine);
  os().files.close_all(*target.machine);
  os().locks.release_all(*target.machine);
  for (const auto& entry : disks_[name])
    if (const auto lost = entry.second->crash(); lost != 0)
      os().record.add_event(name + " loses " + std::to_string(lost)
                            + (lost == 1 ? " unsynced write" : " unsynced writes"));
  target.is_running = false;
  target.downtime_after_stop.reset();
  target.exit_code = code;
  os().threads.cancel(target.timer);
  if (target.is_enabled)
    target.timer = os().threads.call_after(downtime, [this, &target] { launch(target); });
  os().threads.wake(&target);
}

// -- exits that nothing requested -----------------------------------------------------------------

void supervisor::disturb() {
  last_disturbance_ = os().threads.now();
}

/// A stopped process counts as a fault, because other processes may need it.
bool supervisor::is_under_fault() const {
  return has_permanent_fault_ || has_temporary_fault()
         || enabled_processes().size() != processes_.size();
}

void supervisor::check_exit(process& target, int code) {
  const auto now = os().threads.now();
  target.exits.on_exit(code, now, is_under_fault());
  const bool is_settling = now
                           < std::max(faults_end_, last_disturbance_) + exit_history::settling_time;
  if (code != 0 && !may_exit(*target.machine) && !is_under_fault() && !is_settling)
    fail_exit(*target.machine, target.exits, ", although there was no fault in the last 30 s.");
}

bool supervisor::awaits_recovery() const {
  return !is_under_fault()
         && std::any_of(processes_.begin(), processes_.end(), [](const auto& entry) {
              return entry.second.exits.is_recovering(os().threads.now())
                     && !may_exit(*entry.second.machine);
            });
}

void supervisor::require_recovery() const {
  for (const auto& [name, target] : processes_)
    if (target.is_enabled && !may_exit(*target.machine) && target.exits.is_stuck(is_under_fault()))
      fail_exit(*target.machine, target.exits,
                ", and hasn't recovered at the end of the scenario.");
  // Code zero is no error, because a process may be a batch job; but then there is no cluster.
  const auto keeps_exiting = [this](const std::string& name) {
    const auto found = processes_.find(name);
    return found != processes_.end() && !may_exit(*found->second.machine)
           && found->second.exits.keeps_exiting(os().threads.now());
  };
  if (!initial_nodes_.empty() && !is_under_fault()
      && std::all_of(initial_nodes_.begin(), initial_nodes_.end(), keeps_exiting)) {
    const auto& first = processes_.at(initial_nodes_.front());
    fail_exit(*first.machine, first.exits, ", and no initial node stays up.");
  }
}

// -- faults ---------------------------------------------------------------------------------------

void supervisor::inject(const fault& injected, const std::string& prefix,
                        const std::string& suffix) {
  const auto& [kind, names, duration] = injected;
  if (names.empty() || duration < 0ns)
    os().record.fail(failure_kind::usage,
                     "A fault needs at least one process, and a duration that isn't negative.");
  network::host_set hosts;
  for (const auto& name : names)
    hosts.insert(find(name).machine);
  os().record.add_event(prefix + describe(injected) + suffix);
  ++os().record.faults_injected;
  has_permanent_fault_ = has_permanent_fault_ || duration >= forever;
  extend_faults(duration);
  if (kind == fault_kind::partition)
    return os().net.separate(hosts, {}, duration);
  if (kind == fault_kind::cut_link)
    return os().net.separate({find(names.front()).machine}, {find(names.back()).machine}, duration);
  for (const auto& name : names) {
    auto& target = find(name);
    if (!target.is_running) {
      os().record.add_event(name + " is already down");
    } else if (kind == fault_kind::pause) {
      os().threads.pause(*target.machine, duration);
    } else if (kind == fault_kind::restart) {
      request_stop(target, duration);
    } else {
      target.machine->has_power = kind != fault_kind::power_off;
      terminate(target, killed_by_signal + SIGKILL, duration);
    }
  }
}

void supervisor::extend_faults(nanos duration) {
  if (duration < forever)
    faults_end_ = std::max(faults_end_, os().threads.now() + duration);
}

bool supervisor::has_temporary_fault() const {
  return os().threads.now() <= faults_end_
         || std::any_of(processes_.begin(), processes_.end(), [](const auto& entry) {
              return entry.second.downtime_after_stop
                     && entry.second.machine->paused_until < forever;
            });
}

} // namespace quorate::simulated
