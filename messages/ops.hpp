// What operators and services ask a node about itself and its cluster.
#pragma once

#include "quorate/status.hpp"
#include "messages/inspect.hpp"
#include "messages/membership.hpp"
#include "messages/questions.hpp"

// -- fields of the public types -----------------------------------------------------------------------

namespace quorate {

template <class Inspector>
inspected<Inspector, counter> inspect(Inspector& f, counter& x) {
  return f.object(x).fields(f.field("name", x.name), f.field("label", x.label),
                            f.field("value", x.value));
}

template <class Inspector>
inspected<Inspector, served_protocol> inspect(Inspector& f, served_protocol& x) {
  return f.object(x).fields(f.field("protocol", x.protocol), f.field("at", x.at));
}

template <class Inspector>
inspected<Inspector, node_status> inspect(Inspector& f, node_status& x) {
  return f.object(x).fields(
    f.field("id", x.id), f.field("name", x.name), f.field("address", x.address),
    f.field("cluster_name", x.cluster_name), f.field("cluster", x.cluster),
    f.field("position", x.position), f.field("has_log", x.has_log), f.field("leads", x.leads),
    f.field("leader", x.leader), f.field("current_term", x.current_term),
    f.field("commit", x.commit), f.field("applied", x.applied), f.field("first", x.first),
    f.field("snapshot", x.snapshot), f.field("snapshot_under_way", x.snapshot_under_way),
    f.field("room", x.room), f.field("version", x.version), f.field("store", x.store),
    f.field("keys", x.keys), f.field("state_hash", x.state_hash), f.field("halted", x.halted),
    f.field("counters", x.counters));
}

/// See runtime/wire/late_fields.hpp.
template <class Visitor>
void late_fields(Visitor& f, node_status& x) {
  f(1, x.waits_for);
  f(2, x.serves);
}

template <class Inspector>
inspected<Inspector, node_row> inspect(Inspector& f, node_row& x) {
  return f.object(x).fields(f.field("record", x.record), f.field("role", x.role));
}

template <class Inspector>
inspected<Inspector, nodes_view> inspect(Inspector& f, nodes_view& x) {
  return f.object(x).fields(f.field("version", x.version), f.field("leader", x.leader),
                            f.field("cluster_name", x.cluster_name), f.field("cluster", x.cluster),
                            f.field("policy", x.policy), f.field("pause", x.pause),
                            f.field("log_time_ms", x.log_time_ms), f.field("joint", x.joint),
                            f.field("rows", x.rows), f.field("history", x.history));
}

} // namespace quorate

namespace quorate::ops {

using quorate::counter;
using quorate::node_status;

struct status_request {};

/// Answered as soon as the node has joined, or has halted.
struct joined_request {};

struct joined_reply {
  error refusal; ///< Why it never will: the node has halted.
  node_id id{};
  config_version version{}; ///< Of the nodes config that it knows.
};

struct nodes_request {};

/// The nodes table of the node that leads; any other refuses with a hint.
struct nodes_reply {
  error refusal;
  nodes_view nodes;
};

// -- leadership -----------------------------------------------------------------------------------

/// Somebody else is to lead: `to`, or whoever has most of the leader's log. Idempotent: it is so
/// already if `to` leads, or, without `to`, if `from` doesn't lead any more.
struct transfer_request {
  node_id from{}; ///< Who led when the operator looked.
  node_id to{};
  bool dry_run = false; ///< Only says who would be asked.
};

struct transfer_reply {
  error refusal;    ///< `unknown_node`, `no_successor`, or `not_leader` with a hint.
  node_id leader{}; ///< Of a dry run: who would be asked to lead.
};

// -- founding -------------------------------------------------------------------------------------

struct provision_reply {
  error refusal;
  bool changed = false; ///< False: it was provisioned already.
  fingerprint cluster;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, status_request> inspect(Inspector& f, status_request& x) {
  return f.object(x).fields();
}

template <class Inspector>
inspected<Inspector, joined_request> inspect(Inspector& f, joined_request& x) {
  return f.object(x).fields();
}

template <class Inspector>
inspected<Inspector, joined_reply> inspect(Inspector& f, joined_reply& x) {
  return f.object(x).fields(f.field("refusal", x.refusal), f.field("id", x.id),
                            f.field("version", x.version));
}

template <class Inspector>
inspected<Inspector, nodes_request> inspect(Inspector& f, nodes_request& x) {
  return f.object(x).fields();
}

template <class Inspector>
inspected<Inspector, nodes_reply> inspect(Inspector& f, nodes_reply& x) {
  return f.object(x).fields(f.field("refusal", x.refusal), f.field("nodes", x.nodes));
}

/// See runtime/wire/late_fields.hpp.
template <class Visitor>
void late_fields(Visitor& f, nodes_reply& x) {
  f(1, x.nodes.labels);
}

template <class Inspector>
inspected<Inspector, transfer_request> inspect(Inspector& f, transfer_request& x) {
  return f.object(x).fields(f.field("from", x.from), f.field("to", x.to),
                            f.field("dry_run", x.dry_run));
}

template <class Inspector>
inspected<Inspector, transfer_reply> inspect(Inspector& f, transfer_reply& x) {
  return f.object(x).fields(f.field("refusal", x.refusal), f.field("leader", x.leader));
}

template <class Inspector>
inspected<Inspector, provision_reply> inspect(Inspector& f, provision_reply& x) {
  return f.object(x).fields(f.field("refusal", x.refusal), f.field("changed", x.changed),
                            f.field("cluster", x.cluster));
}

} // namespace quorate::ops
