#include "simulation/random_faults.hpp"

namespace quorate::simulated {

namespace {

/// A fault that finds no operation for this long starts anyway.
constexpr nanos operation_wait = 5s;
constexpr std::size_t points_max = 1'000;
constexpr std::size_t description_max = 100;
/// About the time that a write takes on the simulated network and disks.
constexpr nanos write_latency = 2ms;
constexpr std::size_t planned_faults_max = 100'000;

} // namespace

random_faults::random_faults(supervisor& processes, std::uint64_t seed, fault_selection selection)
  : processes_(processes),
    random_(seed, random_use::faults),
    selection_(std::move(selection)),
    aimed_parity_(seed % 2) {
  // nop
}

void random_faults::run(nanos duration, testing::fault_options options) {
  if (options.processes.empty())
    options.processes = processes_.enabled_processes();
  for (const auto& name : options.processes)
    processes_.require_known(name);
  if (options.processes.empty() || options.kinds.empty() || options.interval <= 0ms
      || options.duration_max <= 0ms)
    os().record.fail(
      failure_kind::usage,
      "run_with_faults needs a started process, a fault kind, and a positive interval and duration_max.");
  const auto gap = [&] { return random_.between(0ns, 2 * saturate(options.interval)); };
  for (auto start = gap(); start < duration; start += gap()) {
    auto& planned = plan(options);
    os().threads.call_after(start, [this, &planned] { on_due(planned); });
    if (!random_.one_in(4))
      start += planned.effect.duration;
  }
  os().threads.sleep(duration);
  while (!armed_.empty() || processes_.has_temporary_fault() || processes_.awaits_recovery())
    os().threads.sleep(100ms);
  os().record.add_event("the random faults have ended");
}

random_faults::planned_fault& random_faults::plan(const testing::fault_options& options) {
  if (plan_.size() == planned_faults_max)
    os().record.fail(
      failure_kind::usage,
      "A seed can have at most 100,000 random faults. Use more seeds of a shorter duration.");
  auto& planned = plan_.emplace_back();
  planned.number = plan_.size();
  planned.candidates = options.processes;
  auto& [kind, targets, duration] = planned.effect;
  if (planned.number % 2 == aimed_parity_)
    planned.target = aim::store_write;
  else if (!random_.one_in(3))
    planned.target = aim::point;
  const bool is_aimed = planned.target != aim::none;
  kind = random_.pick(options.kinds);
  // A write usually survives these two kinds, so aimed faults get a second draw.
  if (is_aimed && (kind == fault_kind::cut_link || kind == fault_kind::restart))
    kind = random_.pick(options.kinds);
  targets = options.processes;
  for (auto left = targets.size(); left > 1; --left)
    std::swap(targets[left - 1], targets[random_.below(left)]);
  if (kind == fault_kind::cut_link && targets.size() == 1)
    kind = fault_kind::partition;
  if (kind == fault_kind::partition)
    targets.resize(1 + random_.below(std::max<std::size_t>(targets.size() / 2, 1)));
  else if (kind != fault_kind::power_off || !random_.one_in(3))
    targets.resize(kind == fault_kind::cut_link ? 2 : 1);

  // Long faults outlast leases and timeouts; short faults race with elections and retries. A pause
  // or partition must be long to change the outcome of a write.
  const bool needs_time = (is_aimed && kind == fault_kind::pause)
                          || (planned.target == aim::store_write && kind == fault_kind::partition);
  const auto longest = saturate(options.duration_max);
  if (random_.below(4) < (needs_time ? 3U : 1U))
    duration = random_.between(longest / 4 * 3, longest);
  else
    duration = random_.between(0ns, random_.one_in(2) ? longest / 4 * 3 : longest / 10);

  if (is_aimed) {
    planned.moment = pick_trigger(kind);
    planned.point_choice = random_.next();
    planned.to_skip = random_.below(4);
    planned.flight_time = random_.between(0ns, write_latency);
  }
  return planned;
}

/// Prefers the most harmful moment. A pause before the send makes a write stale, a partition in
/// flight makes its outcome unknown, and a crash before the reply leaves it unacknowledged.
random_faults::trigger random_faults::pick_trigger(fault_kind kind) {
  if (kind == fault_kind::partition || kind == fault_kind::cut_link)
    return random_.one_in(3) ? trigger::before_send : trigger::in_flight;
  if (random_.one_in(2))
    return kind == fault_kind::pause ? trigger::before_send : trigger::before_reply;
  return random_.pick<trigger>({trigger::before_send, trigger::in_flight, trigger::before_reply});
}

void random_faults::on_due(planned_fault& planned) {
  os().record.faults_due = std::max(os().record.faults_due, planned.number);
  if (selection_ && selection_->count(planned.number) == 0)
    return;
  // A service that doesn't write to the store has its effects elsewhere.
  if (planned.target == aim::store_write && !points_.empty()
      && os().threads.now() - last_store_write_ > operation_wait)
    planned.target = aim::point;
  if (planned.target == aim::none || (planned.target == aim::point && points_.empty()))
    return inject(planned, trigger::time);
  if (planned.target == aim::point)
    planned.point = choose_point(planned.point_choice);
  else
    aim_at_write(planned);
  armed_.push_back(&planned);
  os().threads.call_after(operation_wait / 2, [&planned] {
    planned.to_skip = 0;
    planned.point.clear();
  });
  os().threads.call_after(operation_wait, [this, &planned] {
    inject(planned, planned.operation.empty() ? trigger::time : trigger::in_flight);
  });
}

/// Widens the aim step by step, because the chosen kind may not occur again.
void random_faults::aim_at_write(planned_fault& planned) {
  // A pause makes a write stale, which matters most if the write has no condition.
  const std::size_t weight = planned.effect.kind == fault_kind::pause ? 6 : 2;
  planned.write = writes_.choose(planned.point_choice, weight, os().threads.now());
  os().threads.call_after(operation_wait / 5, [&planned] { planned.to_skip = 0; });
  os().threads.call_after(operation_wait * 3 / 5, [&planned] {
    planned.write.resize(std::min<std::size_t>(planned.write.size(), 1));
  });
  os().threads.call_after(operation_wait * 4 / 5, [&planned] { planned.write.clear(); });
}

/// Chooses evenly among the recent points, so that a frequent point doesn't attract every fault.
std::string random_faults::choose_point(std::uint64_t choice) const {
  std::vector<std::string> recent;
  for (const auto& [description, time] : points_)
    if (os().threads.now() - time < 2 * operation_wait)
      recent.push_back(description);
  return recent.empty() ? "" : recent[choice % recent.size()];
}

/// Records an operation of the calling process. Returns the fault that it triggers, or null.
random_faults::planned_fault* random_faults::match(aim target, std::string description,
                                                   const write_kind& kind) {
  if (&os().current_host() == &os().net.test_host())
    return nullptr;
  description.resize(std::min(description.size(), description_max));
  if (target == aim::store_write) {
    last_store_write_ = os().threads.now();
    writes_.add(kind, last_store_write_);
  } else if (points_.size() < points_max || points_.count(description) != 0) {
    points_[description] = os().threads.now();
  }
  const auto& name = os().current_host().name;
  const auto found = std::find_if(armed_.begin(), armed_.end(), [&](const planned_fault* x) {
    return x->target == target && x->operation.empty()
           && (x->point.empty() || x->point == description) && x->write.size() <= kind.size()
           && std::equal(x->write.begin(), x->write.end(), kind.begin())
           && std::count(x->candidates.begin(), x->candidates.end(), name) != 0;
  });
  if (found == armed_.end() || (*found)->to_skip-- != 0)
    return nullptr;
  (*found)->operation = name + "'s " + description;
  auto& targets = (*found)->effect.targets;
  if (std::count(targets.begin(), targets.end(), name) == 0)
    targets.front() = name;
  return *found;
}

void random_faults::start_at_send(planned_fault& planned) {
  if (planned.moment == trigger::before_send)
    os().threads.call_when_idle([&] { inject(planned, trigger::before_send); });
  else
    os().threads.call_after(planned.flight_time,
                            [this, &planned] { inject(planned, trigger::in_flight); });
}

void random_faults::before_output(const std::string& description) {
  if (auto* planned = match(aim::point, description))
    start_at_send(*planned);
}

void random_faults::after_point(const std::string& description) {
  if (auto* planned = match(aim::point, description))
    os().threads.call_when_idle([&] { inject(*planned, trigger::after); });
}

std::function<void()> random_faults::begin_write(const simulation_hooks::write& write) {
  auto* found = match(aim::store_write, write.operation + write.key, kind_of(write));
  if (found == nullptr)
    return {};
  auto& planned = *found;
  if (planned.moment != trigger::before_reply)
    start_at_send(planned);
  return [this, &planned] {
    if (const system_call call; !planned.is_injected)
      os().threads.call_when_idle([&] { inject(planned, trigger::before_reply); });
  };
}

void random_faults::inject(planned_fault& planned, trigger moment) {
  if (std::exchange(planned.is_injected, true))
    return;
  armed_.remove(&planned);
  std::string context;
  if (moment == trigger::before_send)
    context = ", just before " + planned.operation + " is sent";
  else if (moment == trigger::in_flight)
    context = ", while " + planned.operation + " is in flight";
  else if (moment == trigger::before_reply)
    context = ", just before " + planned.operation + " returns";
  else if (moment == trigger::after)
    context = ", just after " + planned.operation;
  processes_.inject(planned.effect, "fault " + std::to_string(planned.number) + ": ", context);
}

} // namespace quorate::simulated
