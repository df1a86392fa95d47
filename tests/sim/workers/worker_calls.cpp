#include "tests/sim/workers/worker_calls.hpp"

#include "runtime/base/shard_of.hpp"
#include "runtime/client/sharding/keys.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

namespace quorate::sim {

namespace {

/// So few that calls for one key meet.
constexpr const char* called_keys[] = {"apples", "beans", "carrots", "dates"};

} // namespace

worker_calls::worker_calls(world& in, base::random draw, const calling_habits& how,
                           call_checks& checks, call_lines& lines, owner by)
  : world_(in),
    draw_(draw),
    how_(how),
    checks_(checks),
    lines_(lines),
    by_(std::move(by)),
    calls_({by_.shards, 1, by_.layout.count, by_.lease_ms},
           {by_.shards, by_.layout, by_.patience_ms, how.mailbox_max, how.entities.has_value()},
           by_.process) {
  if (how.entities)
    entities_.emplace(in, draw_.fork(1), *how.entities, checks, calls_.inbound(),
                      worker_entities::process{by_.number, by_.arrive});
}

void worker_calls::begin() {
  lines_.join(by_.process, *this);
  call_again();
}

void worker_calls::calm_down() {
  calm_ = true;
  before_next_request_ = nullptr;
  how_.long_percent = how_.silent_percent = 0;
  how_.burst_max = std::min<std::uint64_t>(how_.burst_max, 2);
  lines_.reconnect(*this);
  if (entities_)
    entities_->calm_down();
  for (const auto& each : std::exchange(unanswered_, {}))
    arrive([this, each] { answer(each.first, each.second); });
  how_.pause_ms_max = std::max<std::uint64_t>(how_.pause_ms_max, 400); // No key has a queue.
}

void worker_calls::die() {
  checks_.died(by_.number, world_.now());
  lines_.leave(*this);
}

// -- shards of the process ------------------------------------------------------------------------------------------

void worker_calls::end(std::uint32_t shard, stop_reason reason, std::function<void(bool)> then) {
  calls_.inbound().drain(shard, reason, now_ms());
  calls_.outbound().shorten_deadlines_from({by_.shards, shard}, now_ms());
  ending_[shard] = {world_.now(), std::move(then)};
}

void worker_calls::on_drained(calls::drained_shard shard) {
  if (entities_)
    entities_->require_stopped(shard.number);
  else
    require(!checks_.has_running_handler(by_.number, shard.number), "a shard ends after its calls",
            "shard", shard.number, "at", by_.number);
  calls_.outbound().remove_origin({by_.shards, shard.number});
  ending_.extract(shard.number).mapped().then(shard.is_graceful);
}

/// Only a plain handler that is still executing may delay `on_end` beyond the callback timeout.
void worker_calls::require_in_time() const {
  checks_.require_in_time(by_.number, by_.still_until(), world_.now());
  for (const auto& [shard, each] : ending_)
    sim::require_in_time(world_.now()
                             <= std::max(each.since, by_.still_until()) + ms(by_.patience_ms)
                           || (!entities_ && checks_.has_running_handler(by_.number, shard)),
                         "a hand-off has a deadline", "shard", shard, "at", by_.process);
}

// -- what it does ---------------------------------------------------------------------------------------------------

bool worker_calls::work_once() {
  auto todo = calls_.take_effects(now_ms());
  for (const auto& each : todo.connect)
    lines_.connect(*this, each.address);
  for (auto& each : todo.sent)
    if (const auto id = each.message.id; !lines_.send(*this, each.address, std::move(each.message)))
      calls_.outbound().on_refused(id, make_error(errc::unreachable), now_ms());
  for (auto& each : todo.replies)
    lines_.answer(each.caller, std::move(each.message));
  for (auto& each : todo.refusals)
    lines_.answer(each.caller, std::move(each.message));
  for (const auto& each : todo.completed)
    finish(each);
  for (const auto& each : todo.drained)
    on_drained(each);
  for (const auto& each : todo.reachable)
    by_.report(each);
  return start_handlers() || !todo.sent.empty() || !todo.completed.empty() || !todo.drained.empty()
         || !todo.reachable.empty();
}

bool worker_calls::start_handlers() {
  if (entities_)
    return entities_->work_once();
  const bool has_calls = calls_.inbound().has_ready_calls();
  while (const auto next = calls_.inbound().next_call(now_ms()))
    handle(*next);
  return has_calls;
}

// -- users ----------------------------------------------------------------------------------------------------------

void worker_calls::call_again() {
  world_.time().after(ms(draw_.below(how_.pause_ms_max + 1)) + 1, [this] {
    arrive([this] {
      if (stops_)
        return;
      const auto key = draw_.below(std::size(called_keys));
      for (auto left = draw_.chance(20) ? draw_.between(1, how_.burst_max) : 1; left > 0; --left)
        call(key, {}, nullptr);
      call_again();
    });
  });
}

void worker_calls::call(std::uint64_t key, std::optional<calls::origin> from, then_go_on then) {
  const std::string text = called_keys[key];
  const auto at_most_ms = calm_ ? 10'000 : draw_.between(1, how_.deadline_ms_max);
  calls::call_to_shard what;
  what.number = by_.layout.shard_of(text);
  what.key = text;
  what.deadline_ms = now_ms() + at_most_ms;
  const auto number = checks_.makes(by_.number, text, ms(what.deadline_ms), world_.now());
  what.input = std::to_string(number);
  what.from = from;
  const auto target_shard = what.number;
  const auto id = calls_.outbound().start(std::move(what), now_ms());
  require(static_cast<bool>(id), "a process may make so few calls");
  made_.emplace(*id, made{number, std::move(then), std::move(from), target_shard});
}

void worker_calls::on_refused(wire::call_refused x) {
  if (made_.count(x.id) != 0)
    world_.situations().hit(situation::call_sent_again);
  calls_.outbound().on_refused(x.id, std::move(x.why), now_ms());
}

void worker_calls::finish(const calls::outbound_calls::completed_call& x) {
  const auto found = made_.find(x.id);
  require(found != made_.end(), "a call ends once", "process", by_.process, "call", x.id.value);
  const auto ended = std::move(found->second);
  made_.erase(found);
  world_.lines().line(world_.now(), trace::nobody, "call", ended.number, " ends ",
                      x.outcome ? "answered" : to_string(x.outcome.error()));
  // A moving shard waits for its handlers, and accepts no call meanwhile. So a handler's call to a
  // shard that moves with it runs into the shortened timeout.
  if (ended.from && ending_.count(ended.from->number) != 0 && ending_.count(ended.shard) != 0)
    checks_.allow_failure(ended.number);
  if (!x.outcome && x.outcome.error().code == errc::overloaded
      && how_.mailbox_max < limits::calls_in_flight_max)
    checks_.allow_failure(ended.number);
  checks_.ends(ended.number,
               x.outcome ? result<std::string>{std::string{x.outcome->view()}} : x.outcome.error(),
               by_.still_until(), world_.now());
  if (ended.then)
    ended.then();
}

// -- handlers -------------------------------------------------------------------------------------------------------

void worker_calls::on_request(calls::caller_id by, wire::call<calls::request> x) {
  if (const auto fault = std::exchange(before_next_request_, nullptr)) {
    fault();
    return arrive([this, by, x] { on_request(by, x); });
  }
  calls_.inbound().received(by, x.id, std::move(x.content), now_ms());
  start_handlers(); // A handler's thread may run before the participant notices an expired lease.
}

void worker_calls::handle(const calls::started_call& x) {
  const auto number = sharding::read_number(x.content.input.view()).value_or(0);
  world_.lines().line(world_.now(), trace::nobody, "call", number, " for ", x.content.key,
                      " begins at ", by_.process, " shard ", x.content.number, " token ",
                      x.content.token.value);
  checks_.require_may_start(x, world_.now());
  checks_.begins(number, by_.number, x.content.number, x.content.token);
  if (draw_.chance(how_.silent_percent)) {
    checks_.handler_returns(number);
    unanswered_.emplace(x.id, number);
    return calls_.inbound().handler_returned(x.id);
  }
  const auto lasts_ms = draw_.chance(how_.long_percent) ? draw_.below(how_.long_ms_max + 1)
                                                        : draw_.below(how_.handler_ms_max + 1);
  if (draw_.chance(how_.lets_next_percent))
    world_.time().after(ms(lasts_ms) / 2, [this, id = x.id, number] {
      arrive([this, id, number] {
        checks_.lets_next_begin(number);
        calls_.inbound().unblock_key(id);
      });
    });
  // Those that ask in a circle wait for each other, so that happens only while anything may fail.
  // So does a move that gives up on a handler.
  const auto key = draw_.below(std::size(called_keys));
  const bool may_ask = !calm_ || (how_.outwaits_inner_calls && x.content.key < called_keys[key]);
  const bool asks = draw_.chance(how_.asks_percent) && may_ask;
  world_.time().after(ms(lasts_ms), [this, id = x.id, number, asks, key, shard = x.content.number] {
    arrive([this, id, number, asks, key, shard] {
      if (asks)
        call(key, calls::origin{by_.shards, shard}, [this, id, number] { answer(id, number); });
      else
        answer(id, number);
    });
  });
}

void worker_calls::answer(calls::run_id which, call_number number) {
  checks_.answers(number, world_.now());
  calls_.inbound().handled(which, {shared_bytes{std::to_string(number)}}, now_ms());
}

} // namespace quorate::sim
