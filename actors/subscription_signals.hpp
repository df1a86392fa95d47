// Messages between a node and those who follow it: subscriptions to its cluster's changes, and
// tasks that run while it leads.
//
// Thread safety: plain values; a handle may be copied on any thread.
#pragma once

#include "quorate/events.hpp"
#include "quorate/node_troubles.hpp"
#include "actors/signals.hpp"
#include "runtime/membership/answers/refusal_gate.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

namespace quorate::actors {

/// Transitions that a node has applied, in order.
struct transitions_applied {
  std::vector<transition> applied;
};

struct subscribe {
  std::function<void(const transition&)> on_transition;
};

/// The sender gets `membership_events` until it ends or sends `unsubscribe_events`.
struct subscribe_events {
  subscription_options options;
};

struct unsubscribe_events {};

/// Events in order. The next come after `acknowledge_events`.
struct membership_events {
  std::vector<std::shared_ptr<const membership_event>> events;
};

struct acknowledge_events {
  std::size_t count = 0;
};

/// Answered by `table_reply` with the nodes table as that node has applied it.
struct table_request {};

struct table_reply {
  nodes_view table;
};

/// Answered by `node_troubles`.
struct diagnostics_request {};

// -- a node and the tasks of its leader -----------------------------------------------------------

/// The sender gets `leadership_changed` until it ends.
struct attach_task {};

struct leadership_changed {
  quorate::term leader_term{}; ///< Zero: the node doesn't lead.
};

/// From a task's actor to itself: the user's callback has returned, and the next may be called.
struct callback_returned {};

/// Refusals of a node's controller, as many as are reported.
struct refusals_reported {
  std::vector<membership::reported_refusal> refusals;
};

struct subscribe_refusals {
  /// Returns whether it is to be called again.
  std::function<bool(const refusal_record&, std::uint64_t)> on_refusal;
};

} // namespace quorate::actors

QUORATE_MESSAGES_AFTER(signals, subscription_signals)
QUORATE_MESSAGE(subscription_signals, quorate::actors::transitions_applied)
QUORATE_MESSAGE(subscription_signals, quorate::actors::subscribe)
QUORATE_MESSAGE(subscription_signals, quorate::actors::subscribe_events)
QUORATE_MESSAGE(subscription_signals, quorate::actors::unsubscribe_events)
QUORATE_MESSAGE(subscription_signals, quorate::actors::membership_events)
QUORATE_MESSAGE(subscription_signals, quorate::actors::acknowledge_events)
QUORATE_MESSAGE(subscription_signals, quorate::actors::table_request)
QUORATE_MESSAGE(subscription_signals, quorate::actors::table_reply)
QUORATE_MESSAGE(subscription_signals, quorate::actors::diagnostics_request)
QUORATE_MESSAGE(subscription_signals, quorate::actors::attach_task)
QUORATE_MESSAGE(subscription_signals, quorate::actors::leadership_changed)
QUORATE_MESSAGE(subscription_signals, quorate::actors::callback_returned)
QUORATE_MESSAGE(subscription_signals, quorate::actors::refusals_reported)
QUORATE_MESSAGE(subscription_signals, quorate::actors::subscribe_refusals)
QUORATE_MESSAGE(subscription_signals, quorate::node_troubles)
QUORATE_MESSAGES_END(subscription_signals)
