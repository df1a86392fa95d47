#include "runtime/sharding/calls/outbound_calls.hpp"

#include "runtime/base/backoff.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/sharding/calls/started_call.hpp"

#include <algorithm>

namespace quorate::calls {

namespace {

/// The timeout for the calls of a shard whose drain is overdue.
constexpr std::uint64_t overdue_drain_call_timeout_ms = 1'000;
constexpr base::backoff connect_backoff{20, 1'000};
/// A process is reported as unreachable after the lease's TTL plus this margin. By then, a crashed
/// process has already left the set.
constexpr std::uint64_t unreachable_report_margin_ms = 5'000;

std::size_t bytes_of(const call_to_shard& x) {
  return x.key.size() + x.input.size() + x.metadata.size() + x.traceparent.size()
         + x.caller_info.size();
}

error outcome_unknown_error(const std::string& reason) {
  return make_error(errc::outcome_unknown, reason + " It may have been handled.");
}

} // namespace

// -- user requests --------------------------------------------------------------------------------

result<wire::call_id> outbound_calls::start(call_to_shard content, std::uint64_t now_ms) {
  if (refusal_.code != errc::none)
    return refusal_;
  const auto number = content.shard_number;
  auto& queue = queues_[number];
  // Two relays must not wait for each other's calls.
  if (content.is_relayed && !queue.calls_in_flight.empty() && !queue.relay_at_send.empty())
    return second_relay_error();
  if (now_ms < queue.not_before_ms)
    if (auto reason = check_exit_handler_may_wait(content, queue, now_ms);
        reason.code != errc::none)
      return reason;
  const auto ticket = budget_.acquire(content.key, bytes_of(content));
  if (!ticket)
    return make_error(errc::overloaded,
                      "This process has reached its limit of calls in flight to the shards of '"
                        + options_.shard_set_name + "'.");
  const wire::call_id id{next_id_++};
  deadlines_.emplace(content.deadline_ms, id);
  const auto entry = calls_.emplace_hint(calls_.end(), id,
                                         pending_call{std::move(content), {}, {}, *ticket});
  shorten_deadline_if_drain_is_overdue(entry, now_ms);
  enqueue(entry);
  send_queued_calls(number, queue, now_ms);
  return id;
}

void outbound_calls::on_drain_started(const calling_shard& shard, std::uint64_t overdue_at_ms) {
  if (drains_.emplace(shard, overdue_at_ms).second)
    drain_timers_.emplace(overdue_at_ms, shard);
}

void outbound_calls::on_drain_finished(const calling_shard& shard) {
  if (const auto drain = drains_.extract(shard))
    drain_timers_.erase({drain.mapped(), shard});
}

/// An exit handler keeps its timeout, because its entity is killed if it takes too long.
void outbound_calls::shorten_deadline_if_drain_is_overdue(pending_call_map::iterator entry,
                                                          std::uint64_t now_ms) {
  auto& content = entry->second.content;
  const auto until_ms = now_ms + overdue_drain_call_timeout_ms;
  if (!content.origin_shard || content.is_from_exit_handler || content.deadline_ms <= until_ms)
    return;
  const auto drain = drains_.find(*content.origin_shard);
  if (drain == drains_.end() || now_ms < drain->second)
    return;
  deadlines_.erase({content.deadline_ms, entry->first});
  content.deadline_ms = until_ms;
  deadlines_.emplace(until_ms, entry->first);
  entry->second.has_drain_deadline = true;
}

void outbound_calls::cancel(wire::call_id id) {
  const auto found = calls_.find(id);
  if (found == calls_.end() || std::exchange(found->second.is_cancelled, true))
    return;
  if (found->second.sent_to_address.empty()) {
    complete_call(found, cancelled_call_error());
    return;
  }
  request notice;
  notice.shard_set_name = options_.shard_set_name;
  notice.shard_number = found->second.content.shard_number;
  notice.key = found->second.content.key;
  notice.cancelled_call_id = id.value;
  effects_.calls_to_send.push_back(
    {found->second.sent_to_address, {wire::call_id{next_id_++}, std::move(notice)}});
}

void outbound_calls::close(const error& reason) {
  for (auto next = calls_.begin(); next != calls_.end();)
    next = fail_without_reply(next, reason.code, reason.message);
}

// -- ownership and connection events --------------------------------------------------------------

/// The previous owners have stopped. Waiting for their refusals would let later calls overtake.
void outbound_calls::change_layout(const sharding::shard_layout& layout) {
  options_.shard_count = layout.count;
  for (auto next = calls_.begin(); next != calls_.end();) {
    auto& [id, call] = *next;
    if (!call.sent_to_address.empty()) {
      next = complete_call(next, outcome_unknown_error("The shard count changed during the call."));
      continue;
    }
    auto& number = call.content.shard_number;
    queues_[number].unsent_calls.erase(id);
    number = layout.shard_of(call.content.key);
    enqueue(next++);
  }
}

void outbound_calls::set_refusal(const error& reason) {
  refusal_ = reason;
  for (auto next = calls_.begin(); reason.code != errc::none && next != calls_.end();)
    next = next->second.sent_to_address.empty() ? complete_call(next, reason) : std::next(next);
}

void outbound_calls::set_owner(std::uint32_t number, std::optional<owner_endpoint> owner,
                               std::uint64_t now_ms) {
  auto& queue = queues_[number];
  if (owner
      && (!queue.owner || queue.owner->token != owner->token
          || queue.owner->is_relay != owner->is_relay)) {
    queue.backoff_ms = 0;
    queue.not_before_ms = 0;
  }
  queue.owner = std::move(owner);
  send_queued_calls(number, queue, now_ms);
}

void outbound_calls::on_connection_opened(const std::string& address, std::uint64_t now_ms) {
  auto& x = connections_[address];
  if (x.is_reported_unreachable)
    effects_.reachability_changes.push_back({x.process, address, true});
  x = {};
  x.is_open = true;
  send_queued_calls_to_address(address, now_ms);
}

void outbound_calls::on_connection_closed(const std::string& address, const error& reason,
                                          std::uint64_t now_ms) {
  auto& link = connections_[address];
  const bool was_open = link.is_open;
  link.is_open = link.is_connecting = false;
  link.failure = reason;
  if (!was_open)
    on_connect_failed(address, link, now_ms);
  for (auto next = calls_.begin(); next != calls_.end();) {
    const auto current = next++;
    if (current->second.sent_to_address != address)
      continue;
    if (mutated(mutant::call_repeated))
      enqueue(current);
    else
      complete_call(
        current,
        outcome_unknown_error("The connection closed before the reply arrived: " + reason.message));
  }
  send_queued_calls_to_address(address, now_ms);
}

void outbound_calls::on_connect_failed(const std::string& address, connection& failed,
                                       std::uint64_t now_ms) {
  failed.backoff_ms = connect_backoff.next_delay_ms(failed.backoff_ms);
  failed.not_before_ms = now_ms + failed.backoff_ms;
  if (failed.process.empty())
    return;
  reconnect_timers_.emplace(failed.not_before_ms, address);
  failed.report_unreachable_at_ms = std::min(
    failed.report_unreachable_at_ms, now_ms + options_.lease_ttl_ms + unreachable_report_margin_ms);
  if (now_ms >= failed.report_unreachable_at_ms
      && !std::exchange(failed.is_reported_unreachable, true))
    effects_.reachability_changes.push_back({failed.process, address, false});
}

/// Reconnects to a failed address even if no call is waiting. This lets a process that lost its
/// shards for being unreachable regain them once it is reachable.
void outbound_calls::retry_connection(const std::string& address, std::uint64_t now_ms) {
  const auto found = connections_.find(address);
  if (found == connections_.end())
    return;
  auto& failed = found->second;
  if (!failed.process.empty() && now_ms >= failed.not_before_ms
      && !std::exchange(failed.is_connecting, true))
    effects_.connections_to_open.push_back({failed.process, address, {}});
}

void outbound_calls::stop_probing(const std::string& address) {
  const auto found = connections_.find(address);
  if (found == connections_.end())
    return;
  // The next failed connection attempt now erases this entry, unless a shard's owner has the
  // address.
  found->second.is_reported_unreachable = false;
  found->second.report_unreachable_at_ms = never;
}

void outbound_calls::on_reply(wire::call_id id, reply content, std::uint64_t now_ms) {
  const auto found = calls_.find(id);
  if (found == calls_.end() || found->second.sent_to_address.empty())
    return;
  const auto number = found->second.content.shard_number;
  if (auto* failed = std::get_if<error>(&content.content))
    complete_call(found, std::move(*failed));
  else
    complete_call(found, std::get<shared_bytes>(std::move(content.content)));
  send_queued_calls(number, queues_[number], now_ms);
}

// -- completion -----------------------------------------------------------------------------------

outbound_calls::pending_call_map::iterator outbound_calls::complete_call(
  pending_call_map::iterator entry, result<shared_bytes> answer) {
  const auto id = entry->first;
  const auto& content = entry->second.content;
  auto& queue = queues_[content.shard_number];
  if (entry->second.sent_to_address.empty())
    queue.unsent_calls.erase(id);
  else
    queue.calls_in_flight.erase(id);
  deadlines_.erase({content.deadline_ms, id});
  budget_.release(content.key, entry->second.budget_reservation);
  effects_.completed_calls.push_back({id, std::move(answer)});
  return calls_.erase(entry);
}

/// Fails a call that has no reply: with `outcome_unknown` if it was sent, and with `unsent`
/// otherwise.
outbound_calls::pending_call_map::iterator outbound_calls::fail_without_reply(
  pending_call_map::iterator entry, errc unsent, const std::string& reason) {
  const bool is_sent = !entry->second.sent_to_address.empty();
  return complete_call(entry, is_sent ? outcome_unknown_error(reason) : make_error(unsent, reason));
}

std::string outbound_calls::timeout_reason(const pending_call& call) const {
  const auto shard = "Shard " + std::to_string(call.content.shard_number) + " of '"
                     + options_.shard_set_name + '\'';
  const auto& owner = queues_.at(call.content.shard_number).owner;
  if (call.has_drain_deadline)
    return "The timeout was cut short, because the hand-off of the calling handler's shard is overdue.";
  if (!call.sent_to_address.empty())
    return "No reply arrived in time.";
  if (!owner)
    return shard + " currently has no owner.";
  const auto to = connections_.find(owner->address);
  if (to != connections_.end() && !to->second.is_open && to->second.failure.code != errc::none)
    return owner->process + (owner->is_relay ? ", which relays the call," : ", which owns it,")
           + " is unreachable: " + to->second.failure.message;
  return call.last_refusal.code != errc::none ? call.last_refusal.message : shard + " was moving.";
}

void outbound_calls::tick(std::uint64_t now_ms) {
  if (!drain_timers_.empty() && drain_timers_.begin()->first <= now_ms) {
    drain_timers_.erase(drain_timers_.begin(), drain_timers_.lower_bound({now_ms + 1, {}}));
    for (auto next = calls_.begin(); next != calls_.end(); ++next)
      shorten_deadline_if_drain_is_overdue(next, now_ms);
  }
  while (!deadlines_.empty() && deadlines_.begin()->first <= now_ms) {
    const auto late = calls_.find(deadlines_.begin()->second);
    const auto number = late->second.content.shard_number;
    fail_without_reply(late, errc::deadline_exceeded, timeout_reason(late->second));
    send_queued_calls(number, queues_[number], now_ms);
  }
  while (!reconnect_timers_.empty() && reconnect_timers_.begin()->first <= now_ms)
    retry_connection(reconnect_timers_.extract(reconnect_timers_.begin()).value().second, now_ms);
  while (!backoff_timers_.empty() && backoff_timers_.begin()->first <= now_ms) {
    const auto number = backoff_timers_.begin()->second;
    backoff_timers_.erase(backoff_timers_.begin());
    send_queued_calls(number, queues_[number], now_ms);
  }
}

std::uint64_t outbound_calls::due_ms() const {
  return std::min({deadlines_.empty() ? never : deadlines_.begin()->first,
                   drain_timers_.empty() ? never : drain_timers_.begin()->first,
                   backoff_timers_.empty() ? never : backoff_timers_.begin()->first,
                   reconnect_timers_.empty() ? never : reconnect_timers_.begin()->first});
}

} // namespace quorate::calls
