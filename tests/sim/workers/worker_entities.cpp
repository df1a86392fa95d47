#include "tests/sim/workers/worker_entities.hpp"

#include "runtime/sharding/keys.hpp"
#include "tests/sim/checks/violation.hpp"

#include <utility>
#include <variant>
#include <vector>

namespace quorate::sim {

namespace entity_commands = sharding::entity_commands;

worker_entities::worker_entities(world& in, base::random rng, const entity_profile& profile,
                                 call_checks& checks, calls::inbound_calls& inbound,
                                 host_process host)
  : world_(in),
    rng_(rng),
    profile_(profile),
    call_checks_(checks),
    inbound_calls_(inbound),
    host_(std::move(host)),
    entity_table_(profile.table_options) {
  // nop
}

void worker_entities::stop_injecting_faults() {
  profile_.slow_handler_percent = profile_.unresponsive_percent = profile_.throw_percent = 0;
  for (const auto& [id, each] : actors_)
    run_later(each, 0, [this](actor& self) { fail_unanswered_calls(self); });
}

// -- the host -------------------------------------------------------------------------------------

bool worker_entities::run_once() {
  if (pending_input_
      || !(entity_table_needs_step_ || now_ms() >= entity_table_.due_ms()
           || inbound_calls_.has_entity_input(entity_table_.awaits_replies())))
    return false;
  pending_input_ = inbound_calls_.take_entity_input(now_ms());
  for (const auto& call : pending_input_->started_calls)
    call_checks_.require_call_may_start(call, world_.now());
  world_.time().after(rng_.below(ms(1)),
                      [this] { host_.run_when_active([this] { step_entity_table(); }); });
  return true;
}

void worker_entities::step_entity_table() {
  entity_table_needs_step_ = false;
  auto effects = entity_table_.step(*std::exchange(pending_input_, std::nullopt), now_ms());
  for (auto& [id, command] : effects.commands)
    perform_entity_command(id, std::move(command));
  inbound_calls_.apply_entity_output(std::move(effects.output), now_ms());
}

void worker_entities::perform_entity_command(sharding::activation_id id,
                                             entity_commands::any_command command) {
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
  run_later(target, rng_.below(ms(1)), [this](actor& self) { process_mailbox(self); });
}

void worker_entities::spawn(sharding::activation_id id, const entity_commands::spawn& identity) {
  world_.lines().line(world_.now(), trace::nobody, "entity", identity.key, " activates in life ",
                      host_.incarnation_number);
  std::size_t live = 1;
  for (const auto& [other_id, other] : actors_) {
    if (other.has_terminated)
      continue;
    require(other.spawn_command.key != identity.key || other.spawn_command.token != identity.token,
            "a key has one actor per fencing token", "key", identity.key);
    live += other.is_abandoned ? 0 : 1;
  }
  require(live <= profile_.table_options.actors_max, "a process has at most actors_max entities",
          "live", live);
  world_.situations().hit(situation::entity_activated);
  run_later(actors_.emplace(id, actor{id, identity}).first->second, rng_.below(ms(2)),
            [this](actor& self) {
              if (rng_.chance(profile_.throw_percent))
                return terminate(self);
              self.is_busy = false;
              process_mailbox(self);
            });
}

void worker_entities::require_entities_stopped(std::uint32_t shard) const {
  for (const auto& [id, each] : actors_)
    require(each.spawn_command.shard != shard || each.has_terminated || each.is_abandoned,
            "a shard is released after its entities have stopped", "key", each.spawn_command.key);
}

// -- the actors -----------------------------------------------------------------------------------

void worker_entities::run_later(const actor& self, micros delay, std::function<void(actor&)> next) {
  world_.time().after(delay, [this, id = self.id, next = std::move(next)] {
    host_.run_when_active([this, id, next] {
      if (const auto found = actors_.find(id); found != actors_.end())
        next(found->second);
    });
  });
}

micros worker_entities::random_handler_duration() {
  return rng_.below(ms(rng_.chance(profile_.slow_handler_percent)
                         ? 2 * profile_.table_options.passivation_timeout_ms
                         : profile_.handler_ms_max));
}

void worker_entities::process_mailbox(actor& self) {
  if (self.is_killed && !self.is_busy)
    return terminate(self);
  while (!self.is_busy && !self.mailbox.empty()) {
    const auto next = std::move(self.mailbox.front());
    self.mailbox.pop_front();
    if (const auto* message = std::get_if<entity_commands::deliver>(&next))
      handle(self, *message);
    else if (const auto* probe = std::get_if<entity_commands::probe_mailbox>(&next))
      inbound_calls_.unblock_key(probe->call);
    else
      handle_exit(self, std::get<entity_commands::stop>(next).reason);
  }
}

void worker_entities::handle(actor& self, const entity_commands::deliver& message) {
  const auto number = sharding::parse_decimal(message.message.view()).value_or(0);
  world_.lines().line(world_.now(), trace::nobody, "call", number, " reaches entity ",
                      self.spawn_command.key, " in life ", host_.incarnation_number);
  call_checks_.on_entity_delivery(number, host_.incarnation_number, self.spawn_command.shard,
                                  self.spawn_command.token, world_.now());
  self.is_busy = true;
  self.unanswered_calls.insert(message.call);
  const auto reply = [this, number, message](actor& replier) {
    if (replier.unanswered_calls.erase(message.call) == 0)
      return;
    call_checks_.on_handler_replied(number, world_.now());
    inbound_calls_.complete_call(message.call, {message.message}, now_ms());
  };
  const auto& identity = self.spawn_command;
  const bool asks = profile_.nested_call_percent != 0 && rng_.chance(profile_.nested_call_percent);
  work(self, asks, {identity.key, identity.shard, message.depth},
       [this, number, reply](actor& handler) {
         call_checks_.on_handler_returned(number);
         if (rng_.chance(profile_.throw_percent))
           return terminate(handler);
         if (!rng_.chance(profile_.unresponsive_percent))
           reply(handler);
         else if (rng_.chance(50))
           run_later(handler, rng_.below(seconds(1)), reply);
         if (rng_.chance(profile_.quit_percent)) {
           if (rng_.chance(70))
             return terminate(handler);
           entity_table_.request_passivation(handler.id, now_ms());
           entity_table_needs_step_ = true;
         }
         handler.is_busy = false;
         process_mailbox(handler);
       });
}

void worker_entities::handle_exit(actor& self, stop_reason reason) {
  self.is_busy = !rng_.chance(profile_.unresponsive_percent);
  if (!self.is_busy)
    return;
  const auto& identity = self.spawn_command;
  const bool asks = (reason == stop_reason::rebalance || reason == stop_reason::shutdown)
                    && profile_.exit_request_percent != 0
                    && rng_.chance(profile_.exit_request_percent);
  work(self, asks, {identity.key, identity.shard, 0, {}, true},
       [this](actor& stopping) { terminate(stopping); });
}

void worker_entities::work(const actor& self, bool asks, nested_caller caller,
                           std::function<void(actor&)> next) {
  run_later(self, random_handler_duration(),
            [this, asks, caller = std::move(caller), next = std::move(next)](actor& worked) {
              if (!asks)
                return next(worked);
              host_.make_nested_call(caller, [this, id = worked.id, next] {
                if (const auto found = actors_.find(id); found != actors_.end())
                  next(found->second);
              });
            });
}

void worker_entities::fail_unanswered_calls(actor& self) {
  for (const auto call : std::exchange(self.unanswered_calls, {}))
    inbound_calls_.complete_call(call, {make_error(errc::outcome_unknown)}, now_ms());
}

/// Terminates the actor, and notifies the entity table after a delay. Messages that are delivered
/// in the meantime are also returned as unhandled.
void worker_entities::terminate(actor& self) {
  self.is_busy = self.has_terminated = true;
  fail_unanswered_calls(self);
  run_later(self, rng_.below(ms(5)), [this](actor& terminated) {
    std::vector<calls::started_call_id> unhandled;
    for (const auto& each : terminated.mailbox)
      if (const auto* message = std::get_if<entity_commands::deliver>(&each))
        unhandled.push_back(message->call);
    const auto id = terminated.id;
    actors_.erase(id);
    entity_table_.on_terminated(id, unhandled);
    entity_table_needs_step_ = true;
  });
}

} // namespace quorate::sim
