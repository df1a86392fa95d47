#include "runtime/sharding/calls/shard_calls.hpp"

#include <iterator>

namespace quorate::calls {

namespace {

/// Placeholder address for calls to this process itself. No real address has this form.
constexpr const char* local_address = "here";

template <class T>
void append(std::vector<T>& to, std::vector<T>&& from) {
  if (to.empty())
    to = std::move(from);
  else
    to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
}

} // namespace

std::optional<owner_endpoint> endpoint_of(const std::optional<sharding::known_owner>& owner) {
  if (!owner)
    return std::nullopt;
  if (owner->relay)
    return owner_endpoint{owner->relay->process, owner->relay->address, owner->token, true};
  return owner_endpoint{owner->process, owner->address, owner->token};
}

void shard_calls::set_owner(std::uint32_t number, std::optional<owner_endpoint> owner,
                            std::uint64_t now_ms) {
  if (owner && owner->process == process_ && !owner->address.empty())
    owner->address = local_address;
  outbound_.set_owner(number, std::move(owner), now_ms);
}

// -- relayed calls --------------------------------------------------------------------------------

void shard_calls::on_request(caller_id caller, wire::call_id id, request content,
                             std::uint64_t now_ms) {
  if (content.cancelled_call_id != 0)
    on_cancellation(caller, content, now_ms);
  if (!content.needs_relay)
    return inbound_.on_request(caller, id, std::move(content), now_ms);
  call_to_shard call;
  call.shard_number = layout_.shard_of(content.key);
  call.key = std::move(content.key);
  call.input = std::move(content.input);
  call.deadline_ms = now_ms + std::min(content.timeout_ms, never - now_ms);
  call.metadata = std::move(content.metadata);
  call.traceparent = std::move(content.traceparent);
  if (!content.caller_info.empty())
    call.caller_info = relayed_caller_mark + content.caller_info;
  call.depth = std::min(content.depth, depth_max);
  call.is_relayed = true;
  if (const auto started = outbound_.start(std::move(call), now_ms))
    relayed_calls_.try_emplace(*started, caller, id);
  else
    reply_to_relayed_call(caller, id, started.error());
}

void shard_calls::on_cancellation(caller_id caller, const request& notice, std::uint64_t now_ms) {
  for (const auto& [id, origin] : relayed_calls_)
    if (origin.first == caller && origin.second.value == notice.cancelled_call_id)
      return outbound_.cancel(id);
  inbound_.on_cancellation(caller, notice, now_ms);
}

void shard_calls::on_disconnect(caller_id caller) {
  inbound_.on_disconnect(caller);
  for (const auto& [id, origin] : relayed_calls_)
    if (origin.first == caller)
      outbound_.cancel(id);
}

/// Removes the relayed calls from `completed`, and replies to their callers.
void shard_calls::take_relayed_calls(std::vector<outbound_calls::completed_call>& completed) {
  for (auto& call : std::exchange(completed, {}))
    if (const auto origin = relayed_calls_.extract(call.id))
      reply_to_relayed_call(origin.mapped().first, origin.mapped().second, std::move(call.outcome));
    else
      completed.push_back(std::move(call));
}

void shard_calls::reply_to_relayed_call(caller_id caller, wire::call_id id,
                                        result<shared_bytes> outcome) {
  if (!outcome && outcome.error().code == errc::shutting_down) // The caller itself may retry.
    outcome = make_error(errc::unreachable,
                         process_ + ", which relays the call, is shutting down.");
  relayed_replies_.push_back(
    {caller, {id, outcome ? reply{std::move(*outcome)} : reply{outcome.error()}}});
}

// -- effects --------------------------------------------------------------------------------------

shard_calls::effects shard_calls::take_effects(std::uint64_t now_ms) {
  effects out;
  while (route_effects(out, now_ms)) {
    // nop
  }
  return out;
}

/// Delivers local messages, and appends the other effects to `out`. Returns whether a local
/// delivery may have produced more effects.
bool shard_calls::route_effects(effects& out, std::uint64_t now_ms) {
  bool any = false;
  auto made = outbound_.take_effects();
  for (auto& each : made.connections_to_open) {
    if (each.address != local_address) {
      out.connections_to_open.push_back(std::move(each));
      continue;
    }
    any = true;
    outbound_.on_connection_opened(local_address, now_ms);
  }
  for (auto& call : made.calls_to_send) {
    if (call.address != local_address) {
      out.calls_to_send.push_back(std::move(call));
      continue;
    }
    any = true;
    on_request({}, call.message.id, std::move(call.message.content), now_ms);
  }
  if (!relayed_calls_.empty())
    take_relayed_calls(made.completed_calls);
  append(out.replies, std::exchange(relayed_replies_, {}));
  append(out.completed_calls, std::move(made.completed_calls));
  append(out.reachability_changes, std::move(made.reachability_changes));
  auto handled = inbound_.take_effects();
  append(out.drained_shards, std::move(handled.drained_shards));
  append(out.cancelled_calls, std::move(handled.cancelled_calls));
  for (auto& response : handled.replies) {
    if (response.caller) {
      out.replies.push_back(std::move(response));
      continue;
    }
    any = true;
    outbound_.on_reply(response.message.id, std::move(response.message.content), now_ms);
  }
  for (auto& refusal : handled.refusals) {
    if (refusal.caller) {
      out.refusals.push_back(std::move(refusal));
      continue;
    }
    any = true;
    outbound_.on_refused(refusal.message.id, std::move(refusal.message.why), now_ms);
  }
  return any;
}

} // namespace quorate::calls
