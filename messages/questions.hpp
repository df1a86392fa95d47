// Operators' membership queries, which the leader's controller serves.
#pragma once

#include "quorate/explain.hpp"
#include "quorate/history.hpp"
#include "quorate/status.hpp"
#include "messages/inspect.hpp"
#include "messages/membership.hpp"

#include <cstddef>
#include <cstdint>
#include <variant>
#include <vector>

// -- fields of the public types -----------------------------------------------------------------------

namespace quorate {

template <class Inspector>
inspected<Inspector, nodes_filter> inspect(Inspector& f, nodes_filter& x) {
  return f.object(x).fields(f.field("parked", x.parked), f.field("waiting", x.waiting),
                            f.field("names", x.names), f.field("ids", x.ids),
                            f.field("after", x.after));
}

template <class Inspector>
inspected<Inspector, nodes_page> inspect(Inspector& f, nodes_page& x) {
  return f.object(x).fields(f.field("nodes", x.nodes), f.field("parked", x.parked),
                            f.field("waiting", x.waiting), f.field("next", x.next));
}

template <class Inspector>
inspected<Inspector, spare_counts> inspect(Inspector& f, spare_counts& x) {
  return f.object(x).fields(f.field("warm", x.warm), f.field("waiting", x.waiting),
                            f.field("parked", x.parked), f.field("workers", x.workers));
}

template <class Inspector>
inspected<Inspector, member_health> inspect(Inspector& f, member_health& x) {
  return f.object(x).fields(f.field("node", x.node), f.field("voter", x.voter),
                            f.field("written", x.written), f.field("lacks", x.lacks),
                            f.field("silent_ms", x.silent_ms));
}

template <class Inspector>
inspected<Inspector, health_report> inspect(Inspector& f, health_report& x) {
  return f.object(x).fields(f.field("leader", x.leader), f.field("leader_term", x.leader_term),
                            f.field("entry", x.entry), f.field("version", x.version),
                            f.field("nodes", x.nodes));
}

template <class Inspector>
inspected<Inspector, guard_report> inspect(Inspector& f, guard_report& x) {
  return f.object(x).fields(f.field("guard", x.guard), f.field("holds", x.holds),
                            f.field("refusal", x.refusal), f.field("node", x.node),
                            f.field("value", x.value));
}

template <class Inspector>
inspected<Inspector, transition_report> inspect(Inspector& f, transition_report& x) {
  return f.object(x).fields(f.field("event", x.event), f.field("by", x.by),
                            f.field("nodes", x.nodes), f.field("from", x.from), f.field("to", x.to),
                            f.field("possible", x.possible), f.field("refusal", x.refusal),
                            f.field("guards", x.guards));
}

template <class Inspector>
inspected<Inspector, explanation> inspect(Inspector& f, explanation& x) {
  return f.object(x).fields(f.field("node", x.node), f.field("name", x.name),
                            f.field("position", x.position), f.field("version", x.version),
                            f.field("settled", x.settled), f.field("summary", x.summary),
                            f.field("next", x.next));
}

template <class Inspector>
inspected<Inspector, node_move> inspect(Inspector& f, node_move& x) {
  return f.object(x).fields(f.field("node", x.node), f.field("name", x.name),
                            f.field("from", x.from), f.field("to", x.to));
}

template <class Inspector>
inspected<Inspector, change_preview> inspect(Inspector& f, change_preview& x) {
  return f.object(x).fields(f.field("event", x.event), f.field("by", x.by), f.field("why", x.why),
                            f.field("version", x.version), f.field("joint", x.joint),
                            f.field("moves", x.moves), f.field("voters", x.voters),
                            f.field("learners", x.learners),
                            f.field("hands_over_to", x.hands_over_to));
}

template <class Inspector>
inspected<Inspector, waiting_intent> inspect(Inspector& f, waiting_intent& x) {
  return f.object(x).fields(f.field("event", x.event), f.field("op", x.op),
                            f.field("waits_for", x.waits_for));
}

template <class Inspector>
inspected<Inspector, membership_plan> inspect(Inspector& f, membership_plan& x) {
  return f.object(x).fields(
    f.field("version", x.version), f.field("leader", x.leader), f.field("members", x.members),
    f.field("target_members", x.target_members), f.field("learners", x.learners),
    f.field("warm_spares", x.warm_spares), f.field("paused_ms", x.paused_ms),
    f.field("paused_by", x.paused_by), f.field("summary", x.summary), f.field("next", x.next),
    f.field("nearest", x.nearest), f.field("in_flight", x.in_flight), f.field("intents", x.intents),
    f.field("registrations_waiting", x.registrations_waiting));
}

template <class Inspector>
inspected<Inspector, intent_preview> inspect(Inspector& f, intent_preview& x) {
  return f.object(x).fields(f.field("changes", x.changes), f.field("version", x.version),
                            f.field("change", x.change), f.field("waits_for", x.waits_for));
}

template <class Inspector>
inspected<Inspector, history_filter> inspect(Inspector& f, history_filter& x) {
  return f.object(x).fields(f.field("node", x.node), f.field("event", x.event), f.field("by", x.by),
                            f.field("op", x.op), f.field("after", x.after),
                            f.field("registrations", x.registrations),
                            f.field("count_max", x.count_max));
}

template <class Inspector>
inspected<Inspector, refusal_record> inspect(Inspector& f, refusal_record& x) {
  return f.object(x).fields(f.field("log_time_ms", x.log_time_ms), f.field("event", x.event),
                            f.field("by", x.by), f.field("op", x.op), f.field("node", x.node),
                            f.field("who", x.who), f.field("code", x.code),
                            f.field("sentence", x.sentence), f.field("times", x.times));
}

template <class Inspector>
inspected<Inspector, refusal_log> inspect(Inspector& f, refusal_log& x) {
  return f.object(x).fields(f.field("total", x.total), f.field("records", x.records));
}

template <class Inspector>
inspected<Inspector, op_report> inspect(Inspector& f, op_report& x) {
  return f.object(x).fields(f.field("op", x.op), f.field("state", x.state),
                            f.field("event", x.event), f.field("version", x.version),
                            f.field("log_time_ms", x.log_time_ms), f.field("code", x.code),
                            f.field("sentence", x.sentence));
}

} // namespace quorate

