// Request forwarding in outbound connections: enforces connect deadlines, so that callers can fall
// back to forwarding through another node, and fails forwarded requests when the connection closes.
#include "actors/network/outbound_connection_actor.hpp"
#include "runtime/wire/forwarded_watches.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::network {

/// Tracks the earliest time at which a queued request must be refused if there is still no
/// connection, so that its caller can ask another node to forward it.
void outbound_connection_actor::track_connect_deadline(std::uint64_t until_ms) {
  if (until_ms == 0 || until_ms >= earliest_queued_deadline_ms_)
    return;
  earliest_queued_deadline_ms_ = until_ms;
  set_dial_alarm();
}

void outbound_connection_actor::track_connect_deadline(const actors::client_requests& requests) {
  for (const auto& x : requests.all)
    track_connect_deadline(x.connect_until_ms);
}

void outbound_connection_actor::set_dial_alarm() {
  wake_at(
    std::min(earliest_queued_deadline_ms_, link() == nullptr ? dial_deadline_ms_ : actors::never));
}

/// Refuses queued requests whose connect deadline has passed. The connection attempt continues for
/// the remaining requests.
void outbound_connection_actor::refuse_overdue_requests() {
  const auto now = now_ms();
  const auto reason = make_error(errc::unreachable, address_ + ": not connected yet.");
  const auto is_late = [now](std::uint64_t until_ms) { return until_ms != 0 && until_ms <= now; };
  earliest_queued_deadline_ms_ = actors::never;
  for (auto& waiter : std::exchange(connect_queue_, {})) {
    if (auto* requests = std::get_if<queued_client_requests>(&waiter)) {
      auto& queued = requests->batch.all;
      const auto late = std::stable_partition(queued.begin(), queued.end(), [&](const auto& one) {
        return !is_late(one.connect_until_ms);
      });
      for (auto one = late; one != queued.end(); ++one)
        refuse(requests->reply_to, *one, reason);
      queued.erase(late, queued.end());
      track_connect_deadline(requests->batch);
    } else if (auto* call = std::get_if<queued_node_call>(&waiter)) {
      if (is_late(call->connect_deadline_ms)) {
        call->promise.deliver(actors::node_call_reply{reason});
        continue;
      }
      track_connect_deadline(call->connect_deadline_ms);
    } else if (auto* watches = std::get_if<queued_watch_requests>(&waiter)) {
      if (is_late(dial_silent_at_ms_)) {
        refuse(watches->reply_to, watches->calls, reason);
        continue;
      }
      track_connect_deadline(dial_silent_at_ms_);
    }
    connect_queue_.push_back(std::move(waiter));
  }
  set_dial_alarm();
  replies_.send_batches(*this);
}

/// Fails the forwarded requests after the connection has closed. Sent requests may have been
/// proposed, so their outcome is unknown.
void outbound_connection_actor::fail_forwarded_requests() {
  const auto unknown = make_error(
    errc::outcome_unknown, address_ + ": the connection closed before the response arrived.");
  for (const auto& [id, call] : pending_requests_)
    if (call.is_forwarded)
      replies_.add(call.reply_to, {call.client, call.attempt, unknown});
  for (const auto& unsent : unsent_requests_)
    if (std::holds_alternative<wire::forwarded_request>(unsent.request.content))
      refuse(unsent.reply_to, unsent.request, make_error(errc::unreachable));
  replies_.send_batches(*this);
}

} // namespace quorate::network
