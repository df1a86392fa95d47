#include "simulation/random_faults.hpp"

namespace quorate::simulated {

namespace {

/// A fault that finds no write for this long starts anyway.
constexpr nanos write_wait = 5s;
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
  while (!armed_.empty() || processes_.has_temporary_fault())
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
  const bool is_aimed = planned.number % 2 == aimed_parity_;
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
  const bool needs_time = is_aimed && (kind == fault_kind::pause || kind == fault_kind::partition);
  const auto longest = saturate(options.duration_max);
  if (random_.below(4) < (needs_time ? 3U : 1U))
    duration = random_.between(longest / 4 * 3, longest);
  else
    duration = random_.between(0ns, random_.one_in(2) ? longest / 4 * 3 : longest / 10);

  if (is_aimed) {
    planned.moment = pick_trigger(kind);
    planned.writes_to_skip = random_.below(4);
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
  if (planned.moment == trigger::time)
    return inject(planned, trigger::time);
  armed_.push_back(&planned);
  os().threads.call_after(write_wait / 2, [&planned] { planned.writes_to_skip = 0; });
  os().threads.call_after(write_wait, [this, &planned] {
    inject(planned, planned.write.empty() ? trigger::time : trigger::in_flight);
  });
}

std::function<void()> random_faults::begin_write(const std::string& description) {
  const auto& writer = os().current_host().name;
  const auto found = std::find_if(armed_.begin(), armed_.end(), [&writer](const planned_fault* x) {
    return x->write.empty() && std::count(x->candidates.begin(), x->candidates.end(), writer) != 0;
  });
  if (found == armed_.end() || (*found)->writes_to_skip-- != 0)
    return {};
  auto& planned = **found;
  constexpr std::size_t description_max = 100;
  planned.write = writer + "'s " + description.substr(0, description_max);
  auto& targets = planned.effect.targets;
  if (std::count(targets.begin(), targets.end(), writer) == 0)
    targets.front() = writer;
  if (planned.moment == trigger::before_send)
    os().threads.call_when_idle([&] { inject(planned, trigger::before_send); });
  if (planned.moment == trigger::in_flight)
    os().threads.call_after(planned.flight_time,
                            [this, &planned] { inject(planned, trigger::in_flight); });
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
    context = ", just before " + planned.write + " is sent";
  else if (moment == trigger::in_flight)
    context = ", while " + planned.write + " is in flight";
  else if (moment == trigger::before_reply)
    context = ", just before " + planned.write + " returns";
  processes_.inject(planned.effect, "fault " + std::to_string(planned.number) + ": ", context);
}

} // namespace quorate::simulated
