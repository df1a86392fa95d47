// Messages between a node and its observers: membership subscriptions and leader tasks.
//
// Thread safety: plain values; a handle may be copied on any thread.
#pragma once

#include "quorate/events.hpp"
#include "quorate/node_diagnostics.hpp"
#include "actors/framework/signals.hpp"
#include "runtime/membership/answers/refusal_rate_limiter.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

namespace quorate::actors {

/// Membership transitions that a node has applied, in order.
struct transitions_applied {
  std::vector<transition> transitions;
  /// The node's config version afterwards. A snapshot raises it without any transition.
  config_version version{};
};

struct subscribe_transitions {
  std::function<void(const transition&)> on_transition;
};

/// Subscribes the sender to `membership_events` until it terminates or sends `unsubscribe_events`.
struct subscribe_events {
  subscription_options options;
};

struct unsubscribe_events {};

/// An ordered batch of events. The next batch is sent after `acknowledge_events`.
struct membership_events {
  std::vector<std::shared_ptr<const membership_event>> events;
};

struct acknowledge_events {
  std::size_t count = 0;
};

/// Requests the membership table as this node has applied it. The reply is `nodes_table_reply`.
struct nodes_table_request {};

struct nodes_table_reply {
  nodes_view table;
};

/// Requests the node's diagnostics. The reply is `node_diagnostics`.
struct diagnostics_request {};

// -- between a node and its leader tasks ----------------------------------------------------------

/// Subscribes the sender to `leadership_changed` until it terminates.
struct attach_leader_task {};

struct leadership_changed {
  /// The term in which the node is the leader, or zero if it isn't the leader.
  quorate::term leader_term{};
};

/// A leader task's actor sends this message to itself when a user callback has returned, so that
/// the next callback can start.
struct callback_returned {};

/// Membership changes that the node's controller has refused and selected for reporting.
struct refusals_reported {
  std::vector<membership::reported_refusal> refusals;
};

struct subscribe_refusals {
  /// Returns false to unsubscribe.
  std::function<bool(const refusal_record&, std::uint64_t)> on_refusal;
};

} // namespace quorate::actors

QUORATE_MESSAGES_AFTER(signals, subscription_signals)
QUORATE_MESSAGE(subscription_signals, quorate::actors::transitions_applied)
QUORATE_MESSAGE(subscription_signals, quorate::actors::subscribe_transitions)
QUORATE_MESSAGE(subscription_signals, quorate::actors::subscribe_events)
QUORATE_MESSAGE(subscription_signals, quorate::actors::unsubscribe_events)
QUORATE_MESSAGE(subscription_signals, quorate::actors::membership_events)
QUORATE_MESSAGE(subscription_signals, quorate::actors::acknowledge_events)
QUORATE_MESSAGE(subscription_signals, quorate::actors::nodes_table_request)
QUORATE_MESSAGE(subscription_signals, quorate::actors::nodes_table_reply)
QUORATE_MESSAGE(subscription_signals, quorate::actors::diagnostics_request)
QUORATE_MESSAGE(subscription_signals, quorate::actors::attach_leader_task)
QUORATE_MESSAGE(subscription_signals, quorate::actors::leadership_changed)
QUORATE_MESSAGE(subscription_signals, quorate::actors::callback_returned)
QUORATE_MESSAGE(subscription_signals, quorate::actors::refusals_reported)
QUORATE_MESSAGE(subscription_signals, quorate::actors::subscribe_refusals)
QUORATE_MESSAGE(subscription_signals, quorate::node_diagnostics)
QUORATE_MESSAGES_END(subscription_signals)
