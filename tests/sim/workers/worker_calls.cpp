#include "tests/sim/workers/worker_calls.hpp"

#include "runtime/base/shard_of.hpp"
#include "runtime/sharding/keys.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

namespace quorate::sim {

namespace {

/// Few keys, so that calls for the same key often overlap.
constexpr const char* call_target_keys[] = {"apples", "beans", "carrots", "dates"};
/// The caller of one in this many calls leaves early.
constexpr std::uint64_t cancelled_call_interval = 13;

} // namespace

worker_calls::worker_calls(world& sim_world, base::random rng, const call_profile& profile,
                           call_checks& checks, call_connections& lines, host_process host)
  : world_(sim_world),
    rng_(rng),
    profile_(profile),
    call_checks_(checks),
    connections_(lines),
    host_(std::move(host)),
    inbound_options_{host_.shard_set_name,         host_.layout,
                     host_.callback_timeout_ms,    profile.mailbox_max,
                     profile.entities.has_value(), profile.handler_threads_max},
    calls_({host_.shard_set_name, 1, host_.layout.count, host_.lease_ms}, inbound_options_,
           host_.process_name) {
  if (profile.entities)
    entities_.emplace(
      sim_world, rng_.fork(1), *profile.entities, checks, calls_.inbound(),
      worker_entities::host_process{host_.incarnation_number, host_.run_when_active,
                                    [this](const nested_caller& from, continuation then) {
                                      make_nested_call(from, std::move(then));
                                    }});
}

void worker_calls::begin() {
  connections_.add_peer(host_.process_name, *this);
  schedule_next_call();
}

void worker_calls::stop_injecting_faults() {
  faults_stopped_ = true;
  pending_fault_ = nullptr;
  profile_.slow_handler_percent = profile_.no_reply_percent = 0;
  profile_.calls_per_burst_max = std::min<std::uint64_t>(profile_.calls_per_burst_max, 2);
  connections_.end_isolation(*this);
  if (entities_)
    entities_->stop_injecting_faults();
  for (const auto& each : std::exchange(withheld_replies_, {}))
    run_when_active([this, each] { send_reply(each.first, each.second); });
  profile_.call_interval_ms_max = std::max<std::uint64_t>(profile_.call_interval_ms_max,
                                                          400); // Avoids backlogs.
}

void worker_calls::on_process_exit() {
  call_checks_.on_process_exit(host_.incarnation_number);
  connections_.remove_peer(*this);
}

// -- shards of the process ------------------------------------------------------------------------------------------

void worker_calls::drain(std::uint32_t shard, stop_reason reason, std::function<void(bool)> then) {
  calls_.inbound().drain(shard, reason, now_ms());
  calls_.outbound().on_drain_started({host_.shard_set_name, shard},
                                     now_ms() + inbound_options_.drain_grace_ms(reason));
  draining_shards_[shard] = {world_.now(), std::move(then)};
}

void worker_calls::on_drained(calls::drained_shard shard) {
  if (entities_)
    entities_->require_entities_stopped(shard.number);
  else
    require(!call_checks_.has_running_handler(host_.incarnation_number, shard.number),
            "a shard ends after its calls", "shard", shard.number, "at", host_.incarnation_number);
  call_checks_.require_graceful_drain(shard.is_graceful, shard.number);
  calls_.outbound().on_drain_finished({host_.shard_set_name, shard.number});
  draining_shards_.extract(shard.number).mapped().on_finished(shard.is_graceful);
}

/// A shard hand-off may exceed the callback timeout only while a plain call handler is still
/// running. Entities get no such exception.
void worker_calls::require_nothing_overdue() const {
  call_checks_.require_no_overdue_calls(host_.incarnation_number, host_.paused_until(),
                                        world_.now());
  for (const auto& [shard, each] : draining_shards_)
    sim::require_in_time(
      world_.now()
          <= std::max(each.started_at, host_.paused_until()) + ms(host_.callback_timeout_ms)
        || (!entities_ && call_checks_.has_running_handler(host_.incarnation_number, shard)),
      "a hand-off has a deadline", "shard", shard, "at", host_.process_name);
}

// -- connections ----------------------------------------------------------------------------------

void worker_calls::connect(const std::string& address) {
  const auto [known, is_new] = is_open_by_address_.try_emplace(address);
  if (is_new)
    connections_.connect(*this, address);
  else if (known->second)
    on_open(address);
}

void worker_calls::on_open(const std::string& address) {
  is_open_by_address_[address] = true;
  calls_.outbound().on_connection_opened(address, now_ms());
  host_.report_connection(address, sharding::connection_event::responsive);
}

void worker_calls::on_closed(const std::string& address, const error& reason) {
  is_open_by_address_.erase(address);
  calls_.outbound().on_connection_closed(address, reason, now_ms());
  host_.report_connection(address, sharding::connection_event::failed);
}

// -- effects --------------------------------------------------------------------------------------

bool worker_calls::run_once() {
  auto todo = calls_.take_effects(now_ms());
  for (const auto& each : todo.connections_to_open)
    connect(each.address);
  for (auto& each : todo.calls_to_send)
    if (const auto id = each.message.id;
        !connections_.send(*this, each.address, std::move(each.message)))
      calls_.outbound().on_refused(id, make_error(errc::unreachable), now_ms());
  for (auto& each : todo.replies)
    connections_.send_reply(each.caller, std::move(each.message));
  for (auto& each : todo.refusals)
    connections_.send_reply(each.caller, std::move(each.message));
  for (const auto& each : todo.completed_calls)
    on_call_completed(each);
  for (const auto& each : todo.drained_shards)
    on_drained(each);
  for (const auto& each : todo.reachability_changes)
    host_.report_reachability(each);
  return start_handlers() || !todo.calls_to_send.empty() || !todo.completed_calls.empty()
         || !todo.drained_shards.empty() || !todo.reachability_changes.empty();
}

bool worker_calls::start_handlers() {
  if (entities_)
    return entities_->run_once();
  const bool has_calls = calls_.inbound().has_ready_calls();
  while (const auto next = calls_.inbound().next_call(now_ms()))
    run_call_handler(*next);
  return has_calls;
}

// -- users ----------------------------------------------------------------------------------------------------------

void worker_calls::schedule_next_call() {
  world_.time().after(ms(rng_.below(profile_.call_interval_ms_max + 1)) + 1, [this] {
    run_when_active([this] {
      if (stopped_)
        return;
      const auto key = rng_.below(std::size(call_target_keys));
      for (auto left = rng_.chance(20) ? rng_.between(1, profile_.calls_per_burst_max) : 1;
           left > 0; --left)
        start_shard_call(key, {}, nullptr);
      schedule_next_call();
    });
  });
}

/// Cycles of keys, and nested calls that outlast a hand-off, cause failures. So they are avoided
/// once the cluster has healed.
void worker_calls::make_nested_call(const nested_caller& from, continuation then) {
  const auto key = rng_.below(std::size(call_target_keys));
  if (faults_stopped_
      && !(profile_.handoff_awaits_nested_calls && from.key < call_target_keys[key]))
    return then();
  calls_.inbound().on_nested_call_started(from.shard, from.handler);
  start_shard_call(key, from, [this, from, then = std::move(then)] {
    calls_.inbound().on_nested_call_completed(from.shard, from.handler);
    then();
  });
}

void worker_calls::start_shard_call(std::uint64_t key, std::optional<nested_caller> from,
                                    continuation then) {
  const std::string text = call_target_keys[key];
  const auto at_most_ms = faults_stopped_ ? 10'000 : rng_.between(1, profile_.deadline_ms_max);
  calls::call_to_shard request;
  request.shard_number = host_.layout.shard_of(text);
  request.key = text;
  request.deadline_ms = now_ms() + at_most_ms;
  const auto number = call_checks_.on_call_sent(host_.incarnation_number, text,
                                                ms(request.deadline_ms), world_.now());
  request.input = std::to_string(number);
  if (from)
    request.set_origin({host_.shard_set_name, from->shard}, from->depth, from->is_exit_handler);
  const auto id = calls_.outbound().start(std::move(request), now_ms());
  require(id || id.error().code != errc::overloaded, "a process may make so few calls");
  outgoing_call call{number, std::move(then), std::move(from)};
  if (!id)
    return finish_call(call, id.error());
  outgoing_calls_.emplace(*id, std::move(call));
  if (faults_stopped_ || number % cancelled_call_interval != 0)
    return;
  call_checks_.allow_failure(number);
  world_.time().after(ms(at_most_ms) / 16, [this, cancelled = *id] {
    run_when_active([this, cancelled] { calls_.outbound().cancel(cancelled); });
  });
}

void worker_calls::on_refused(wire::call_refused x) {
  if (outgoing_calls_.count(x.id) != 0)
    world_.situations().hit(situation::call_sent_again);
  calls_.outbound().on_refused(x.id, std::move(x.why), now_ms());
}

void worker_calls::on_call_completed(const calls::outbound_calls::completed_call& completed) {
  const auto found = outgoing_calls_.find(completed.id);
  require(found != outgoing_calls_.end(), "a call ends once", "process", host_.process_name, "call",
          completed.id.value);
  const auto ended = std::move(found->second);
  outgoing_calls_.erase(found);
  finish_call(ended, completed.outcome);
}

void worker_calls::finish_call(const outgoing_call& ended, const result<shared_bytes>& outcome) {
  world_.lines().line(world_.now(), trace::nobody, "call", ended.number, " ends ",
                      outcome ? "answered" : to_string(outcome.error()));
  const auto code = outcome ? errc::none : outcome.error().code;
  if ((code == errc::shutting_down && ended.origin && ended.origin->is_exit_handler)
      || (code == errc::overloaded && profile_.mailbox_max < limits::calls_in_flight_max))
    call_checks_.allow_failure(ended.number);
  call_checks_.on_call_completed(
    ended.number, outcome ? result<std::string>{std::string{outcome->view()}} : outcome.error(),
    host_.paused_until(), world_.now());
  if (ended.on_completed)
    ended.on_completed();
}

// -- handlers -------------------------------------------------------------------------------------------------------

void worker_calls::on_request(calls::caller_id sender, wire::call<calls::request> request) {
  if (const auto fault = std::exchange(pending_fault_, nullptr)) {
    fault();
    return run_when_active([this, sender, request] { on_request(sender, request); });
  }
  calls_.on_request(sender, request.id, std::move(request.content), now_ms());
  start_handlers(); // A handler's thread may run before the participant notices an expired lease.
}

void worker_calls::run_call_handler(const calls::started_call& started) {
  const auto number = sharding::parse_decimal(started.content.input.view()).value_or(0);
  world_.lines().line(world_.now(), trace::nobody, "call", number, " for ", started.content.key,
                      " begins at ", host_.process_name, " shard ", started.content.shard_number,
                      " token ", started.content.fencing_token.value);
  call_checks_.require_call_may_start(started, world_.now());
  call_checks_.on_handler_started(number, host_.incarnation_number, started.content.shard_number,
                                  started.content.fencing_token, world_.now());
  if (rng_.chance(profile_.no_reply_percent)) {
    call_checks_.on_handler_returned(number);
    withheld_replies_.emplace(started.id, number);
    return calls_.inbound().on_handler_returned(started.id);
  }
  const auto lasts_ms = rng_.chance(profile_.slow_handler_percent)
                          ? rng_.below(profile_.slow_handler_ms_max + 1)
                          : rng_.below(profile_.handler_ms_max + 1);
  if (rng_.chance(profile_.release_key_early_percent))
    world_.time().after(ms(lasts_ms) / 2, [this, id = started.id, number] {
      run_when_active([this, id, number] {
        call_checks_.on_key_released(number);
        calls_.inbound().unblock_key(id);
      });
    });
  const bool asks = rng_.chance(profile_.nested_call_percent);
  const nested_caller self{started.content.key, started.content.shard_number, started.content.depth,
                           started.id};
  const auto finish = [this, id = started.id, number] {
    send_reply(id, number);
    calls_.inbound().on_handler_returned(id);
  };
  world_.time().after(ms(lasts_ms), [this, asks, self, finish] {
    run_when_active([this, asks, self, finish] {
      if (asks)
        make_nested_call(self, finish);
      else
        finish();
    });
  });
}

void worker_calls::send_reply(calls::started_call_id run, call_number number) {
  call_checks_.on_handler_replied(number, world_.now());
  calls_.inbound().complete_call(run, {shared_bytes{std::to_string(number)}}, now_ms());
}

} // namespace quorate::sim
