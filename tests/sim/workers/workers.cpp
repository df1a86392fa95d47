#include "tests/sim/workers/workers.hpp"

#include "runtime/base/limits.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace quorate::sim {

namespace {

/// Each crash lengthens the backoff before a process gets shards again. This limit keeps that
/// backoff within seconds.
constexpr std::size_t losses_max = 2;

/// Time for every shard to get an owner, given running processes. Covers the 10 s cooldown after a
/// failed callback.
constexpr micros ownership_timeout = seconds(20);
/// A process that gave up a shard can get it back only after a minute.
constexpr micros balance_timeout = seconds(75);

call_profile random_call_profile(base::random& rng, std::uint64_t ttl_ms) {
  call_profile out;
  out.pause_ms_max = rng.between(20, 400);
  out.deadline_ms_max = rng.between(200, 5'000);
  out.handler_ms_max = rng.between(1, 40);
  out.long_ms_max = 2 * ttl_ms;
  if (rng.chance(50))
    out.long_percent = rng.between(1, 5);
  if (rng.chance(30))
    out.nested_call_percent = rng.between(1, 20);
  if (rng.chance(30))
    out.release_key_early_percent = rng.between(1, 50);
  return out;
}

/// Half of the seeds have entities. Limits are often small enough for four keys to reach them.
void randomize_handlers(base::random rng, worker_options& options) {
  const auto percent = [&rng](std::uint64_t most) {
    return rng.chance(60) ? rng.between(1, most) : 0;
  };
  auto& calls = options.calls;
  options.shards.hash = rng.chance(50) ? shard_hash::mixed : shard_hash::fnv1a;
  calls.no_reply_percent = percent(3);
  calls.burst_max = rng.between(1, 6);
  if (rng.chance(20))
    calls.mailbox_max = rng.between(1, 4);
  if (rng.chance(50))
    return;
  options.callback_ms_max = 1; // A set of entities has no `on_begin` and `on_end` of its own.
  auto& entities = calls.entities.emplace();
  entities.table.actors_max = rng.between(1, 5);
  entities.table.idle_timeout_ms = rng.between(1, rng.chance(50) ? 300 : 20'000);
  entities.table.drain_timeout_ms = rng.between(0, 1'000);
  entities.table.passivation_timeout_ms = options.shards.callback_timeout_ms;
  entities.handler_ms_max = std::min<std::uint64_t>(calls.handler_ms_max, 15);
  entities.quit_percent = percent(60);
  entities.slow_percent = percent(8);
  entities.unresponsive_percent = percent(20);
  entities.throw_percent = percent(40);
}

job_profile random_job_profile(base::random rng, bool large_values) {
  job_profile out;
  if (rng.chance(35) && !large_values)
    return out;
  out.concurrency = rng.chance(10) ? limits::job_concurrency_max : rng.between(1, 4);
  out.pause_ms_max = rng.between(200, 1'000);
  out.work_ms_max = rng.between(0, 400);
  out.long_percent = rng.chance(50) ? rng.between(1, 15) : 0;
  out.fail_percent = rng.chance(50) ? rng.between(1, 25) : 0;
  out.lost_reply_percent = rng.chance(50) ? rng.between(1, 10) : 0;
  out.refused_percent = rng.chance(30) ? rng.between(1, 15) : 0;
  out.timeout_ms = rng.chance(30) ? rng.between(500, 3'000) : 0;
  out.crashes_max = rng.chance(30) ? static_cast<std::uint32_t>(rng.between(1, 2)) : 1'000;
  out.burst = out.concurrency > 4 ? limits::txn_steps_max + 2 : 0;
  out.has_longest_names = rng.chance(20);
  out.has_large_values = large_values;
  return out;
}

worker_options random_worker_options(base::random& rng, bool large_values) {
  auto durable_rng = rng.fork(22'596); // This label leaves the other mutants' known seeds
                                       // unchanged.
  worker_options out;
  out.process.ttl_ms = rng.between(1'000, 3'000);
  out.shards.name = queues::legacy_shard_set_name(queue_name);
  out.shards.shard_count = static_cast<std::uint32_t>(rng.between(1, 12));
  out.shards.callback_timeout_ms = rng.between(200, 2'000);
  out.callback_ms_max = rng.between(1, 150);
  if (rng.chance(30))
    out.hang_percent = rng.between(1, 5);
  if (rng.chance(30))
    out.fail_percent = rng.between(1, 5);
  out.calls = random_call_profile(rng, out.process.ttl_ms);
  out.calls.handoff_awaits_nested_calls = out.shards.callback_timeout_ms >= 1'500;
  randomize_handlers(rng.fork(7), out);
  out.jobs = random_job_profile(rng.fork(6), large_values);
  if (durable_rng.chance(55))
    out.durable = random_durable_workload(durable_rng, out.shards.name, out.shards.shard_count);
  return out;
}

} // namespace

workers::workers(world& sim_world, base::random rng, std::size_t count, bool large_values)
  : world_(sim_world),
    rng_(rng),
    options_(random_worker_options(rng_, large_values)),
    common_{{sim_world.log(),
             sim_world.situations(),
             {options_.shards.name, options_.shards.shard_count,
              ms(options_.shards.callback_timeout_ms), ms(options_.process.ttl_ms)}},
            {common_.shards, sim_world.situations()},
            {sim_world, rng_.fork(5)},
            {sim_world.log(), sim_world.situations()},
            {sim_world.log(), options_.shards.name, options_.shards.shard_count}} {
  for (std::size_t i = 0; i < count; ++i) {
    slots_.push_back({options_, nullptr, 0, false});
    slots_.back().options.process.name = slots_.back().options.shards.address = "p"
                                                                                + std::to_string(i);
  }
  if (rng_.fork(8).chance(10)) // A process whose callbacks always throw.
    slots_.back().options.fail_percent = 100;
  newcomer_.options = options_;
  newcomer_.options.process.name = newcomer_.options.shards.address = "newcomer";
  newcomer_.options.hang_percent = newcomer_.options.fail_percent = 0;
}

void workers::begin() {
  for (auto& x : slots_)
    start_later(x, seconds(1));
  schedule_fault();
}

void workers::start(worker_slot& slot) {
  if (slot.current != nullptr && slot.current->is_alive())
    return;
  incarnations_.push_back(std::make_unique<worker>(world_, rng_.fork(rng_.next()), slot.options,
                                                   common_, incarnations_.size()));
  slot.current = incarnations_.back().get();
  if (quiescing_)
    slot.current->quiesce();
  slot.current->begin();
}

void workers::start_later(worker_slot& x, micros about) {
  world_.time().after(rng_.between(about / 2, about * 3 / 2), [this, &x] {
    if (!quiescing_)
      start(x);
  });
}

// -- faults ---------------------------------------------------------------------------------------

void workers::schedule_fault() {
  world_.time().after(rng_.between(ms(100), ms(1'500)), [this] {
    if (quiescing_)
      return;
    auto& x = slots_[rng_.below(slots_.size())];
    common_.jobs.check_new_events();
    if (x.current != nullptr && x.current->is_alive())
      inject_fault(x);
    schedule_fault();
  });
}

void workers::inject_fault(worker_slot& slot) {
  const auto nodes = rng_.next();
  const auto roll = rng_.below(120);
  if (roll >= 116) // Long enough for its callers to report the process.
    slot.current->partition_from_workers(seconds(15));
  else if (roll >= 100)
    slot.current->partition_from_workers(rng_.chance(50) ? 0 : rng_.between(ms(50), ms(800)));
  else if (roll < 30)
    slot.current->partition_from_nodes(nodes, rng_.chance(30) ? 0 : rng_.between(ms(50), ms(800)));
  else if (roll < 45)
    slot.current->pause(rng_.between(ms(50), ms(800)));
  else if (roll < 55)
    slot.current->compact(world_.log().store().current());
  else if (roll < 75)
    slot.current->retire();
  else
    lose_lease(slot);
  // Retired processes also restart.
  if (slot.current->is_retiring())
    start_later(slot, seconds(2));
}

/// Pauses, partitions or kills the process, so that its lease may expire.
void workers::lose_lease(worker_slot& slot) {
  if (slot.losses == losses_max)
    return;
  ++slot.losses;
  const auto ttl = ms(options_.process.ttl_ms);
  const auto lasts = rng_.between(ttl / 10, 2 * ttl);
  constexpr auto all_nodes = ~std::uint64_t{0};
  switch (rng_.below(3)) {
  case 0:
    if (lasts > ttl + ttl / 2) // Long enough for the checks to consider the lease expired.
      return slot.current->pause_at_next_call(2 * lasts);
    return slot.current->pause(lasts);
  case 1:
    return slot.current->partition_from_nodes(all_nodes, lasts);
  default:
    slot.current->kill();
    start_later(slot, lasts);
  }
}

void workers::quiesce() {
  quiescing_ = true;
  for (auto& x : incarnations_)
    x->quiesce();
  const auto returns = rng_.below(slots_.size());
  for (std::size_t i = 0; i < slots_.size(); ++i) {
    auto& slot = slots_[i];
    slot.options.hang_percent = slot.options.fail_percent = 0;
    slot.stays_down = i != returns && rng_.chance(30);
    if (!slot.stays_down)
      start(slot);
    else if (slot.current != nullptr && slot.current->is_alive() && !slot.current->is_retiring())
      slot.current->kill();
  }
}

// -- liveness checks ------------------------------------------------------------------------------

/// Polls only every 20 ms, because each check scans all shards.
bool workers::run_until(const std::function<bool()>& condition, micros timeout) {
  for (const auto until = world_.now() + timeout; world_.now() < until; world_.run_for(ms(20))) {
    checks_.check_new_events(world_.now());
    common_.jobs.check_new_events();
    common_.durable.check_log();
    for (const auto& x : incarnations_)
      if (x->is_alive() && !x->is_paused() && x->jobs() != nullptr)
        x->jobs()->require_not_idle();
    if (condition())
      return true;
  }
  return false;
}

bool workers::all_shards_active() const {
  std::size_t out = 0;
  for (const auto& x : incarnations_)
    out += checks_.active_shards_of(x->number());
  return out == options_.shards.shard_count;
}

/// Returns whether all shards are active and the processes' shard counts differ by at most one.
bool workers::is_balanced() const {
  std::size_t least = SIZE_MAX;
  std::size_t most = 0;
  for (const auto& x : incarnations_) {
    if (!x->is_alive())
      continue;
    const auto has = checks_.active_shards_of(x->number());
    least = std::min(least, has);
    most = std::max(most, has);
  }
  return all_shards_active() && most - least <= 1;
}

void workers::require_convergence() {
  const auto is_ready = [this] {
    return std::none_of(incarnations_.begin(), incarnations_.end(), [](const auto& x) {
      return x->is_alive() && (x->is_paused() || x->is_retiring());
    });
  };
  require_in_time(run_until(is_ready, seconds(30)), "a process that retires leaves");
  for (auto& x : slots_)
    if (!x.stays_down)
      start(x);
  require_in_time(run_until([this] { return all_shards_active(); }, ownership_timeout),
                  "each shard finds a holder", "held", checks_.held(), "of",
                  options_.shards.shard_count);
  require_in_time(run_until([this] { return is_balanced(); }, balance_timeout),
                  "each process has its part", "shards", options_.shards.shard_count, "processes",
                  slots_.size());
  const auto producer = std::find_if(incarnations_.begin(), incarnations_.end(),
                                     [](const auto& x) { return x->is_alive(); });
  if (options_.jobs.concurrency == 1 && producer != incarnations_.end()) {
    (*producer)->jobs()->add_blocking_job();
    run_until([] { return false; }, seconds(4)); // Wait until both jobs are stored.
  }
  // Hundreds of jobs may be queued, and one worker slot on a slow network completes four per
  // second.
  for (auto left = common_.jobs.remaining_keys(); left != 0; left = common_.jobs.remaining_keys())
    require_in_time(run_until(
                      [this, left] {
                        return common_.jobs.remaining_keys()
                               <= left - std::min<std::size_t>(left, 50);
                      },
                      seconds(60)),
                    "all jobs are done, and no claim stays", "keys", common_.jobs.remaining_keys());
  const auto are_delivered = [this] {
    return common_.durable.undelivered() == 0
           && std::none_of(incarnations_.begin(), incarnations_.end(),
                           [](const auto& x) { return x->awaits_durable_replies(); });
  };
  if (options_.durable)
    require_in_time(run_until(are_delivered, seconds(60)),
                    "durable entities get all reminders and messages, and reply to all requests");
  const auto are_done = [this, so_far = common_.calls.count()] {
    return common_.calls.have_completed(so_far);
  };
  require_in_time(run_until(are_done, seconds(30)), "calls end");
  world_.run_for(seconds(1)); // Let all processes notice broken connections.
  common_.calls.expect_success(true);
  require_stable_placement();
  require_minimal_moves_on_join();
  require_departure({newcomer_.current});
  common_.calls.expect_success(false); // Soon no process will be left to reply.
  std::vector<worker*> all;
  for (const auto& x : incarnations_)
    all.push_back(x.get());
  require_departure(all);
  require(checks_.held() == 0, "whoever leaves gives back what it has", "held", checks_.held());
}

/// Checks that shards stop moving. Retries, because earlier moves may still be completing.
void workers::require_stable_placement() {
  constexpr int attempts_max = 4;
  for (int attempt = 1; attempt <= attempts_max; ++attempt) {
    const auto claims = checks_.claims();
    const auto changes = checks_.assignment_changes();
    world_.run_for(ms(1'500));
    checks_.check_new_events(world_.now());
    if (checks_.claims() == claims && checks_.assignment_changes() == changes)
      return;
    require_in_time(attempt < attempts_max, "shards stop moving in a healed cluster", "claims",
                    checks_.claims() - claims, "changes of the plan",
                    checks_.assignment_changes() - changes);
  }
}

/// Checks that a join moves only the shards that the new process receives.
void workers::require_minimal_moves_on_join() {
  const auto claims = checks_.claims();
  start(newcomer_);
  world_.run_for(seconds(1));
  require_in_time(run_until([this] { return is_balanced(); }, seconds(10)),
                  "a newcomer gets its part", "shards", options_.shards.shard_count, "processes",
                  slots_.size() + 1);
  const auto gets = checks_.active_shards_of(newcomer_.current->number());
  require(checks_.claims() - claims <= gets, "a join moves what the newcomer gets", "moved",
          checks_.claims() - claims, "gets", gets);
}

void workers::require_departure(const std::vector<worker*>& leaving) {
  for (auto* x : leaving)
    if (x->is_alive())
      x->retire();
  const auto have_left = [&leaving] {
    return std::none_of(leaving.begin(), leaving.end(),
                        [](const auto* x) { return x->is_alive(); });
  };
  require_in_time(run_until(have_left, seconds(20)), "a process that retires leaves");
}

} // namespace quorate::sim
