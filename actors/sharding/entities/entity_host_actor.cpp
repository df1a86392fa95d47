#include "actors/sharding/entities/entity_host_actor.hpp"

#include "actors/sharding/entities/entities.hpp"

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
    entity_set_(std::move(set)),
    spawn_entity_(std::move(spawn_entity)) {
  // nop
}

const char* entity_host_actor::name() const {
  return "quorate.entity_host";
}

caf::behavior entity_host_actor::make_behavior() {
  return {
    [this](entity_input_ready) { schedule_step(); },
    [this](actors::flush) { step_entity_table(); },
    [this](passivate_entity x) {
      table_.request_passivation(x.id, actors::boottime_ms());
      schedule_step();
    },
    [this](const message_bounced& x) {
      if (const auto found = activations_.find(x.id); found != activations_.end())
        found->second.on_bounced(x);
      else
        entity_set_->transport()->complete_call(x.call, no_entity_reply_error());
    },
    [this](const entity_terminated& x) {
      if (const auto found = activations_.extract(x.id))
        table_.on_terminated(x.id, found.mapped().take_unhandled_calls(x.thread), x.has_crashed);
      schedule_step();
    },
    [this](actors::alarm x) {
      if (alarm_due_ms_ == x.at_ms)
        alarm_due_ms_ = sharding::never;
      schedule_step();
    },
    [this](actors::dismissed) {
      is_shutting_down_ = true;
      schedule_step();
    },
  };
}

/// Takes the input now, but processes it after the messages already in this actor's mailbox. If an
/// entity calls `passivate` and then replies, the passivation is thus handled before its next
/// message.
void entity_host_actor::schedule_step() {
  if (pending_input_)
    return;
  pending_input_ = entity_set_->transport()->take_entity_input();
  actors::event_actor::send(this, actors::flush{});
}

void entity_host_actor::step_entity_table() {
  const auto now_ms = actors::boottime_ms();
  if (is_shutting_down_)
    table_.shut_down();
  auto effects = table_.step(*std::exchange(pending_input_, std::nullopt), now_ms);
  for (auto& [id, command] : effects.commands)
    perform_command(id, command);
  if (effects.extends_hand_off)
    entity_set_->extend_hand_off();
  if (effects.failures)
    entity_set_->log_failed_exits(*effects.failures);
  entity_set_->transport()->apply_entity_output(std::move(effects.output), table_);
  if (is_shutting_down_ && table_.empty())
    return quit();
  if (const auto due_ms = table_.due_ms(); due_ms < alarm_due_ms_) {
    alarm_due_ms_ = due_ms;
    delayed_send(this, std::chrono::milliseconds{due_ms - std::min(due_ms, now_ms)},
                 actors::alarm{due_ms});
  }
}

void entity_host_actor::perform_command(sharding::activation_id id,
                                        sharding::entity_commands::any_command& command) {
  namespace commands = sharding::entity_commands;
  if (auto* start = std::get_if<commands::spawn>(&command)) {
    activations_.try_emplace(
      id, spawn_entity_, std::move(start->key),
      std::make_shared<entity::context>(context_of(start->shard, start->token), id));
    return;
  }
  const auto found = activations_.find(id);
  if (found == activations_.end())
    return;
  if (const auto* message = std::get_if<commands::deliver>(&command))
    found->second.deliver(*message, context());
  else if (const auto* probe = std::get_if<commands::probe_mailbox>(&command))
    found->second.probe_mailbox(probe->call, context());
  else if (const auto* stop = std::get_if<commands::stop>(&command))
    found->second.stop(stop->reason);
  else if (std::holds_alternative<commands::kill>(command))
    found->second.kill();
  else
    activations_.erase(found);
}

std::shared_ptr<const shard_context> entity_host_actor::context_of(std::uint32_t shard,
                                                                   revision token) {
  auto& known = shard_contexts_[shard];
  if (known == nullptr || known->owned_shard.token.value != token.value) {
    const auto& set_name = entity_set_->transport()->options().shard_set_name;
    known = std::make_shared<const shard_context>(
      shard_context{make_shard(set_name, shard, token), entity_set_, entity_set_->transport(),
                    entity_set_->message_types(), address()});
  }
  return known;
}

/// A pending alarm may keep this object alive, so everything is released here.
void entity_host_actor::on_exit() {
  activations_.clear();
  shard_contexts_.clear();
  spawn_entity_ = nullptr;
  if (const auto set = std::exchange(entity_set_, nullptr))
    set->transport()->update_state_machine(
      [](auto& all, std::uint64_t) { all.inbound().detach_entities(); });
}

} // namespace quorate::api
