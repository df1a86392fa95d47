#include "tests/sim/workers/worker.hpp"

#include "runtime/client/requests.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sim {

namespace {

std::vector<std::string> addresses_of_nodes(const world& in) {
  std::vector<std::string> out;
  for (std::size_t i = 0; i < in.size(); ++i)
    out.push_back(in.at(i).options.address);
  return out;
}

client_side::caller_options random_caller_options(const world& in, base::random& rng) {
  client_side::caller_options out;
  out.nodes = addresses_of_nodes(in);
  out.deadline_ms = rng.between(1'000, 10'000);
  out.attempt_timeout_ms = rng.between(100, 500);
  out.reliable_transport = true;
  return out;
}

client_side::watch_client_options random_worker_watch_options(const world& in, base::random& rng) {
  client_side::watch_client_options out;
  out.nodes = addresses_of_nodes(in);
  if (rng.chance(50))
    out.local_node = out.nodes[rng.below(out.nodes.size())];
  out.attempt_timeout_ms = rng.between(100, 3'000);
  return out;
}

sharding::store_response to_store_reply(client_side::client_reply&& from) {
  if (auto* found = std::get_if<kv::store_reply>(&from))
    return std::move(*found);
  const auto* why = std::get_if<error>(&from);
  return why != nullptr ? *why : make_error(errc::malformed);
}

} // namespace

worker::worker(world& sim_world, base::random rng, const worker_options& options,
               worker_environment& common, worker_number number)
  : world_(sim_world),
    rng_(rng),
    options_(options),
    shard_checks_(common.shard_checker),
    incarnation_number_(number),
    store_client_{random_caller_options(sim_world, rng_), rng_.fork(1)},
    watch_client_{random_worker_watch_options(sim_world, rng_), rng_.fork(2)},
    participant_(options.process, rng_.fork(3)),
    shard_set_id_(participant_.join(options.shards)),
    shard_calls_(sim_world, rng_.fork(4), options.calls, common.call_checker, common.network,
                 {options.process.name, number, options.shards.name, options.shards.layout(),
                  options.shards.callback_timeout_ms, options.process.ttl_ms,
                  [this](const calls::reachability_change& x) {
                    participant_.set_reachable(shard_set_id_, x.process, x.address, x.is_reachable);
                  },
                  [this](action what) { run_when_active(std::move(what)); },
                  [this] { return paused_until_; },
                  [this](const std::string& address, sharding::connection_event event) {
                    participant_.on_connection_event(shard_set_id_, address, event, now_ms());
                  }}) {
  participant_.subscribe_to_owners(shard_set_id_);
  if (options.durable)
    durable_.emplace(sim_world, rng_.fork(6), *options.durable, common.durable,
                     worker_durable::host{options.process.name,
                                          [this](action task) { run_when_active(std::move(task)); },
                                          [this](sharding::request request, store_callback then) {
                                            submit_store_request(std::move(request),
                                                                 std::move(then));
                                          },
                                          [this] {
                                            kill();
                                            options_.on_crash();
                                          },
                                          watch_client_});
  if (options.jobs.concurrency != 0)
    jobs_.emplace(sim_world, rng_.fork(5), options.jobs, common.job_checker,
                  worker_jobs::host{options.process.name,
                                    [this](action what) { run_when_active(std::move(what)); },
                                    [this](sharding::request what, store_callback then) {
                                      submit_store_request(std::move(what), std::move(then));
                                    }});
}

void worker::begin() {
  world_.lines().line(world_.now(), trace::nobody, "process", name(), " starts, life ",
                      incarnation_number_);
  shard_calls_.begin();
  if (jobs_)
    jobs_->begin();
  if (durable_)
    durable_->start();
  run_until_idle();
}

/// Runs `task` now or after the current pause. A dead process drops it.
void worker::run_when_active(action task) {
  if (!is_alive_)
    return;
  if (is_paused())
    return world_.time().at(paused_until_,
                            [this, what = std::move(task)] { run_when_active(what); });
  task();
  run_until_idle();
}

// -- event loop -----------------------------------------------------------------------------------

void worker::run_until_idle() {
  while (is_alive_ && run_once()) {
    // nop
  }
  if (!is_alive_)
    return;
  shard_checks_.require_released_after_expiry(incarnation_number_, world_.now());
  shard_calls_.require_nothing_overdue();
  const auto due_ms = std::min({participant_.due_ms(),
                                jobs_ ? jobs_->queue().due_ms() : sharding::never,
                                durable_ ? durable_->due_ms() : sharding::never});
  require(due_ms > now_ms(), "a process that has nothing to do sleeps", name(), "wakes at ms",
          due_ms, "now", now_ms());
  schedule_wakeup();
}

/// Performs pending effects, and returns whether there were any.
bool worker::run_once() {
  participant_.set_has_queue_workers(jobs_ && !jobs_->queue().is_drained());
  auto wanted = participant_.take_effects(now_ms());
  dispatch_user_callbacks(wanted);
  for (auto& [id, what] : wanted.requests)
    submit_store_request(std::move(what), [this, id = id](sharding::store_response reply) {
      participant_.on_reply(id, std::move(reply), now_ms());
    });
  for (const auto id : wanted.watches_to_cancel)
    watch_client_.cancel(id);
  for (auto& each : wanted.watches_to_open)
    watch_client_.start(std::move(each), false, now_ms());
  const bool has_called = shard_calls_.run_once();
  const bool has_worked = jobs_
                          && jobs_->run_once(participant_.own_process_entry().lease(now_ms()));
  const bool has_stepped = durable_ && durable_->step();
  auto called = store_client_.take_effects();
  for (const auto& each : called.requests)
    send(each);
  for (auto& each : called.finished_calls)
    if (const auto found = pending_store_requests_.find(each.id);
        found != pending_store_requests_.end()) {
      const auto then = std::move(found->second);
      pending_store_requests_.erase(found);
      then(to_store_reply(std::move(each.content)));
    }
  auto watched = watch_client_.take_effects();
  for (const auto& [to, calls] : watched.requests_by_node)
    send_watch_requests(to, calls);
  for (auto& [id, update] : watched.notifications) {
    const bool is_batch = std::holds_alternative<kv::watch_batch>(update);
    if (!durable_ || !durable_->on_watch(id, update))
      participant_.on_watch_event(id, std::move(update), now_ms());
    if (is_batch)
      watch_client_.acknowledge(id);
  }
  return advance_shutdown() || has_called || has_worked || has_stepped || !wanted.requests.empty()
         || !wanted.watches_to_open.empty() || !wanted.watches_to_cancel.empty()
         || !wanted.connections_to_open.empty() || !wanted.callbacks.empty()
         || !called.requests.empty() || !called.finished_calls.empty()
         || !watched.requests_by_node.empty() || !watched.notifications.empty();
}

/// Schedules a wake-up for the earliest deadline.
void worker::schedule_wakeup() {
  const auto due = std::min({participant_.due_ms(), shard_calls_.due_ms(),
                             jobs_ ? jobs_->queue().due_ms() : sharding::never,
                             durable_ ? durable_->due_ms() : sharding::never,
                             store_client_.next_due_ms().value_or(sharding::never),
                             watch_client_.next_due_ms().value_or(sharding::never)});
  if (due >= wakeup_ms_)
    return;
  wakeup_ms_ = due;
  world_.time().at(std::max(world_.now(), due * 1'000), [this, due] {
    if (due != wakeup_ms_)
      return; // This timer was superseded by an earlier one.
    run_when_active([this] {
      wakeup_ms_ = sharding::never;
      shard_calls_.tick();
      store_client_.tick(now_ms());
      watch_client_.tick(now_ms());
    });
  });
}

void worker::submit_store_request(sharding::request request, store_callback then) {
  const client_side::call_id call{++last_call_id_};
  pending_store_requests_.emplace(call, std::move(then));
  const auto at_most_ms = request.deadline_ms - std::min(request.deadline_ms, now_ms());
  std::visit(
    [&](auto&& content) {
      client_side::client_request sent{std::forward<decltype(content)>(content)};
      if (auto* witness = client_side::witness_in(sent))
        *witness = world_.draw_witness();
      store_client_.submit(call, std::move(sent), now_ms(), {at_most_ms});
    },
    std::move(request.content));
}

// -- user callbacks -------------------------------------------------------------------------------

/// Delivers the participant's effects to the simulated user code, in the same order as
/// `api::participant_actor`: release lost shards, publish the new lease's validity, then run the
/// other callbacks.
void worker::dispatch_user_callbacks(const sharding::participant::effects& effects) {
  for (const auto& each : effects.callbacks)
    if (each.event.is_lost())
      start_user_callback(each);
  shard_calls_.set_lease_valid_until(participant_.lease_valid_until_ms(shard_set_id_));
  for (const auto& each : effects.callbacks)
    if (!each.event.is_lost())
      start_user_callback(each);
  const auto* holders = participant_.owners(shard_set_id_);
  for (const auto& [set, moved] : effects.owner_changes)
    for (const auto shard : moved)
      shard_calls_.on_owner_changed(
        shard, calls::endpoint_of(holders != nullptr ? holders->find(shard) : std::nullopt));
  for (const auto& [set, host] : effects.connections_to_open)
    shard_calls_.connect(host.address);
  for (const auto& [set, address] : effects.departed_addresses)
    shard_calls_.stop_probing(address);
  for (const auto& [set, status] : effects.changed_statuses)
    for (const auto shard : status.stuck_shards)
      shard_calls_.on_shard_lost(shard);
}

void worker::start_user_callback(const sharding::participant::user_callback& callback) {
  const auto shard = callback.event.shard_number;
  world_.lines().line(world_.now(), trace::nobody, "process", name(),
                      callback.event.is_start ? " begins" : " ends", " shard ", shard, " token ",
                      callback.event.token.value);
  if (callback.event.is_start) {
    shard_checks_.on_acquire(incarnation_number_, shard, callback.event.token, world_.now());
    shard_calls_.prepare_shard(shard, callback.event.token);
    return run_callback(callback);
  }
  shard_checks_.on_release(incarnation_number_, shard, world_.now());
  shard_calls_.drain(shard, callback.event.reason,
                     [this, callback](bool is_graceful) { run_callback(callback, is_graceful); });
}

/// Simulates a user callback of random duration. The participant sometimes learns of its return
/// slightly late, as with real threads.
void worker::run_callback(const sharding::participant::user_callback& callback, bool is_graceful) {
  const bool fails = rng_.chance(options_.callback_failure_percent) || !is_graceful;
  const auto lasts_ms = rng_.chance(options_.callback_hang_percent)
                          ? 3 * options_.shards.callback_timeout_ms
                          : rng_.below(options_.callback_ms_max + 1);
  const auto is_heard_after = rng_.chance(10) ? rng_.below(ms(2)) : 0;
  const auto returned = [this, set = callback.set, shard = callback.event.shard_number, fails] {
    shard_checks_.on_callback_returned(incarnation_number_, shard, fails, world_.now());
    participant_.on_callback_returned(set, shard, fails, now_ms());
  };
  world_.time().after(
    ms(lasts_ms), [this, event = callback.event, fails, is_heard_after, returned] {
      run_when_active([this, event, fails, is_heard_after, returned] {
        if (event.is_start && !fails)
          shard_calls_.activate_shard(event.shard_number, event.token);
        if (durable_ && !event.is_start)
          durable_->release(event.shard_number);
        else if (durable_ && !fails)
          durable_->acquire(event.shard_number, event.token);
        if (is_heard_after == 0)
          return returned();
        world_.time().after(is_heard_after, [this, returned] { run_when_active(returned); });
      });
    });
}

// -- faults ---------------------------------------------------------------------------------------

void worker::pause(micros duration) {
  world_.lines().line(world_.now(), trace::nobody, "process", name(), " stands still for us ",
                      duration);
  paused_until_ = std::max(paused_until_, world_.now() + duration);
}

void worker::kill() {
  world_.lines().line(world_.now(), trace::nobody, "process", name(), " ends");
  is_alive_ = false;
  shard_checks_.on_process_exit(incarnation_number_);
  shard_calls_.on_process_exit();
  for (const auto& [address, x] : std::exchange(connections_, {}))
    world_.hang_up(x.id);
}

void worker::shut_down_gracefully() {
  run_when_active([this] {
    world_.lines().line(world_.now(), trace::nobody, "process", name(), " retires");
    is_shutting_down_ = true;
    shard_calls_.stop();
    if (jobs_)
      jobs_->queue().drain();
    participant_.shut_down(now_ms());
  });
}

/// Advances a graceful exit. Returns true if it closed the shard set.
bool worker::advance_shutdown() {
  if (!is_shutting_down_)
    return false;
  const auto* shards = participant_.find_shard_owner(shard_set_id_);
  if (!has_closed_set_ && shards->is_drained() && shard_calls_.is_idle()
      && (!jobs_ || jobs_->queue().is_drained())) {
    has_closed_set_ = true;
    participant_.close(shard_set_id_, now_ms());
    return true;
  }
  if (shards == nullptr && participant_.has_left()) {
    shard_calls_.disconnect_callers();
    kill();
  }
  return false;
}

void worker::compact_store(revision to) {
  run_when_active([this, to] {
    store_client_.submit(client_side::call_id{++last_call_id_}, kv::change{kv::compaction{to}},
                         now_ms());
  });
}

} // namespace quorate::sim
