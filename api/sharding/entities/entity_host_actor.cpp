#include "api/sharding/entities/entity_host_actor.hpp"

#include "api/sharding/entities/entities.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

namespace quorate::api {

entity_host_actor::entity_host_actor(caf::actor_config& config, sharding::entity_options options,
                                     std::shared_ptr<entities::state> set,
                                     entities::spawn_function spawn_entity)
  : actors::event_actor(config),
    table_(options),
    set_(std::move(set)),
    spawn_(std::move(spawn_entity)) {
  // nop
}

const char* entity_host_actor::name() const {
  return "quorate.entity_host";
}

caf::behavior entity_host_actor::make_behavior() {
  return {
    [this](entity_input_ready) { step_soon(); },
    [this](actors::flush) { step(); },
    [this](passivate_entity x) {
      table_.request_passivation(x.id, actors::boottime_ms());
      step_soon();
    },
    [this](const message_bounced& x) {
      if (const auto found = activations_.find(x.id); found != activations_.end())
        found->second.on_bounced(x);
      else
        set_->transport()->complete_call(x.call, entity_did_not_reply());
    },
    [this](const entity_terminated& x) {
      if (const auto found = activations_.extract(x.id))
        table_.on_terminated(x.id, found.mapped().take_unhandled(x.thread));
      step_soon();
    },
    [this](actors::alarm x) {
      if (alarm_ms_ == x.at_ms)
        alarm_ms_ = sharding::never;
      step_soon();
    },
    [this](actors::dismissed) {
      is_dismissed_ = true;
      step_soon();
    },
  };
}

/// The step queues behind the events that preceded its input. So an entity that calls `passivate`
/// and then replies never receives the next message.
void entity_host_actor::step_soon() {
  if (input_)
    return;
  input_ = set_->transport()->take_entity_input();
  actors::event_actor::send(this, actors::flush{});
}

void entity_host_actor::step() {
  const auto now_ms = actors::boottime_ms();
  if (is_dismissed_)
    table_.shut_down();
  auto effects = table_.step(*std::exchange(input_, std::nullopt), now_ms);
  for (auto& [id, command] : effects.commands)
    perform(id, command);
  set_->transport()->apply(std::move(effects.output), table_);
  if (is_dismissed_ && table_.empty())
    return quit();
  if (const auto due_ms = table_.due_ms(); due_ms < alarm_ms_) {
    alarm_ms_ = due_ms;
    delayed_send(this, std::chrono::milliseconds{due_ms - std::min(due_ms, now_ms)},
                 actors::alarm{due_ms});
  }
}

void entity_host_actor::perform(sharding::activation_id id,
                                sharding::entity_commands::any_command& command) {
  namespace commands = sharding::entity_commands;
  if (auto* start = std::get_if<commands::spawn>(&command)) {
    activations_.try_emplace(
      id, spawn_, std::move(start->key),
      std::make_shared<entity::context>(context_of(start->shard, start->token), id));
    return;
  }
  const auto found = activations_.find(id);
  if (found == activations_.end())
    return;
  if (const auto* message = std::get_if<commands::deliver>(&command))
    found->second.deliver(message->call, message->message.view(), context());
  else if (const auto* probe = std::get_if<commands::probe_mailbox>(&command))
    found->second.probe(probe->call, context());
  else if (const auto* stop = std::get_if<commands::stop>(&command))
    found->second.stop(stop->reason);
  else if (std::holds_alternative<commands::kill>(command))
    found->second.kill();
  else
    activations_.erase(found);
}

std::shared_ptr<const shard_context> entity_host_actor::context_of(std::uint32_t shard,
                                                                   revision token) {
  auto& known = shards_[shard];
  if (known == nullptr || known->held.token.value != token.value) {
    const auto& set_name = set_->transport()->options().shard_set_name;
    known = std::make_shared<const shard_context>(shard_context{make_shard(set_name, shard, token),
                                                                {set_name, shard},
                                                                set_,
                                                                set_->transport(),
                                                                set_->messages(),
                                                                address()});
  }
  return known;
}

/// A pending alarm may keep this object alive, so everything is released here.
void entity_host_actor::on_exit() {
  activations_.clear();
  shards_.clear();
  spawn_ = nullptr;
  if (const auto set = std::exchange(set_, nullptr))
    set->transport()->update([](auto& all, std::uint64_t) { all.inbound().detach_entities(); });
}

} // namespace quorate::api
