#include "tests/sim/workers/worker_entities.hpp"

#include "runtime/client/sharding/keys.hpp"
#include "tests/sim/checks/violation.hpp"

#include <utility>
#include <variant>
#include <vector>

namespace quorate::sim {

namespace entity_commands = sharding::entity_commands;

worker_entities::worker_entities(world& in, base::random draw, const entity_habits& habits,
                                 call_checks& checks, calls::inbound_calls& inbound, process host)
  : world_(in),
    draw_(draw),
    habits_(habits),
    checks_(checks),
    inbound_(inbound),
    host_(std::move(host)),
    table_(habits.table) {
  // nop
}

void worker_entities::calm_down() {
  habits_.slow_percent = habits_.silent_percent = habits_.throw_percent = 0;
  for (const auto& [id, each] : actors_)
    later(each, 0, [this](actor& self) { drop_promises(self); });
}

// -- the host -------------------------------------------------------------------------------------

bool worker_entities::work_once() {
  if (input_
      || !(has_events_ || now_ms() >= table_.due_ms()
           || inbound_.has_entity_input(table_.awaits_replies())))
    return false;
  input_ = inbound_.take_entity_input(now_ms());
  for (const auto& call : input_->started)
    checks_.require_may_start(call, world_.now());
  world_.time().after(draw_.below(ms(1)), [this] { host_.arrive([this] { step(); }); });
  return true;
}

void worker_entities::step() {
  has_events_ = false;
  auto effects = table_.step(*std::exchange(input_, std::nullopt), now_ms());
  for (auto& [id, command] : effects.commands)
    perform(id, std::move(command));
  inbound_.apply(std::move(effects.output), now_ms());
}

void worker_entities::perform(sharding::activation_id id, entity_commands::any command) {
  if (const auto* identity = std::get_if<entity_commands::spawn>(&command))
    return spawn(id, *identity);
  const auto found = actors_.find(id);
  if (found == actors_.end())
    return require(!std::holds_alternative<entity_commands::deliver>(command),
                   "a message goes to an actor that exists");
  auto& target = found->second;
  if (std::holds_alternative<entity_commands::release>(command))
    target.is_abandoned = target.is_killed;
  else if (std::holds_alternative<entity_commands::kill>(command))
    target.is_killed = true;
  else
    target.mailbox.push_back(std::move(command));
  later(target, draw_.below(ms(1)), [this](actor& self) { run(self); });
}

void worker_entities::spawn(sharding::activation_id id, const entity_commands::spawn& identity) {
  world_.lines().line(world_.now(), trace::nobody, "entity", identity.key, " activates in life ",
                      host_.number);
  std::size_t live = 1;
  for (const auto& [other_id, other] : actors_) {
    if (other.has_terminated)
      continue;
    require(other.identity.key != identity.key || other.identity.token != identity.token,
            "a key has one actor per fencing token", "key", identity.key);
    live += other.is_abandoned ? 0 : 1;
  }
  require(live <= habits_.table.actors_max, "a process has at most actors_max entities", "live",
          live);
  world_.situations().hit(situation::entity_activated);
  later(actors_.emplace(id, actor{id, identity}).first->second, draw_.below(ms(2)),
        [this](actor& self) {
          if (draw_.chance(habits_.throw_percent))
            return terminate(self);
          self.is_busy = false;
          run(self);
        });
}

void worker_entities::require_stopped(std::uint32_t shard) const {
  for (const auto& [id, each] : actors_)
    require(each.identity.shard != shard || each.has_terminated || each.is_abandoned,
            "a shard is released after its entities have stopped", "key", each.identity.key);
}

// -- the actors -----------------------------------------------------------------------------------

void worker_entities::later(const actor& self, micros delay, std::function<void(actor&)> next) {
  world_.time().after(delay, [this, id = self.id, next = std::move(next)] {
    host_.arrive([this, id, next] {
      if (const auto found = actors_.find(id); found != actors_.end())
        next(found->second);
    });
  });
}

micros worker_entities::draw_duration() {
  return draw_.below(ms(draw_.chance(habits_.slow_percent)
                          ? 2 * habits_.table.passivation_timeout_ms
                          : habits_.handler_ms_max));
}

void worker_entities::run(actor& self) {
  if (self.is_killed && !self.is_busy)
    return terminate(self);
  while (!self.is_busy && !self.mailbox.empty()) {
    const auto next = std::move(self.mailbox.front());
    self.mailbox.pop_front();
    if (const auto* message = std::get_if<entity_commands::deliver>(&next))
      handle(self, *message);
    else if (const auto* probe = std::get_if<entity_commands::probe>(&next))
      inbound_.unblock_key(probe->call);
    else
      handle_exit(self);
  }
}

void worker_entities::handle(actor& self, const entity_commands::deliver& message) {
  const auto number = sharding::read_number(message.message.view()).value_or(0);
  world_.lines().line(world_.now(), trace::nobody, "call", number, " reaches entity ",
                      self.identity.key, " in life ", host_.number);
  checks_.reaches_entity(number, host_.number, self.identity.shard, self.identity.token,
                         world_.now());
  self.is_busy = true;
  self.promises.insert(message.call);
  const auto reply = [this, number, message](actor& replier) {
    if (replier.promises.erase(message.call) == 0)
      return;
    checks_.answers(number, world_.now());
    inbound_.handled(message.call, {message.message}, now_ms());
  };
  later(self, draw_duration(), [this, number, reply](actor& handler) {
    checks_.handler_returns(number);
    if (draw_.chance(habits_.throw_percent))
      return terminate(handler);
    if (!draw_.chance(habits_.silent_percent))
      reply(handler);
    else if (draw_.chance(50))
      later(handler, draw_.below(seconds(1)), reply);
    if (draw_.chance(habits_.quit_percent)) {
      if (draw_.chance(70))
        return terminate(handler);
      table_.request_passivation(handler.id, now_ms());
      has_events_ = true;
    }
    handler.is_busy = false;
    run(handler);
  });
}

void worker_entities::handle_exit(actor& self) {
  self.is_busy = !draw_.chance(habits_.silent_percent);
  if (self.is_busy)
    later(self, draw_duration(), [this](actor& stopping) { terminate(stopping); });
}

void worker_entities::drop_promises(actor& self) {
  for (const auto call : std::exchange(self.promises, {}))
    inbound_.handled(call, {make_error(errc::outcome_unknown)}, now_ms());
}

/// Until the host learns of the termination, it may deliver more messages, which bounce too.
void worker_entities::terminate(actor& self) {
  self.is_busy = self.has_terminated = true;
  drop_promises(self);
  later(self, draw_.below(ms(5)), [this](actor& terminated) {
    std::vector<calls::run_id> unhandled;
    for (const auto& each : terminated.mailbox)
      if (const auto* message = std::get_if<entity_commands::deliver>(&each))
        unhandled.push_back(message->call);
    const auto id = terminated.id;
    actors_.erase(id);
    table_.terminated(id, unhandled);
    has_events_ = true;
  });
}

} // namespace quorate::sim