namespace quorate::ops {

/// Requests an explanation of a node's current membership state.
struct explain_request {
  node_id node{};
};

struct explain_reply {
  error refusal; ///< `unknown_node`, or `not_leader` with a hint.
  explanation details;
};

/// Requests the controller's next planned change.
struct plan_request {};

struct plan_reply {
  error refusal;
  membership_plan plan;
};

/// Previews the effect of a requested membership change without proposing it.
struct dry_run_request {
  membership::reconfigure_request request;
};

struct dry_run_reply {
  error refusal; ///< The error with which the change would be refused, if any.
  intent_preview preview;
};

/// Requests the status of a membership change that was requested earlier.
struct op_request {
  op_id op;
};

struct op_reply {
  error refusal;
  op_report report;
};

/// Requests past membership transitions.
struct history_request {
  history_filter filter;
};

struct history_reply {
  error refusal;
  std::vector<transition> transitions; ///< Oldest first.
};

/// Requests the membership changes that this leader has refused.
struct refusals_request {};

struct refusals_reply {
  error refusal;
  refusal_log refusals;
};

/// Checks the members' health: the leader writes a probe entry and reports which members have
/// stored it. To poll without writing another entry, repeat the request with the probe's term and
/// index.
struct health_request {
  quorate::term leader_term{}; ///< The term of the probe entry. Zero: write a new entry.
  log_index probe_index{};
};

struct health_reply {
  error refusal;
  health_report health;
};

/// Requests one page of the node list, which may be very long.
struct page_request {
  nodes_filter filter;
};

struct page_reply {
  error refusal;
  nodes_page page;
};

using question = std::variant<explain_request, plan_request, dry_run_request, op_request,
                              history_request, refusals_request, health_request, page_request>;
/// The reply to a membership query; holds the reply type that matches the request type.
using question_reply = std::variant<explain_reply, plan_reply, dry_run_reply, op_reply,
                                    history_reply, refusals_reply, health_reply, page_reply>;

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, explain_request> inspect(Inspector& f, explain_request& x) {
  return f.object(x).fields(f.field("node", x.node));
}

template <class Inspector>
inspected<Inspector, explain_reply> inspect(Inspector& f, explain_reply& x) {
  return f.object(x).fields(f.field("refusal", x.refusal), f.field("about", x.details));
}

template <class Inspector>
inspected<Inspector, plan_request> inspect(Inspector& f, plan_request& x) {
  return f.object(x).fields();
}

template <class Inspector>
inspected<Inspector, plan_reply> inspect(Inspector& f, plan_reply& x) {
  return f.object(x).fields(f.field("refusal", x.refusal), f.field("plan", x.plan));
}

template <class Inspector>
inspected<Inspector, dry_run_request> inspect(Inspector& f, dry_run_request& x) {
  return f.object(x).fields(f.field("what", x.request));
}

template <class Inspector>
inspected<Inspector, dry_run_reply> inspect(Inspector& f, dry_run_reply& x) {
  return f.object(x).fields(f.field("refusal", x.refusal), f.field("preview", x.preview));
}

template <class Inspector>
inspected<Inspector, op_request> inspect(Inspector& f, op_request& x) {
  return f.object(x).fields(f.field("op", x.op));
}

template <class Inspector>
inspected<Inspector, op_reply> inspect(Inspector& f, op_reply& x) {
  return f.object(x).fields(f.field("refusal", x.refusal), f.field("report", x.report));
}

template <class Inspector>
inspected<Inspector, history_request> inspect(Inspector& f, history_request& x) {
  return f.object(x).fields(f.field("wanted", x.filter));
}

template <class Inspector>
inspected<Inspector, history_reply> inspect(Inspector& f, history_reply& x) {
  return f.object(x).fields(f.field("refusal", x.refusal), f.field("transitions", x.transitions));
}

template <class Inspector>
inspected<Inspector, refusals_request> inspect(Inspector& f, refusals_request& x) {
  return f.object(x).fields();
}

template <class Inspector>
inspected<Inspector, refusals_reply> inspect(Inspector& f, refusals_reply& x) {
  return f.object(x).fields(f.field("refusal", x.refusal), f.field("refusals", x.refusals));
}

template <class Inspector>
inspected<Inspector, health_request> inspect(Inspector& f, health_request& x) {
  return f.object(x).fields(f.field("leader_term", x.leader_term), f.field("entry", x.probe_index));
}

template <class Inspector>
inspected<Inspector, health_reply> inspect(Inspector& f, health_reply& x) {
  return f.object(x).fields(f.field("refusal", x.refusal), f.field("health", x.health));
}

template <class Inspector>
inspected<Inspector, page_request> inspect(Inspector& f, page_request& x) {
  return f.object(x).fields(f.field("wanted", x.filter));
}

template <class Inspector>
inspected<Inspector, page_reply> inspect(Inspector& f, page_reply& x) {
  return f.object(x).fields(f.field("refusal", x.refusal), f.field("page", x.page));
}

/// See runtime/wire/late_fields.hpp.
template <class Visitor>
void late_fields(Visitor& f, page_reply& x) {
  f(1, x.page.nodes.labels);
  f(2, x.page.waiting_servers);
  f(3, x.page.spares);
}

} // namespace quorate::ops
