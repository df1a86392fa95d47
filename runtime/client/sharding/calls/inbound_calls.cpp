#include "runtime/client/sharding/calls/inbound_calls.hpp"

#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <set>

namespace quorate::calls {

namespace {

/// Keeps the actor that hosts entities responsive, and the check of each call's deadline recent.
constexpr std::size_t entity_batch_max = 256;
/// How long a shard without entities waits for replies that its entities delegated to other actors.
constexpr std::uint64_t delegated_reply_ms = 1'000;

} // namespace

// -- shards ---------------------------------------------------------------------------------------

void inbound_calls::prepare(std::uint32_t number, revision token) {
  if (!is_closed_)
    owned_[number] = {token, false};
}

void inbound_calls::begin(std::uint32_t number, revision token) {
  const auto shard = owned_.find(number);
  if (shard != owned_.end() && shard->second.token == token)
    shard->second.is_active = true;
}

bool inbound_calls::prepare_drain(std::uint32_t number) {
  stop_accepting(number);
  return options_.has_entities
         || std::any_of(running_.begin(), running_.end(),
                        [number](const auto& x) { return x.second.shard == number; });
}

void inbound_calls::drain(std::uint32_t number, stop_reason reason, std::uint64_t now_ms) {
  if (reason == stop_reason::shard_lost)
    lose(number);
  else
    stop_accepting(number);
  auto& shard = draining_[number] = {0, now_ms + (options_.callback_timeout_ms + 1) / 2,
                                     options_.has_entities, true};
  for (const auto& [id, running] : running_)
    shard.running += running.shard == number ? 1 : 0;
  abandon_ms_ = std::min(abandon_ms_, shard.abandon_ms);
  if (options_.has_entities)
    entity_input_.draining.emplace_back(number, reason);
  complete_drain(number);
}

void inbound_calls::complete_drain(std::uint32_t number) {
  const auto& shard = draining_.at(number);
  if (shard.running > 0 || (shard.awaits_entities && !mutated(mutant::entity_outlives_its_shard)))
    return;
  effects_.drained.push_back({number, shard.is_graceful});
  draining_.erase(number);
}

void inbound_calls::lose(std::uint32_t number) {
  stop_accepting(number);
  for (auto& [id, running] : running_)
    if (running.shard == number)
      fail_as_lost(running);
}

void inbound_calls::set_valid_until(std::uint64_t ms) {
  valid_until_ms_ = ms;
  if (ms != 0)
    return;
  owned_.clear();
  for (auto& [id, running] : running_)
    fail_as_lost(running);
}

void inbound_calls::close() {
  is_closed_ = true;
  while (!owned_.empty())
    stop_accepting(owned_.begin()->first);
}

// -- running calls --------------------------------------------------------------------------------

void inbound_calls::send_reply(running_call& running, reply content) {
  if (!std::exchange(running.has_replied, true))
    effects_.replies.push_back({running.caller, {running.id, std::move(content)}});
}

void inbound_calls::fail_as_lost(running_call& running) {
  if (!running.has_replied && !mutated(mutant::lost_holder_answers))
    send_reply(running,
               {make_error(errc::outcome_unknown,
                           "The process that handled the call has since lost the shard.")});
}

void inbound_calls::unblock(running_call& running) {
  if (const auto queue = std::exchange(running.blocked, std::nullopt)) {
    (*queue)->second.blocker = {};
    schedule(*queue);
  }
}

void inbound_calls::finish(running_map::iterator running) {
  unblock(running->second);
  if (options_.has_entities)
    entity_input_.finished.push_back(running->first);
  const auto shard = draining_.find(running->second.shard);
  running_.erase(running);
  if (shard != draining_.end() && --shard->second.running == 0)
    complete_drain(shard->first);
}

void inbound_calls::unblock_key(run_id id) {
  if (const auto running = running_.find(id); running != running_.end())
    unblock(running->second);
}

void inbound_calls::handled(run_id id, reply content, std::uint64_t now_ms) {
  const auto running = running_.find(id);
  if (running == running_.end())
    return;
  if (now_ms >= valid_until_ms_)
    fail_as_lost(running->second);
  send_reply(running->second, std::move(content));
  finish(running);
}

void inbound_calls::handler_returned(run_id id) {
  if (const auto running = running_.find(id); running != running_.end()) {
    running->second.is_in_handler = false;
    abandon_if_overdue(running);
  }
}

/// A handler that is still executing may use state that `on_end` frees, so its call isn't
/// abandoned.
void inbound_calls::abandon_if_overdue(running_map::iterator running) {
  const auto shard = draining_.find(running->second.shard);
  if (shard == draining_.end() || shard->second.abandon_ms != never || running->second.is_in_handler
      || mutated(mutant::silent_call_blocks_hand_off))
    return;
  send_reply(running->second,
             {make_error(errc::outcome_unknown, "The shard moved before the handler replied.")});
  finish(running);
}

std::vector<std::string> inbound_calls::stuck_keys(std::uint64_t now_ms) const {
  std::set<std::string> out;
  for (const auto& [id, running] : running_)
    if (now_ms >= running.since_ms + options_.callback_timeout_ms)
      out.insert(running.key);
  return {out.begin(), out.end()};
}

// -- entities -------------------------------------------------------------------------------------

bool inbound_calls::has_entity_input(bool awaits_replies) const noexcept {
  return has_ready_calls() || !entity_input_.contended.empty() || !entity_input_.draining.empty()
         || (awaits_replies && !entity_input_.finished.empty());
}

entity_input inbound_calls::take_entity_input(std::uint64_t now_ms) {
  auto& started = entity_input_.started;
  started.reserve(std::min(ready_.size(), entity_batch_max));
  while (has_ready_calls() && started.size() < entity_batch_max)
    if (auto call = next_call(now_ms))
      started.push_back(std::move(*call));
  return std::exchange(entity_input_, {});
}

void inbound_calls::apply(entity_output output, std::uint64_t now_ms) {
  for (auto& [id, reason] : output.failed) {
    rejected_total_ += reason.code == errc::overloaded ? 1 : 0;
    handled(id, {std::move(reason)}, now_ms);
  }
  for (auto call = output.requeued.rbegin(); call != output.requeued.rend(); ++call)
    requeue(std::move(*call), now_ms);
  for (const auto id : output.detached)
    unblock_key(id);
  for (const auto& drained : output.drained) {
    const auto found = draining_.find(drained.number);
    if (found == draining_.end())
      continue;
    auto& shard = found->second;
    shard.awaits_entities = false;
    shard.is_graceful = drained.is_graceful;
    shard.abandon_ms = std::min(shard.abandon_ms, now_ms + delegated_reply_ms);
    abandon_ms_ = std::min(abandon_ms_, shard.abandon_ms);
    complete_drain(drained.number);
  }
}

void inbound_calls::detach_entities() {
  close();
  options_.has_entities = false;
  entity_input_ = {};
  for (auto next = draining_.begin(); next != draining_.end();) {
    const auto shard = next++;
    shard->second.awaits_entities = false;
    complete_drain(shard->first);
  }
}

// -- time -----------------------------------------------------------------------------------------

void inbound_calls::tick(std::uint64_t now_ms) {
  if (now_ms >= sweep_ms_)
    sweep(now_ms);
  if (now_ms < abandon_ms_)
    return;
  abandon_ms_ = never;
  for (auto& [number, shard] : draining_) {
    if (now_ms >= shard.abandon_ms)
      shard.abandon_ms = never;
    abandon_ms_ = std::min(abandon_ms_, shard.abandon_ms);
  }
  for (auto next = running_.begin(); next != running_.end();)
    abandon_if_overdue(next++);
}

std::uint64_t inbound_calls::due_ms() const {
  return std::min(sweep_ms_, abandon_ms_);
}

} // namespace quorate::calls
