#include "tests/sim/workers/workers.hpp"

#include "runtime/base/limits.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace quorate::sim {

namespace {

/// Maximum number of lease losses per process. Each loss lengthens the backoff before the process
/// gets shards again, and this limit keeps that backoff within seconds.
constexpr std::size_t lease_losses_max = 2;

/// Time allowed for every shard to get an owner once the processes are running. Includes the 10 s
/// cooldown after a failed callback.
constexpr micros ownership_timeout = seconds(20);
/// Time allowed for the shards to become balanced. A process that gave up a shard can get it back
/// only after a minute.
constexpr micros balance_timeout = seconds(75);
/// Time allowed for the durable workload to drain, including the crashes of poison deliveries. Far
/// shorter than a step of a wall clock.
constexpr micros durable_timeout = seconds(600);

/// A leader that can't tell which clock is wrong reports two clocks, which an operator then sets.
void set_disputed_clocks_later(world& nodes) {
  nodes.time().after(seconds(2), [&nodes] {
    const auto leader = nodes.leader();
    if (leader
        && std::ranges::count(nodes.at(*leader).node->status().counters, "clock_error_seconds",
                              &counter::name)
             > 1)
      return nodes.set_one_clock_ahead(0, 0);
    set_disputed_clocks_later(nodes);
  });
}

call_profile random_call_profile(base::random& rng, std::uint64_t ttl_ms) {
  call_profile out;
  out.call_interval_ms_max = rng.between(20, 400);
  out.deadline_ms_max = rng.between(200, 5'000);
  out.handler_ms_max = rng.between(1, 40);
  out.slow_handler_ms_max = 2 * ttl_ms;
  if (rng.chance(50))
    out.slow_handler_percent = rng.between(1, 5);
  if (rng.chance(30))
    out.nested_call_percent = rng.between(1, 20);
  if (rng.chance(30))
    out.release_key_early_percent = rng.between(1, 50);
  return out;
}

/// Randomizes the call handlers; half of the seeds use entities. The limits are often small enough
/// to be reached with the workload's four keys.
void randomize_handlers(base::random rng, worker_options& options) {
  const auto percent = [&rng](std::uint64_t most) {
    return rng.chance(60) ? rng.between(1, most) : 0;
  };
  auto& calls = options.calls;
  options.shards.hash = rng.chance(50) ? shard_hash::mixed : shard_hash::fnv1a;
  calls.no_reply_percent = percent(3);
  calls.calls_per_burst_max = rng.between(1, 6);
  if (rng.chance(20))
    calls.mailbox_max = rng.between(1, 4);
  if (rng.chance(50))
    return;
  options.callback_ms_max = 1; // A set of entities has no `on_begin` and `on_end` of its own.
  auto& entities = calls.entities.emplace();
  entities.table_options.actors_max = rng.between(1, 5);
  entities.table_options.idle_timeout_ms = rng.between(1, rng.chance(50) ? 300 : 20'000);
  entities.table_options.drain_timeout_ms = rng.between(0, 1'000);
  entities.table_options.passivation_timeout_ms = options.shards.callback_timeout_ms;
  entities.handler_ms_max = std::min<std::uint64_t>(calls.handler_ms_max, 15);
  entities.quit_percent = percent(60);
  entities.slow_handler_percent = percent(8);
  entities.unresponsive_percent = percent(20);
  entities.throw_percent = percent(40);
}

/// Many nested calls on few threads. The callback timeout and `actors_max` leave room for a chain
/// of calls through all keys.
void focus_on_nested_calls(base::random rng, worker_options& options) {
  options.shards.callback_timeout_ms = 2'000;
  options.shards.shard_count = static_cast<std::uint32_t>(rng.between(2, 6));
  auto& calls = options.calls;
  calls.handoff_awaits_nested_calls = true;
  calls.nested_call_percent = rng.between(20, 60);
  calls.handler_threads_max = rng.between(1, 3);
  if (!calls.entities)
    return;
  calls.entities->table_options.actors_max = 5;
  calls.entities->nested_call_percent = calls.nested_call_percent;
  calls.entities->exit_request_percent = rng.chance(50) ? rng.between(1, 100) : 0;
  // An exit handler's request may wait for a moving shard for 1 s. Calls wait behind that handler,
  // and a hand-off abandons calls after half of the callback timeout.
  if (calls.entities->exit_request_percent != 0)
    options.shards.callback_timeout_ms = 4'000;
  calls.entities->table_options.passivation_timeout_ms = options.shards.callback_timeout_ms;
}

job_profile random_job_profile(base::random rng, bool large_values) {
  job_profile out;
  if (rng.chance(35) && !large_values)
    return out;
  out.concurrency = rng.chance(10) ? limits::job_concurrency_max : rng.between(1, 4);
  out.enqueue_interval_ms_max = rng.between(200, 1'000);
  out.job_duration_ms_max = rng.between(0, 400);
  out.long_job_percent = rng.chance(50) ? rng.between(1, 15) : 0;
  out.job_failure_percent = rng.chance(50) ? rng.between(1, 25) : 0;
  out.lost_reply_percent = rng.chance(50) ? rng.between(1, 10) : 0;
  out.refused_result_percent = rng.chance(30) ? rng.between(1, 15) : 0;
  out.job_timeout_ms = rng.chance(30) ? rng.between(500, 3'000) : 0;
  out.crashes_max = rng.chance(30) ? static_cast<std::uint32_t>(rng.between(1, 5)) : 1'000;
  out.burst_job_count = out.concurrency > 4 ? limits::txn_steps_max + 2 : 0;
  out.uses_max_length_names = rng.chance(20);
  out.has_large_values = large_values;
  out.writing_job_percent = rng.chance(50) ? rng.between(1, 100) : 0;
  out.own_timeout_percent = rng.chance(50) ? rng.between(1, 50) : 0;
  return out;
}

worker_options random_worker_options(base::random& rng, const swarm& plan) {
  auto durable_rng = rng.fork(22'596); // This label leaves the other mutants' known seeds
                                       // unchanged.
  worker_options out;
  out.process.ttl_ms = rng.between(1'000, 3'000);
  out.shards.name = queues::legacy_shard_set_name(queue_name);
  out.shards.shard_count = static_cast<std::uint32_t>(rng.between(1, 12));
  out.shards.callback_timeout_ms = rng.between(200, 2'000);
  out.callback_ms_max = rng.between(1, 150);
  if (rng.chance(30))
    out.callback_hang_percent = rng.between(1, 5);
  if (rng.chance(30))
    out.callback_failure_percent = rng.between(1, 5);
  out.calls = random_call_profile(rng, out.process.ttl_ms);
  out.calls.handoff_awaits_nested_calls = out.shards.callback_timeout_ms >= 1'500;
  randomize_handlers(rng.fork(7), out);
  if (auto nesting = rng.fork(74);
      plan.is_calls_workload || (!plan.is_durable_workload && nesting.chance(30)))
    focus_on_nested_calls(nesting.fork(1), out);
  if (plan.is_calls_workload)
    return out;
  if (durable_rng.chance(55) || plan.is_durable_workload)
    out.durable = random_durable_workload(durable_rng, out.shards.name, out.shards.shard_count);
  if (plan.is_durable_workload)
    add_durable_faults(durable_rng.fork(1), plan.options.memory_limit_bytes != 0, *out.durable);
  else
    out.jobs = random_job_profile(rng.fork(6), plan.large_values);
  if (plan.is_sql_workload)
    use_sql_storage(durable_rng.fork(2), *out.durable);
  if (!plan.has_shard_calls)
    out.calls.call_interval_ms_max = 1'000'000'000;
  return out;
}

} // namespace

workers::workers(world& sim_world, base::random rng, const swarm& plan)
  : world_(sim_world),
    rng_(rng),
    is_durable_workload_(plan.is_durable_workload),
    healed_restart_count_(plan.is_calls_workload ? 8 : 1),
    options_(random_worker_options(rng_, plan)),
    environment_{{sim_world.log(),
                  sim_world.situations(),
                  {options_.shards.name, options_.shards.shard_count,
                   ms(options_.shards.callback_timeout_ms), ms(options_.process.ttl_ms)}},
                 {environment_.shard_checker, sim_world.situations()},
                 {sim_world, rng_.fork(5)},
                 {sim_world.log(), sim_world.situations()},
                 {sim_world.log(), sim_world.time(), sim_world.situations(),
                  options_.durable ? options_.durable->engine : durable::engine_options{}}} {
  for (std::size_t i = 0; i < plan.workers; ++i) {
    worker_slots_.push_back({options_, nullptr, 0, false});
    worker_slots_.back().options.process.name = worker_slots_.back()
                                                  .options.shards.address = "p" + std::to_string(i);
  }
  if (rng_.fork(8).chance(10)) // A process whose callbacks always throw.
    worker_slots_.back().options.callback_failure_percent = 100;
  late_joiner_.options = options_;
  late_joiner_.options.process.name = late_joiner_.options.shards.address = "newcomer";
  late_joiner_.options.callback_hang_percent = late_joiner_.options.callback_failure_percent = 0;
}

void workers::begin() {
  for (auto& x : worker_slots_)
    start_worker_later(x, seconds(1));
  schedule_fault();
  if (options_.durable && options_.durable->deployment_pause_ms_max > 0)
    schedule_deployment(0);
  if (environment_.durable.sql) {
    schedule_replication();
    schedule_failover();
  }
  if (auto draw = rng_.fork(63);
      options_.durable && options_.durable->reads_cluster_time && draw.chance(60)) {
    const auto node = draw.below(3);
    world_.set_one_clock_ahead(node, draw.between(3, 100) * 3'600'000 + 600'000);
  }
}

void workers::start_worker(worker_slot& slot) {
  if (slot.current_incarnation != nullptr && slot.current_incarnation->is_alive())
    return;
  slot.options.on_crash = [this, &slot] { start_worker_later(slot, ms(rng_.between(20, 1'000))); };
  // The other hosts of the durable workload join as plain shard sets do.
  slot.options.shards.is_fenced = is_durable_workload_ && rng_.chance(85);
  incarnations_.push_back(std::make_unique<worker>(world_, rng_.fork(rng_.next()), slot.options,
                                                   environment_, incarnations_.size()));
  slot.current_incarnation = incarnations_.back().get();
  if (faults_stopped_)
    slot.current_incarnation->stop_injecting_faults();
  slot.current_incarnation->begin();
}

void workers::start_worker_later(worker_slot& x, micros about) {
  world_.time().after(rng_.between(about / 2, about * 3 / 2), [this, &x] {
    if (!faults_stopped_)
      start_worker(x);
  });
}

// -- faults ---------------------------------------------------------------------------------------

void workers::schedule_fault() {
  world_.time().after(rng_.between(ms(100), ms(1'500)), [this] {
    if (faults_stopped_)
      return;
    auto& x = worker_slots_[rng_.below(worker_slots_.size())];
    environment_.job_checker.check_new_events();
    if (x.current_incarnation != nullptr && x.current_incarnation->is_alive())
      inject_fault(x);
    schedule_fault();
  });
}

void workers::schedule_deployment(std::size_t slot_index) {
  world_.time().after(
    ms(rng_.between(500, options_.durable->deployment_pause_ms_max)), [this, slot_index] {
      if (faults_stopped_)
        return;
      auto& slot = worker_slots_[slot_index % worker_slots_.size()];
      if (slot.current_incarnation != nullptr && slot.current_incarnation->is_alive()) {
        slot.current_incarnation->shut_down_gracefully();
        start_worker_later(slot, seconds(1));
      }
      change_leader();
      schedule_deployment(slot_index + 1);
    });
}

void workers::schedule_replication() {
  const auto lag_ms = rng_.between(1, options_.durable->standby_lag_ms_max);
  world_.time().after(ms(lag_ms), [this] {
    environment_.durable.check_log(); // A pruning is checked against the standby of its time.
    environment_.durable.sql->servers.replicate();
    schedule_replication();
  });
}

void workers::schedule_failover() {
  const auto pause_ms_max = options_.durable->failover_pause_ms_max;
  if (pause_ms_max == 0)
    return;
  world_.time().after(ms(rng_.below(pause_ms_max)), [this] {
    auto& servers = environment_.durable.sql->servers;
    if (servers.is_restored() || rng_.chance(50)) {
      if (servers.fail_over())
        world_.situations().hit(situation::sql_failover_lost_changes);
    } else if (faults_stopped_ || rng_.chance(50)) {
      servers.dump();
    } else {
      servers.restore_dump();
      world_.situations().hit(situation::sql_dump_restored);
    }
    if (!faults_stopped_ || servers.is_restored())
      schedule_failover();
  });
}

void workers::change_leader() {
  if (const auto leader = world_.leader())
    world_.ask(*leader, ops::transfer_request{world_.at(*leader).core()->current_status().leader},
               [](const auto&) {});
}

void workers::inject_fault(worker_slot& slot) {
  const auto nodes = rng_.next();
  const auto roll = rng_.below(120);
  // The partition lasts long enough for callers to report the process as unreachable.
  if (roll >= 116)
    slot.current_incarnation->partition_from_workers(seconds(15));
  else if (roll >= 100)
    slot.current_incarnation->partition_from_workers(
      rng_.chance(50) ? 0 : rng_.between(ms(50), ms(800)));
  else if (roll < 30)
    slot.current_incarnation->partition_from_nodes(
      nodes, rng_.chance(30) ? 0 : rng_.between(ms(50), ms(800)));
  else if (roll < 45)
    slot.current_incarnation->pause(rng_.between(ms(50), ms(800)));
  else if (roll < 55)
    slot.current_incarnation->compact_store(world_.log().store().current_revision());
  else if (roll < 75)
    slot.current_incarnation->shut_down_gracefully();
  else
    inject_lease_loss(slot);
  // A process that shuts down gracefully is also restarted later.
  if (slot.current_incarnation->is_shutting_down())
    start_worker_later(slot, seconds(2));
}

/// Pauses, partitions or kills the process, so that its lease may expire.
void workers::inject_lease_loss(worker_slot& slot) {
  if (slot.lease_loss_count == lease_losses_max)
    return;
  ++slot.lease_loss_count;
  const auto ttl = ms(options_.process.ttl_ms);
  const auto lasts = rng_.between(ttl / 10, 2 * ttl);
  constexpr auto all_nodes = ~std::uint64_t{0};
  if (slot.options.shards.is_fenced && rng_.chance(30))
    return slot.current_incarnation->isolate_with_readers(lasts);
  if (slot.options.shards.is_fenced && rng_.chance(70)) // Peers take the live process for dead.
    slot.current_incarnation->partition_from_workers(lasts);
  switch (rng_.below(3)) {
  case 0:
    if (lasts > ttl + ttl / 2) // Long enough for the checks to consider the lease expired.
      return slot.current_incarnation->pause_at_next_call(2 * lasts);
    return slot.current_incarnation->pause(lasts);
  case 1:
    return slot.current_incarnation->partition_from_nodes(all_nodes, lasts);
  default:
    slot.current_incarnation->kill();
    start_worker_later(slot, lasts);
  }
}

void workers::quiesce() {
  faults_stopped_ = true;
  if (options_.durable && options_.durable->reads_cluster_time)
    set_disputed_clocks_later(world_);
  for (auto& x : incarnations_)
    x->stop_injecting_faults();
  const auto returns = rng_.below(worker_slots_.size());
  for (std::size_t i = 0; i < worker_slots_.size(); ++i) {
    auto& slot = worker_slots_[i];
    slot.options.callback_hang_percent = slot.options.callback_failure_percent = 0;
    if (slot.options.durable)
      slot.options.durable->old_release_percent = 0;
    slot.stays_down = i != returns && rng_.chance(30);
    if (!slot.stays_down)
      start_worker(slot);
    else if (slot.current_incarnation != nullptr && slot.current_incarnation->is_alive()
             && !slot.current_incarnation->is_shutting_down())
      slot.current_incarnation->kill();
  }
}

// -- liveness checks ------------------------------------------------------------------------------

/// Runs the simulation until `condition` holds or the timeout expires. Polls only every 20 ms,
/// because each check scans all shards.
bool workers::run_until(const std::function<bool()>& condition, micros timeout) {
  for (const auto until = world_.now() + timeout; world_.now() < until; world_.run_for(ms(20))) {
    shard_checks_.check_new_events(world_.now());
    environment_.job_checker.check_new_events();
    environment_.durable.check_log();
    for (const auto& x : incarnations_)
      if (x->is_alive() && !x->is_paused() && x->jobs() != nullptr)
        x->jobs()->require_no_idle_with_ready_job();
    if (condition())
      return true;
  }
  return false;
}

bool workers::all_shards_active() const {
  std::size_t out = 0;
  for (const auto& x : incarnations_)
    out += shard_checks_.active_shard_count_of(x->incarnation_number());
  return out == options_.shards.shard_count;
}

/// Returns whether all shards are active and the processes' shard counts differ by at most one.
bool workers::is_balanced() const {
  std::size_t least = SIZE_MAX;
  std::size_t most = 0;
  for (const auto& x : incarnations_) {
    if (!x->is_alive())
      continue;
    const auto has = shard_checks_.active_shard_count_of(x->incarnation_number());
    least = std::min(least, has);
    most = std::max(most, has);
  }
  return all_shards_active() && most - least <= 1;
}

bool workers::are_durable_entities_idle() const {
  return environment_.durable.deliveries.waiting().empty()
         && !environment_.durable.has_dropped_rows() && !environment_.durable.has_erasure_notices()
         && std::none_of(incarnations_.begin(), incarnations_.end(),
                         [](const auto& x) { return x->has_durable_work(); });
}

/// Upgrades the processes of the old release, and restarts those that crash, until nothing is left
/// to deliver. Crashes delay the balancing of shards for minutes, so the placement isn't checked.
void workers::require_durable_convergence() {
  const auto is_done = [this] {
    for (auto& slot : worker_slots_) {
      if (!slot.stays_down)
        start_worker(slot);
      if (auto* running = slot.current_incarnation; running != nullptr && running->is_old_release()
                                                    && !running->is_shutting_down()
                                                    && !running->is_paused())
        running->shut_down_gracefully();
    }
    const auto& sql = environment_.durable.sql;
    return are_durable_entities_idle()
           && (!sql
               || (!sql->has_records() && !sql->has_stored_replies() && sql->is_primary_current()));
  };
  const auto& waiting = environment_.durable.deliveries.waiting();
  const bool has_converged = run_until(is_done, durable_timeout);
  require_in_time(has_converged,
                  "durable entities get all reminders and messages, and reply to all requests",
                  "waiting", waiting.size(), "first", waiting.empty() ? 0 : *waiting.begin());
  require_exit_of_all();
  if (options_.durable->deployment_pause_ms_max > 0 && !environment_.durable.sql)
    require_retention_ends();
}

/// No host is left to revoke a lease, and no leader lasts for a whole retention.
void workers::require_retention_ends() {
  constexpr int leaders_max = 30;
  const auto has_ended = [this] { return !environment_.durable.has_stored_replies(); };
  for (int leaders = 0; leaders < leaders_max && !has_ended(); ++leaders) {
    world_.situations().hit(situation::durable_retention_outlasts_leader);
    change_leader();
    run_until(has_ended, ms(options_.durable->engine.reply_retention_ms / 2));
  }
  require_in_time(has_ended(), "the retention of replies ends under frequent deployments");
}

void workers::require_convergence() {
  if (is_durable_workload_)
    return require_durable_convergence();
  const auto is_ready = [this] {
    return std::none_of(incarnations_.begin(), incarnations_.end(), [](const auto& x) {
      return x->is_alive() && (x->is_paused() || x->is_shutting_down());
    });
  };
  require_in_time(run_until(is_ready, seconds(30)), "a process that retires leaves");
  for (auto& x : worker_slots_)
    if (!x.stays_down)
      start_worker(x);
  // The coordinator may assign shards to a dead process until its lease has expired.
  const auto are_members_alive = [this] {
    const auto alive = std::count_if(incarnations_.begin(), incarnations_.end(),
                                     [](const auto& x) { return x->is_alive(); });
    return shard_checks_.member_count() <= static_cast<std::size_t>(alive);
  };
  require_in_time(run_until(are_members_alive, ownership_timeout), "dead processes leave the set",
                  "members", shard_checks_.member_count());
  require_in_time(run_until([this] { return all_shards_active(); }, ownership_timeout),
                  "each shard finds a holder", "held", shard_checks_.owned_shard_count(), "of",
                  options_.shards.shard_count);
  require_in_time(run_until([this] { return is_balanced(); }, balance_timeout),
                  "each process has its part", "shards", options_.shards.shard_count, "processes",
                  worker_slots_.size());
  const auto producer = std::find_if(incarnations_.begin(), incarnations_.end(),
                                     [](const auto& x) { return x->is_alive(); });
  if (options_.jobs.concurrency == 1 && producer != incarnations_.end()) {
    (*producer)->jobs()->add_blocking_job();
    run_until([] { return false; }, seconds(4)); // Wait until both jobs are stored.
  }
  // Require steady progress instead of one deadline: hundreds of jobs may be queued, and one worker
  // slot on a slow network completes only four per second.
  for (auto left = environment_.job_checker.count_unfinished_keys(); left != 0;
       left = environment_.job_checker.count_unfinished_keys())
    require_in_time(run_until(
                      [this, left] {
                        return environment_.job_checker.count_unfinished_keys()
                               <= left - std::min<std::size_t>(left, 50);
                      },
                      seconds(60)),
                    "all jobs are done, and no claim stays", "keys",
                    environment_.job_checker.count_unfinished_keys());
  if (options_.durable)
    require_in_time(run_until([this] { return are_durable_entities_idle(); }, seconds(60)),
                    "durable entities get all reminders and messages, and reply to all requests");
  const auto are_done = [this, so_far = environment_.call_checker.sent_call_count()] {
    return environment_.call_checker.have_first_calls_completed(so_far);
  };
  require_in_time(run_until(are_done, seconds(30)), "calls end");
  // A shard that is assigned to a process in its cooldown stays without an owner for seconds.
  // A hand-off that started under the faults may still have to kill an entity.
  const auto are_shards_settled = [this] {
    return std::none_of(incarnations_.begin(), incarnations_.end(),
                        [](const auto& x) { return x->has_unsettled_shard(); });
  };
  require_in_time(run_until(are_shards_settled, seconds(30)), "hand-offs and cooldowns end");
  world_.run_for(seconds(1)); // Let all processes notice broken connections.
  environment_.call_checker.expect_success(true);
  for (int i = 0; i < healed_restart_count_; ++i) {
    require_stable_placement();
    require_minimal_moves_on_join();
    require_graceful_exit({late_joiner_.current_incarnation});
  }
  environment_.call_checker.expect_success(false); // Soon no process will be left to reply.
  require_exit_of_all();
  require(shard_checks_.owned_shard_count() == 0, "whoever leaves gives back what it has", "held",
          shard_checks_.owned_shard_count());
}

void workers::require_exit_of_all() {
  std::vector<worker*> all;
  for (const auto& x : incarnations_)
    all.push_back(x.get());
  require_graceful_exit(all);
}

/// Checks that shards stop moving. Retries, because earlier moves may still be completing.
void workers::require_stable_placement() {
  constexpr int attempts_max = 4;
  for (int attempt = 1; attempt <= attempts_max; ++attempt) {
    const auto claims = shard_checks_.acquisition_count();
    const auto changes = shard_checks_.assignment_change_count();
    world_.run_for(ms(1'500));
    shard_checks_.check_new_events(world_.now());
    if (shard_checks_.acquisition_count() == claims
        && shard_checks_.assignment_change_count() == changes)
      return;
    require_in_time(attempt < attempts_max, "shards stop moving in a healed cluster", "claims",
                    shard_checks_.acquisition_count() - claims, "changes of the plan",
                    shard_checks_.assignment_change_count() - changes);
  }
}

/// Checks that a join moves only the shards that the new process receives.
void workers::require_minimal_moves_on_join() {
  const auto claims = shard_checks_.acquisition_count();
  start_worker(late_joiner_);
  world_.run_for(seconds(1));
  require_in_time(run_until([this] { return is_balanced(); }, seconds(10)),
                  "a newcomer gets its part", "shards", options_.shards.shard_count, "processes",
                  worker_slots_.size() + 1);
  const auto gets = shard_checks_.active_shard_count_of(
    late_joiner_.current_incarnation->incarnation_number());
  require(shard_checks_.acquisition_count() - claims <= gets, "a join moves what the newcomer gets",
          "moved", shard_checks_.acquisition_count() - claims, "gets", gets);
}

void workers::require_graceful_exit(const std::vector<worker*>& leaving) {
  for (auto* x : leaving)
    if (x->is_alive())
      x->shut_down_gracefully();
  const auto have_left = [&leaving] {
    return std::none_of(leaving.begin(), leaving.end(),
                        [](const auto* x) { return x->is_alive(); });
  };
  require_in_time(run_until(have_left, seconds(20)), "a process that retires leaves");
}

} // namespace quorate::sim
