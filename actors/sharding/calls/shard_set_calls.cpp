#include "actors/sharding/calls/shard_set_calls.hpp"

#include "actors/process/callbacks/completion.hpp"
#include "actors/process/callbacks/user_callbacks.hpp"
#include "actors/process/simulation_hooks.hpp"
#include "actors/sharding/calls/call_host.hpp"
#include "actors/sharding/calls/incoming_call.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/tables/metrics.hpp"
#include "runtime/sharding/keys.hpp"

#include <algorithm>

namespace quorate::api {

namespace {

/// With this many calls in flight, flushes are deferred so that messages are sent in batches.
constexpr std::size_t batching_in_flight_min = 4;

/// Keeps the order of first use. A simulation couldn't replay an order by addresses.
void add_once(std::vector<std::shared_ptr<network::call_connection>>& connections,
              std::shared_ptr<network::call_connection> added) {
  if (std::find(connections.rbegin(), connections.rend(), added) == connections.rend())
    connections.push_back(std::move(added));
}

/// Passes the reply to the caller's callback, which must not block this shared thread.
void deliver_reply(shard_set_calls::reply_callback& done, result<shared_bytes> answer) {
  const call_origin_scope scope{nullptr}; // This thread may be inside an unrelated handler.
  run_completion(std::exchange(done, nullptr),
                 answer ? result<std::string>{std::string{answer->view()}} : answer.error());
}

/// Records that `origin` waits for a call, and returns the call's callback. Calls that `done` makes
/// have the same origin, but occupy no handler thread.
shard_set_calls::reply_callback track_nested_call(call_origin origin,
                                                  shard_set_calls::reply_callback done) {
  const auto handler = std::exchange(origin.handler, {});
  if (const auto set = origin.set.lock())
    set->update_state_machine([&](auto& state, std::uint64_t) {
      state.inbound().on_nested_call_started(origin.shard.shard_number, handler);
    });
  return [origin = std::move(origin), handler, done = std::move(done)](result<std::string> reply) {
    if (const auto set = origin.set.lock())
      set->update_state_machine([&](auto& state, std::uint64_t) {
        state.inbound().on_nested_call_completed(origin.shard.shard_number, handler);
      });
    const call_origin_scope scope{&origin};
    if (done)
      done(std::move(reply));
  };
}

} // namespace

shard make_shard(const std::string& set_name, std::uint32_t number, revision token) {
  const auto key = sharding::shard_keys{set_name}.ownership_key(number);
  return {number,
          fencing_token{token.value},
          {only(key), compared_field::created, relation::equal, token.value, {}}};
}

shard_set_calls::shard_set_calls(settings options, std::shared_ptr<call_host> host,
                                 std::uint64_t first_id, std::shared_ptr<callback_queue> callbacks)
  : settings_(std::move(options)),
    host_(std::move(host)),
    callback_queue_(std::move(callbacks)),
    state_machine_({settings_.inbound.shard_set_name, first_id, settings_.inbound.layout.count,
                    settings_.lease_ttl_ms},
                   settings_.inbound, host_->process_name()) {
  // nop
}

// -- effects --------------------------------------------------------------------------------------

shard_set_calls::deferred_effects shard_set_calls::take_effects(std::uint64_t now_ms) {
  deferred_effects deferred;
  while (apply_effects_locked(state_machine_.take_effects(now_ms), deferred, now_ms)) {
    // nop
  }
  deferred.should_delay_flush = std::max(pending_calls_.size() - waiting_count_,
                                         state_machine_.inbound().in_flight_count())
                                >= batching_in_flight_min;
  return deferred;
}

/// Sends messages under the lock, to preserve their order. Returns whether sending may have
/// produced more effects.
bool shard_set_calls::apply_effects_locked(calls::shard_calls::effects todo,
                                           deferred_effects& deferred, std::uint64_t now_ms) {
  for (const auto& each : todo.connections_to_open)
    host_->transport().connect(each.address, each.process);
  for (auto& each : todo.calls_to_send)
    send(each, deferred, now_ms);
  for (const auto& each : todo.replies)
    send_reply(each.caller, each.message, deferred);
  for (const auto& each : todo.refusals)
    send_reply(each.caller, each.message, deferred);
  for (auto& each : todo.completed_calls)
    if (const auto found = pending_calls_.find(each.id.value); found != pending_calls_.end()) {
      waiting_count_ -= found->second.is_waiting ? 1 : 0;
      deferred.completed_calls.emplace_back(std::move(found->second), std::move(each.outcome));
      pending_calls_.erase(found);
    }
  for (const auto& each : todo.drained_shards)
    deferred.notifications.emplace_back(
      [then = std::move(drain_callbacks_.extract(each.number).mapped()), each] {
        then(each.is_graceful);
      });
  for (const auto& each : todo.reachability_changes)
    deferred.notifications.emplace_back([this, each] { settings_.on_reachability_change(each); });
  if (cancellation_observer_)
    for (const auto& each : todo.cancelled_calls)
      deferred.notifications.emplace_back(
        [observer = cancellation_observer_, each] { observer(each); });
  return !todo.calls_to_send.empty();
}

void shard_set_calls::send(calls::outbound_calls::outgoing_call& request,
                           deferred_effects& deferred, std::uint64_t now_ms) {
  auto to = host_->transport().find(request.address);
  if (to == nullptr || !to->send(request.message))
    return state_machine_.outbound().on_refused(
      request.message.id, make_error(errc::unreachable, "The connection was closed."), now_ms);
  add_once(deferred.connections_to_flush, std::move(to));
}

template <class Answer>
void shard_set_calls::send_reply(calls::caller_id to, const Answer& x, deferred_effects& deferred) {
  auto back = host_->find_caller(to).connection;
  if (back != nullptr && back->send(x))
    add_once(deferred.connections_to_flush, std::move(back));
}

void shard_set_calls::perform(deferred_effects deferred, bool needs_thread) {
  for (const auto& each : deferred.connections_to_flush)
    if (deferred.should_delay_flush)
      each->flush_soon();
    else
      each->flush();
  for (auto& [call, answer] : deferred.completed_calls) {
    const auto took = std::chrono::steady_clock::now() - call.started_at;
    const auto outcome = !answer                          ? answer.error().code
                         : call.error_in_reply != nullptr ? call.error_in_reply(answer->view())
                                                          : errc::none;
    if (!call.is_waiting && outcome != errc::not_ready)
      host_->call_metrics().add(outcome,
                                std::chrono::duration_cast<std::chrono::microseconds>(took));
    deliver_reply(call.done, std::move(answer));
  }
  if (needs_thread && options().has_entities)
    callback_queue_->invoke_unless_closed(callback_kind::must_not_block, wake_entities_);
  else if (needs_thread)
    start_handlers(*callback_queue_);
  for (const auto& each : deferred.notifications)
    each();
}

void shard_set_calls::run_after(std::chrono::milliseconds delay, std::function<void()> callback) {
  host_->run_after(delay, std::move(callback));
}

// -- outbound calls -------------------------------------------------------------------------------

void shard_set_calls::start_call(std::string key, std::string input,
                                 std::chrono::milliseconds timeout, reply_callback done,
                                 call_attributes attributes) {
  const auto since = std::chrono::steady_clock::now();
  const bool is_too_long = key.size() > limits::key_bytes_max
                           || input.size() + key.size() > limits::shard_call_bytes_max;
  if (is_too_long)
    return deliver_reply(
      done, make_error(errc::value_too_large,
                       "The call's key and input have " + std::to_string(key.size()) + " and "
                         + std::to_string(input.size()) + " bytes; the limit is 4 MiB together."));
  calls::call_to_shard request;
  if (const auto* origin = call_origin_scope::current) {
    request.set_origin(origin->shard, origin->depth, origin->is_exit_handler);
    done = track_nested_call(*origin, std::move(done));
  }
  std::optional<error> refused;
  update_state_machine([&](auto& state, std::uint64_t now) {
    if (is_closed_ || host_->is_closed()) {
      refused = make_error(errc::shutting_down);
      return;
    }
    request.shard_number = shard_of(key);
    request.key = std::move(key);
    request.input = std::move(input);
    request.metadata = std::move(attributes.metadata);
    request.traceparent = std::move(attributes.traceparent);
    request.caller_info = std::move(attributes.caller_info);
    request.deadline_ms = now
                          + static_cast<std::uint64_t>(std::max<std::int64_t>(timeout.count(), 0));
    const auto id = state.outbound().start(std::move(request), now);
    if (!id) {
      refused = id.error();
      return;
    }
    if (attributes.assigned_id != nullptr)
      *attributes.assigned_id = id->value;
    waiting_count_ += attributes.is_waiting ? 1 : 0;
    pending_calls_.emplace(id->value,
                           pending_call{std::exchange(done, nullptr), since,
                                        attributes.error_in_reply, attributes.is_waiting});
  });
  if (!refused)
    return;
  host_->call_metrics().add(refused->code, {});
  deliver_reply(done, *refused);
}

// -- inbound calls --------------------------------------------------------------------------------

void shard_set_calls::activate_shard(shard owned) {
  if (!settings_.on_call && !options().has_entities)
    return;
  update_state_machine([&](auto& state, std::uint64_t) {
    const auto number = owned.number;
    state.inbound().activate_shard(number, revision{owned.token.value});
    shards_.insert_or_assign(number, std::move(owned));
  });
}

/// Reports the drain to all shard sets, because the shard's handlers may call any of them.
void shard_set_calls::drain_shard(std::uint32_t number, stop_reason reason,
                                  std::function<void(bool)> then) {
  const calls::calling_shard from{options().shard_set_name, number};
  host_->update_all_sets([&](auto& state, std::uint64_t now) {
    state.outbound().on_drain_started(from, now + options().drain_grace_ms(reason));
  });
  update_state_machine([&](auto& state, std::uint64_t now) {
    drain_callbacks_[number] = [this, from, then = std::move(then)](bool is_graceful) {
      host_->update_all_sets(
        [&](auto& each, std::uint64_t) { each.outbound().on_drain_finished(from); });
      then(is_graceful);
    };
    state.inbound().drain(number, reason, now);
  });
}

bool shard_set_calls::has_ready_handler() {
  const auto& inbound = state_machine_.inbound();
  return options().has_entities ? inbound.has_entity_input(entities_await_replies_)
                                : inbound.has_ready_calls();
}

std::optional<shard_set_calls::ready_handler> shard_set_calls::take_handler(std::uint64_t now_ms) {
  return state_machine_.inbound().next_call(now_ms).transform([this](calls::started_call&& call) {
    const auto& owned = shards_.at(call.content.shard_number);
    return ready_handler{std::move(call), owned};
  });
}

void shard_set_calls::run_handler(ready_handler& handler) {
  auto& [started, owned, id] = handler;
  const call_origin origin{
    weak_from_this(), {options().shard_set_name, owned.number}, started.content.depth, id};
  auto caller = host_->find_caller(started.caller).name;
  incoming_call call{std::make_shared<incoming_call::state>(shared_from_this(), std::move(started),
                                                            std::move(caller), std::move(owned))};
  callback_queue_->invoke_unless_closed(callback_kind::may_block, [&] {
    const call_origin_scope scope{&origin};
    report_ownership_check("receipt of a shard call");
    settings_.on_call(std::move(call));
  });
}

void shard_set_calls::complete_call(calls::started_call_id id, result<std::string> reply,
                                    std::uint64_t handler_started_ms) {
  if (reply && reply->size() > limits::shard_call_bytes_max)
    reply = make_error(errc::response_too_large, "The call was handled, but its reply has "
                                                   + std::to_string(reply->size())
                                                   + " bytes; the limit is 4 MiB.");
  auto content = reply ? calls::reply{shared_bytes{std::move(*reply)}}
                       : calls::reply{reply.error()};
  update_state_machine([&](auto& state, std::uint64_t now) {
    state.inbound().complete_call(id, std::move(content), now, handler_started_ms);
  });
}

void shard_set_calls::unblock_key(calls::started_call_id id) {
  update_state_machine([id](auto& state, std::uint64_t) { state.inbound().unblock_key(id); });
}

// -- entities -------------------------------------------------------------------------------------

calls::entity_input shard_set_calls::take_entity_input() {
  calls::entity_input out;
  update_state_machine([&](auto& state, std::uint64_t now) {
    is_wakeup_pending_ = true; // Suppresses wakeups until `apply_entity_output`.
    out = state.inbound().take_entity_input(now);
  });
  return out;
}

void shard_set_calls::apply_entity_output(calls::entity_output output,
                                          const sharding::entity_table& table) {
  update_state_machine([&](auto& state, std::uint64_t now) {
    is_wakeup_pending_ = false;
    entities_await_replies_ = table.awaits_replies();
    entity_counts_ = table.counts();
    state.inbound().apply_entity_output(std::move(output), now);
  });
}

void shard_set_calls::await_one_way_messages() {
  // A hand-off takes milliseconds. The timeout matters only if no next owner exists.
  constexpr std::chrono::seconds timeout{2};
  if (!is_nonblocking_thread())
    pending_one_way_messages_.wait_for(timeout);
}

// -- the whole set --------------------------------------------------------------------------------

void shard_set_calls::add_counters(std::vector<counter>& counters) {
  std::unique_lock lock{mutex_};
  const auto source = counter_source_;
  lock.unlock();
  if (source)
    source(counters);
  using base::metric;
  const auto add = [&](metric name, std::uint64_t value) {
    base::append_counter(counters, name, value, options().shard_set_name);
  };
  update_state_machine([&](auto& state, std::uint64_t) {
    const auto inbound = state.inbound().counts();
    add(metric::calls_queued, inbound.queued);
    add(metric::calls_expired_total, inbound.expired_total);
    add(metric::calls_rejected_total, inbound.rejected_total);
    if (options().has_entities || lost_message_count_ > 0)
      add(metric::entity_messages_lost_total, lost_message_count_);
    if (!options().has_entities)
      return;
    add(metric::entities_active, entity_counts_.active);
    add(metric::entities_activated_total, entity_counts_.activated_total);
    add(metric::entities_passivated_total, entity_counts_.passivated_total);
    add(metric::entities_killed_total, entity_counts_.killed_total);
  });
}

void shard_set_calls::set_connection_observer(connection_observer observer) {
  const std::lock_guard guard{mutex_};
  connection_observer_ = std::move(observer);
}

void shard_set_calls::notify_connection_observer(const std::string& address,
                                                 sharding::connection_event event) {
  std::unique_lock lock{mutex_};
  const auto observer = connection_observer_;
  lock.unlock();
  if (observer)
    observer(address, event);
}

void shard_set_calls::close_outbound() {
  update_state_machine([this](auto& state, std::uint64_t) {
    is_closed_ = true;
    state.outbound().close(make_error(errc::shutting_down));
  });
}

void shard_set_calls::close() {
  update_state_machine([](auto& state, std::uint64_t) { state.inbound().close(); });
  close_outbound();
  host_->remove_shard_set(*this);
  callback_queue_->close();
}

} // namespace quorate::api
