// The part of `outbound_calls` that decides which of a shard's calls are sent, and in which order.
#include "runtime/base/backoff.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/sharding/calls/outbound_calls.hpp"
#include "runtime/sharding/calls/started_call.hpp"

#include <algorithm>
#include <string_view>

namespace quorate::calls {

namespace {

/// Backoff before resending a refused call. It is short, because a moving shard usually has a new
/// owner within milliseconds.
constexpr base::backoff refusal_backoff{2, 200};
/// How long a shard may refuse calls before the exit handlers of draining shards give up on it.
constexpr std::uint64_t exit_handler_wait_ms = 1'000;
/// Precedes all retry rounds, so an owner that has refused any round refuses this round too.
constexpr std::uint64_t probe_round = 0;

std::string_view relay_address_of(const owner_endpoint& owner) {
  return owner.is_relay ? std::string_view{owner.address} : std::string_view{};
}

} // namespace

// -- refusals -------------------------------------------------------------------------------------

void outbound_calls::on_refused(wire::call_id id, error reason, std::uint64_t now_ms) {
  const auto found = calls_.find(id);
  if (found == calls_.end() || found->second.sent_to_address.empty())
    return;
  auto& call = found->second;
  const auto number = call.content.shard_number;
  auto& queue = queues_[number];
  enqueue(found);
  call.last_refusal = std::move(reason);
  if (id == queue.probe)
    start_round(queue);
  else if (!std::exchange(queue.is_round_refused, true))
    on_round_refused(number, queue, call.content.depth, now_ms);
  auto failure = refusal_.code != errc::none ? refusal_
                 : call.is_cancelled         ? cancelled_call_error()
                                     : check_exit_handler_may_wait(call.content, queue, now_ms);
  if (failure.code != errc::none)
    complete_call(found, std::move(failure));
  send_queued_calls(number, queue, now_ms);
}

void outbound_calls::on_round_refused(std::uint32_t number, shard_queue& queue, std::uint32_t depth,
                                      std::uint64_t now_ms) {
  if (queue.not_before_ms == 0 || now_ms >= queue.not_before_ms + exit_handler_wait_ms)
    queue.refusing_since_ms = now_ms;
  if (!queue.owner || queue.owner->token != queue.owner_token_at_send)
    return;
  queue.refused_depth = depth;
  queue.backoff_ms = refusal_backoff.next_delay_ms(queue.backoff_ms);
  back_off_until(number, queue, now_ms + queue.backoff_ms);
}

/// An exit handler delays its shard's hand-off, so it can't wait for that shard's next owner. It
/// waits only briefly for another shard, whose exit handlers may be waiting for the first shard.
error outbound_calls::check_exit_handler_may_wait(const call_to_shard& content,
                                                  const shard_queue& queue,
                                                  std::uint64_t now_ms) const {
  if (!content.is_from_exit_handler || drains_.count(*content.origin_shard) == 0
      || mutated(mutant::exit_handler_awaits_hand_off))
    return {};
  const bool is_own_shard = content.origin_shard->shard_number == content.shard_number
                            && content.origin_shard->shard_set_name == options_.shard_set_name;
  if (!is_own_shard && now_ms < queue.refusing_since_ms + exit_handler_wait_ms)
    return {};
  return make_error(
    errc::shutting_down,
    "An exit handler can't wait for an entity whose shard is moving too. The request wasn't delivered; send a one-way message instead.");
}

/// The next round may start once each call in flight is known to be accepted; otherwise a call that
/// is about to be refused could be overtaken. Accepted calls may run for long, so one call is sent
/// as a probe, whose refusal arrives behind all other refusals.
bool outbound_calls::try_start_round(shard_queue& queue, std::uint64_t now_ms) {
  if (queue.calls_in_flight.empty()) {
    start_round(queue);
    return true;
  }
  while (queue.calls_in_flight.count(queue.probe) == 0 && !queue.unsent_calls.empty()) {
    queue.probe = *queue.unsent_calls.begin();
    send_call(queue, queue.probe, probe_round, now_ms);
  }
  return false;
}

void outbound_calls::start_round(shard_queue& queue) {
  ++queue.retry_round;
  queue.is_round_refused = false;
  queue.probe = {};
}

// -- sending --------------------------------------------------------------------------------------

/// Queues a new call, or a call that certainly hasn't started.
void outbound_calls::enqueue(pending_call_map::iterator entry) {
  auto& queue = queues_[entry->second.content.shard_number];
  queue.calls_in_flight.erase(entry->first);
  queue.unsent_calls.insert(queue.unsent_calls.end(), entry->first);
  queue.unsent_depth = std::max(queue.unsent_depth, entry->second.content.depth);
  entry->second.sent_to_address.clear();
}

bool outbound_calls::has_calls_on_other_route(const shard_queue& queue) {
  return !queue.calls_in_flight.empty()
         && (queue.owner_token_at_send != queue.owner->token
             || queue.relay_at_send != relay_address_of(*queue.owner));
}

error outbound_calls::second_relay_error() {
  return make_error(errc::unreachable,
                    "Neither the caller nor its relay reaches the shard's owner.");
}

/// Sends the shard's queued calls, unless that could reorder them with calls in flight.
void outbound_calls::send_queued_calls(std::uint32_t number, shard_queue& queue,
                                       std::uint64_t now_ms) {
  const bool is_backing_off = now_ms < queue.not_before_ms;
  const auto blocked_depth = is_backing_off ? queue.refused_depth : 0;
  if (queue.unsent_calls.empty() || !queue.owner
      || (is_backing_off && queue.unsent_depth <= blocked_depth))
    return;
  if (queue.owner->address.empty()) {
    const auto reason = make_error(
      errc::unreachable, queue.owner->process + " owns shard " + std::to_string(number) + " of '"
                           + options_.shard_set_name + "', but has no call handler.");
    while (!queue.unsent_calls.empty())
      complete_call(calls_.find(*queue.unsent_calls.begin()), reason);
    return;
  }
  if (has_calls_on_other_route(queue) || !ensure_connected(number, queue, now_ms)
      || (queue.is_round_refused && !try_start_round(queue, now_ms)))
    return;
  if (queue.unsent_depth > blocked_depth)
    send_nested_calls(queue, blocked_depth, now_ms);
  while (!is_backing_off && !queue.unsent_calls.empty())
    send_call(queue, *queue.unsent_calls.begin(), queue.retry_round, now_ms);
}

/// Sends the deepest calls first, because the owner refuses everything behind its first refusal.
/// Earlier calls for the same key inherit a call's depth, which preserves their order.
void outbound_calls::send_nested_calls(shard_queue& queue, std::uint32_t beyond_depth,
                                       std::uint64_t now_ms) {
  std::map<std::string_view, std::uint32_t> depth_by_key;
  std::vector<std::pair<std::uint32_t, wire::call_id>> order;
  for (auto id = queue.unsent_calls.rbegin(); id != queue.unsent_calls.rend(); ++id) {
    auto& content = calls_.at(*id).content;
    if (const auto later = depth_by_key.find(content.key); later != depth_by_key.end())
      content.depth = std::max(content.depth, later->second);
    if (content.depth <= beyond_depth)
      continue;
    depth_by_key[content.key] = content.depth;
    order.emplace_back(depth_max - content.depth, *id);
  }
  std::sort(order.begin(), order.end());
  for (const auto& [rank, id] : order)
    send_call(queue, id, queue.retry_round, now_ms);
  queue.unsent_depth = beyond_depth;
}

void outbound_calls::send_queued_calls_to_address(const std::string& address,
                                                  std::uint64_t now_ms) {
  bool is_needed = false;
  for (auto& [number, x] : queues_)
    if (x.owner && x.owner->address == address) {
      is_needed = true;
      send_queued_calls(number, x, now_ms);
    }
  if (!is_needed && !connections_[address].is_open
      && !connections_[address].is_reported_unreachable)
    connections_.erase(address);
}

bool outbound_calls::ensure_connected(std::uint32_t number, shard_queue& queue,
                                      std::uint64_t now_ms) {
  auto& link = connections_[queue.owner->address];
  if (link.is_open)
    return true;
  link.process = queue.owner->process;
  if (link.is_connecting)
    return false;
  if (now_ms < link.not_before_ms) {
    back_off_until(number, queue, link.not_before_ms);
    return false;
  }
  link.is_connecting = true;
  effects_.connections_to_open.push_back(*queue.owner);
  return false;
}

void outbound_calls::back_off_until(std::uint32_t number, shard_queue& x, std::uint64_t until_ms) {
  x.not_before_ms = until_ms;
  backoff_timers_.emplace(until_ms, number);
}

void outbound_calls::send_call(shard_queue& queue, wire::call_id id, std::uint64_t round,
                               std::uint64_t now_ms) {
  const auto entry = calls_.find(id);
  auto& call = entry->second;
  if (call.content.deadline_ms <= now_ms) { // Expired before `tick` noticed.
    fail_without_reply(entry, errc::deadline_exceeded, timeout_reason(call));
    return;
  }
  if (call.content.is_relayed && queue.owner->is_relay) {
    complete_call(entry, second_relay_error());
    return;
  }
  queue.unsent_calls.erase(id);
  queue.calls_in_flight.insert(queue.calls_in_flight.end(), id);
  queue.owner_token_at_send = queue.owner->token;
  queue.relay_at_send = relay_address_of(*queue.owner);
  call.sent_to_address = queue.owner->address;
  request out;
  out.shard_set_name = options_.shard_set_name;
  out.shard_number = call.content.shard_number;
  out.shard_count = options_.shard_count;
  out.fencing_token = queue.owner->token;
  out.retry_round = round;
  out.timeout_ms = call.content.deadline_ms - now_ms;
  out.key = call.content.key;
  out.input = call.content.input;
  out.metadata = call.content.metadata;
  out.traceparent = call.content.traceparent;
  out.caller_info = call.content.caller_info;
  out.depth = call.content.depth;
  out.needs_relay = queue.owner->is_relay;
  effects_.calls_to_send.push_back({call.sent_to_address, {id, std::move(out)}});
}

} // namespace quorate::calls
