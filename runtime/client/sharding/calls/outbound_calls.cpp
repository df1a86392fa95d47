#include "runtime/client/sharding/calls/outbound_calls.hpp"

#include "runtime/base/backoff.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>

namespace quorate::calls {

namespace {

/// Backoff before resending a refused call. It is short, because a moving shard usually has a new
/// owner within milliseconds.
constexpr base::backoff refusal_backoff{2, 200};
/// The timeout for calls made by a draining shard. Ordinary calls finish well within it.
constexpr std::uint64_t draining_call_timeout_ms = 1'000;
constexpr base::backoff connect_backoff{20, 1'000};
/// A process is reported as unreachable after the lease's TTL plus this margin. By then, a crashed
/// process has already left the set.
constexpr std::uint64_t unreachable_report_margin_ms = 5'000;

std::size_t bytes_of(const call_to_shard& x) {
  return x.key.size() + x.input.size() + x.metadata.size();
}

error outcome_unknown_error(const std::string& reason) {
  return make_error(errc::outcome_unknown, reason + " It may have been handled.");
}

} // namespace

// -- user requests --------------------------------------------------------------------------------

result<wire::call_id> outbound_calls::start(call_to_shard content, std::uint64_t now_ms) {
  if (refusal_.code != errc::none)
    return refusal_;
  const auto ticket = budget_.acquire(content.key, bytes_of(content));
  if (!ticket)
    return make_error(errc::overloaded,
                      "This process has reached its limit of calls in flight to the shards of '"
                        + options_.shard_set_name + "'.");
  const wire::call_id id{next_id_++};
  const auto number = content.shard_number;
  if (content.origin_shard)
    if (const auto found = drain_deadlines_.find(*content.origin_shard);
        found != drain_deadlines_.end())
      content.deadline_ms = std::min(content.deadline_ms, found->second);
  deadlines_.emplace(content.deadline_ms, id);
  calls_.emplace_hint(calls_.end(), id, pending_call{std::move(content), 0, {}, {}, *ticket});
  auto& queue = queues_[number];
  queue.unsent_calls.insert(queue.unsent_calls.end(), id);
  send_queued_calls(number, queue, now_ms);
  return id;
}

void outbound_calls::shorten_deadlines_for_drain(const calling_shard& from, std::uint64_t now_ms) {
  const auto until_ms = now_ms + draining_call_timeout_ms;
  drain_deadlines_.emplace(from, until_ms);
  for (auto next = calls_.begin(); next != calls_.end(); ++next)
    if (const auto& queue = next->second.content.origin_shard;
        queue && !(*queue < from) && !(from < *queue))
      shorten_deadline(next, until_ms);
}

void outbound_calls::shorten_deadline(pending_call_map::iterator entry, std::uint64_t until_ms) {
  auto& present = entry->second.content.deadline_ms;
  if (present <= until_ms)
    return;
  deadlines_.erase({present, entry->first});
  present = until_ms;
  deadlines_.emplace(present, entry->first);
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
    queues_[number].unsent_calls.insert(id);
    ++next;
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
  if (owner && (!queue.owner || queue.owner->token != owner->token)) {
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
      requeue(current);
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

void outbound_calls::on_refused(wire::call_id id, error reason, std::uint64_t now_ms) {
  const auto found = calls_.find(id);
  if (found == calls_.end() || found->second.sent_to_address.empty())
    return;
  auto& call = found->second;
  const auto number = call.content.shard_number;
  auto& queue = queues_[number];
  requeue(found);
  call.last_refusal = std::move(reason);
  if (call.retry_round == queue.retry_round) {
    ++queue.retry_round;
    queue.first_refused_call = id;
    if (queue.owner && queue.owner->token == queue.owner_token_at_send) {
      queue.backoff_ms = refusal_backoff.next_delay_ms(queue.backoff_ms);
      back_off_until(number, queue, now_ms + queue.backoff_ms);
    }
  }
  send_queued_calls(number, queue, now_ms);
}

void outbound_calls::requeue(pending_call_map::iterator entry) {
  auto& queue = queues_[entry->second.content.shard_number];
  queue.calls_in_flight.erase(entry->first);
  queue.unsent_calls.insert(entry->first);
  entry->second.sent_to_address.clear();
}

// -- one shard ------------------------------------------------------------------------------------

/// Sends the shard's queued calls, unless that could reorder them with calls in flight.
void outbound_calls::send_queued_calls(std::uint32_t number, shard_queue& queue,
                                       std::uint64_t now_ms) {
  if (queue.unsent_calls.empty() || !queue.owner || now_ms < queue.not_before_ms)
    return;
  if (queue.owner->address.empty()) {
    const auto reason = make_error(
      errc::unreachable, queue.owner->process + " owns shard " + std::to_string(number) + " of '"
                           + options_.shard_set_name + "', but has no call handler.");
    while (!queue.unsent_calls.empty())
      complete_call(calls_.find(*queue.unsent_calls.begin()), reason);
    return;
  }
  if ((!queue.calls_in_flight.empty() && queue.owner_token_at_send != queue.owner->token)
      || !ensure_connected(number, queue, now_ms))
    return;
  if (queue.first_refused_call
      && queue.calls_in_flight.upper_bound(*queue.first_refused_call)
           != queue.calls_in_flight.end())
    return;
  queue.first_refused_call.reset();
  while (!queue.unsent_calls.empty()
         && (queue.calls_in_flight.empty()
             || *queue.calls_in_flight.rbegin() < *queue.unsent_calls.begin())) {
    const auto next = calls_.find(*queue.unsent_calls.begin());
    if (next->second.content.deadline_ms <= now_ms) // Expired before `tick` noticed.
      fail_without_reply(next, errc::deadline_exceeded, timeout_reason(next->second));
    else
      send_next_call(number, queue, now_ms);
  }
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

void outbound_calls::send_next_call(std::uint32_t number, shard_queue& queue,
                                    std::uint64_t now_ms) {
  const auto id = *queue.unsent_calls.begin();
  auto& call = calls_.at(id);
  queue.unsent_calls.erase(queue.unsent_calls.begin());
  queue.calls_in_flight.insert(queue.calls_in_flight.end(), id);
  queue.owner_token_at_send = queue.owner->token;
  call.sent_to_address = queue.owner->address;
  call.retry_round = queue.retry_round;
  request out;
  out.shard_set_name = options_.shard_set_name;
  out.shard_number = number;
  out.shard_count = options_.shard_count;
  out.fencing_token = queue.owner->token;
  out.retry_round = queue.retry_round;
  out.timeout_ms = call.content.deadline_ms - std::min(call.content.deadline_ms, now_ms);
  out.key = call.content.key;
  out.input = call.content.input;
  out.metadata = call.content.metadata;
  effects_.calls_to_send.push_back({call.sent_to_address, {id, std::move(out)}});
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
  if (!call.sent_to_address.empty())
    return "No reply arrived in time.";
  if (!owner)
    return shard + " currently has no owner.";
  const auto to = connections_.find(owner->address);
  if (to != connections_.end() && !to->second.is_open && to->second.failure.code != errc::none)
    return owner->process + ", which owns it, is unreachable: " + to->second.failure.message;
  return call.last_refusal.code != errc::none ? call.last_refusal.message : shard + " was moving.";
}

void outbound_calls::tick(std::uint64_t now_ms) {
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
                   backoff_timers_.empty() ? never : backoff_timers_.begin()->first,
                   reconnect_timers_.empty() ? never : reconnect_timers_.begin()->first});
}

} // namespace quorate::calls
