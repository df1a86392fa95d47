// The part of `inbound_calls` that sheds the calls whose callers would get no reply in time.
#include "runtime/base/mutants.hpp"
#include "runtime/sharding/calls/inbound_calls.hpp"

#include <algorithm>

namespace quorate::calls {

// -- deadlines ------------------------------------------------------------------------------------

call_allowance inbound_calls::allowance_of(const started_call& call) const noexcept {
  return {call.deadline_ms - call.arrived_ms, options_.queue_delay_ms_max};
}

bool inbound_calls::may_lack_threads() const noexcept {
  return !options_.has_entities && queues_.size() > options_.handler_threads_max;
}

/// Keys take turns, so a call waits for a thread behind one call of each other busy key.
error inbound_calls::check_deadline(const key_queue& queue, const started_call& call,
                                    std::uint64_t now_ms) const {
  const auto allowed = allowance_of(call);
  if (!queue.forecast.admits(queue.unanswered_count(), allowed, now_ms))
    return make_error(
      errc::overloaded,
      "The key has more calls than its handler can finish in time. Retry after a backoff.");
  if (may_lack_threads() && !thread_forecast_.admits(queues_.size() - 1, allowed, now_ms))
    return make_error(
      errc::overloaded,
      "The key's owner has more calls than its handler threads can finish in time. Retry after a backoff.");
  return {};
}

std::uint64_t inbound_calls::start_by_ms(const key_queue& queue, const started_call& call,
                                         std::uint64_t now_ms) const {
  if (mutated(mutant::expired_call_handled))
    return never;
  auto limit_ms = queue.forecast.wait_limit_ms(allowance_of(call), now_ms);
  if (may_lack_threads())
    limit_ms = std::min(limit_ms, thread_forecast_.wait_limit_ms(allowance_of(call), now_ms));
  return call.arrived_ms + limit_ms;
}

void inbound_calls::expire_queued_call(key_queue& queue, const queued_call& queued,
                                       std::uint64_t now_ms) {
  ++expired_total_;
  record_drop(queue, queued.call.has_found_key_idle, now_ms - queued.call.arrived_ms, now_ms);
  fail_queued_call(queued, now_ms >= queued.call.deadline_ms ? make_error(
                             errc::deadline_exceeded, "The call expired in its key's queue.")
                                                             : waited_too_long_error());
}

// -- observations ---------------------------------------------------------------------------------

void inbound_calls::record_drop(key_queue& queue, bool has_found_key_idle, std::uint64_t wait_ms,
                                std::uint64_t now_ms) {
  queue.forecast.on_waited(wait_ms, now_ms);
  if (has_found_key_idle)
    thread_forecast_.on_waited(wait_ms, now_ms);
}

void inbound_calls::record_reply(const running_call& running, const reply& content,
                                 std::uint64_t handler_started_ms, std::uint64_t now_ms) {
  if (!running.unanswered_position)
    return;
  auto& forecast = running.queue->second.forecast;
  if (const auto* failure = std::get_if<error>(&content.content);
      failure != nullptr && failure->code == errc::overloaded)
    return record_drop(running.queue->second, running.has_found_key_idle,
                       now_ms - running.arrived_ms, now_ms);
  const auto started_ms = std::min(std::max(running.started_ms, handler_started_ms), now_ms);
  const auto wait_ms = started_ms - std::min(started_ms, running.arrived_ms);
  forecast.on_reply(now_ms - started_ms, now_ms);
  forecast.on_handled(wait_ms, running.left_after_ms, now_ms);
  thread_forecast_.on_reply(now_ms - started_ms, now_ms);
  if (running.has_found_key_idle)
    thread_forecast_.on_handled(wait_ms, running.left_after_ms, now_ms);
}

/// Stops counting the call as load of its key. May erase the key's queue.
void inbound_calls::remove_from_unanswered(running_call& running) {
  if (const auto position = std::exchange(running.unanswered_position, std::nullopt)) {
    running.queue->second.started_calls.erase(*position);
    mark_queue_ready_or_erase(running.queue);
  }
}

// -- callers that have left -----------------------------------------------------------------------

void inbound_calls::on_cancellation(caller_id caller, const request& notice, std::uint64_t now_ms) {
  const auto found = queues_.find({notice.shard_number, notice.key});
  if (found == queues_.end())
    return;
  auto& queue = found->second;
  const wire::call_id id{notice.cancelled_call_id};
  for (const auto started : queue.started_calls)
    if (auto& running = running_calls_.at(started); running.caller == caller && running.id == id) {
      running.left_after_ms = now_ms - running.arrived_ms;
      return effects_.cancelled_calls.push_back({started, running.key});
    }
  const auto queued = std::find_if(queue.calls.begin(), queue.calls.end(), [&](const auto& x) {
    return x.call.caller == caller && x.id == id;
  });
  if (queued == queue.calls.end())
    return;
  ++expired_total_;
  fail_queued_call(*queued, cancelled_call_error());
  on_call_dequeued(queue, *queued);
  queue.calls.erase(queued);
  mark_queue_ready_or_erase(found);
}

} // namespace quorate::calls
