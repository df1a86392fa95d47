// The store's log commands, and client requests beyond single-key operations.
#pragma once

#include "messages/auth.hpp"
#include "messages/image.hpp"
#include "messages/inspect.hpp"
#include "messages/kv.hpp"
#include "messages/procedure.hpp"
#include "messages/queue.hpp"
#include "messages/txn.hpp"

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

namespace quorate::kv {

// -- changes; each is one log entry ---------------------------------------------------------------

/// Discards the history before the given revision.
struct compaction {
  revision up_to_revision{};
};

/// Sets how much history automatic compaction retains.
struct history_limit {
  std::uint64_t bytes = 0;
};

struct lease_grant {
  lease_id lease{}; ///< Chosen by the requester.
  std::uint64_t ttl_ms = 0;
};

struct lease_revocation {
  lease_id lease{};
};

using change = std::variant<txn, compaction, history_limit, lease_grant, lease_revocation>;

/// The result of a change. Stored with the session, so that a retry gets the same reply.
struct change_result {
  /// `none`, or the reason why the change had no effect; a change is never applied partially. The
  /// exception is `response_lost`: a retried change was applied earlier, but its reply was too
  /// large to store, so only the branches taken, the counts and the revision are reported.
  errc outcome = errc::none;
  /// The store's revision after the change or, if `outcome` is `compacted`, the oldest readable
  /// revision.
  revision at_revision{};
  lease_id lease{};         ///< The granted lease.
  std::uint64_t ttl_ms = 0; ///< The granted TTL.
  txn_result results;
};

/// Executes `content` unless the session has executed `sequence` before.
struct session_change {
  session_id session{};
  std::uint64_t sequence = 0;
  std::uint64_t ack_below = 0;
  change content;
};

/// Compaction and lease expiry, proposed by the leader itself. No client waits for a reply.
struct housekeeping {
  /// Zero: nothing is compacted. This may be the next revision, which also drops the events of the
  /// current revision.
  revision compact_to{};
  std::vector<lease_id> expired_leases;
};

/// Sets whether history that `housekeeping` compacts stays on the members' disks. Proposed by the
/// leader itself.
struct archiving {
  bool enabled = true;
  /// Also deletes archived history before this revision. Zero: deletes nothing.
  revision compact_to{};
};

/// A log command that the leader's job dispatcher proposes. The transactions are executed in order,
/// and a refused transaction doesn't affect the others.
struct dispatch {
  /// Grants the lease under which the names of completed jobs are retained. Ignored if the lease id
  /// is zero.
  lease_grant completed_jobs_lease;
  std::vector<txn> transactions;
};

/// Closes the longest-idle sessions until the rest fit into the given memory. Proposed by the
/// leader itself.
struct session_trim {
  std::uint64_t memory_bytes_max = 0;
};

/// Lowers the TTLs of leases that are never renewed to their remaining time, so that the next
/// leader doesn't start them over. Proposed by the leader itself.
struct lease_checkpoint {
  std::vector<lease_grant> remaining;
};

/// The payload of a log entry. Format 1 (release 0.1.0) covers the first two alternatives, format 2
/// the next two, and format 3 the next three. Formats 6 to 8 cover one alternative each.
struct command {
  std::uint16_t format = 1;
  std::variant<open_session, session_write, session_change, housekeeping, session_procedure,
               auth::session_change, archiving, dispatch, session_trim, lease_checkpoint>
    content;
};

// -- requests -------------------------------------------------------------------------------------

struct range_request {
  range_query query;
  consistency level = consistency::linearizable;
  raft::read_witness witness{};
};

/// A transaction that writes in neither branch. It doesn't enter the log.
struct txn_read_request {
  txn transaction;
  consistency level = consistency::linearizable;
  raft::read_witness witness{};
};

/// Requests a change to the store. The client encodes the log command, as for `write_request`.
struct change_request {
  shared_bytes command; ///< An encoded command that holds a `session_change`.
};

/// Renews the leases to their full TTL. The leader replies once a quorum has confirmed its
/// leadership.
struct keep_alive_request {
  std::vector<lease_id> leases;
};

struct lease_request {
  lease_id lease{}; ///< Zero: lists all leases, without their keys.
  bool include_keys = false;
};

struct store_status_request {
  consistency level = consistency::linearizable;
};

using store_request = std::variant<range_request, txn_read_request, change_request,
                                   keep_alive_request, lease_request, store_status_request,
                                   image_request, procedure_request, auth::session_change,
                                   auth::question, poll_request, queue_list_request>;

/// The reply to a request that was refused and had no effect.
struct refusal {
  error reason;
  /// The revision that belongs to the error. Sent separately, because `error::at` is not
  /// serialized.
  revision at_revision{};
};

struct range_reply {
  range_result range;
  revision store_revision{}; ///< The store's revision at the time of the read.
};

struct txn_read_reply {
  txn_result results;
  revision store_revision{};
};

struct lease_state {
  lease_id lease{};
  std::uint64_t ttl_ms = 0;       ///< The granted TTL, or zero if the lease doesn't exist.
  std::uint64_t remaining_ms = 0; ///< Time until expiry, by the leader's clock.
  std::vector<std::string> keys;
};

struct lease_reply {
  std::vector<lease_state> leases;
  /// After a keep-alive: the addresses of the other members and learners, at which the client can
  /// renew its leases when a deployment has replaced the nodes that it knows.
  std::vector<std::string> replica_addresses{};
};

/// The status of one node's store.
struct store_state {
  revision current_revision{};
  revision first_readable_revision{}; ///< The first revision that can be read.
  std::uint64_t key_count = 0;
  std::uint64_t key_value_bytes = 0; ///< Total size of keys and values.
  std::uint64_t history_event_count = 0;
  std::uint64_t history_bytes = 0;
  std::uint64_t history_bytes_max = 0; ///< The limit beyond which the leader compacts.
  std::uint64_t lease_count = 0;
  std::uint64_t watch_count = 0; ///< Watches served by the replying node.
  /// The used share of the replying node's memory limit; zero if there is no limit.
  std::uint32_t memory_percent = 0;
};

using store_reply = std::variant<refusal, range_reply, txn_read_reply, change_result, lease_reply,
                                 store_state, image_part, procedure_reply, auth::report, poll_reply,
                                 queue_list_reply>;

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, compaction> inspect(Inspector& f, compaction& x) {
  return f.object(x).fields(f.field("to", x.up_to_revision));
}

template <class Inspector>
inspected<Inspector, history_limit> inspect(Inspector& f, history_limit& x) {
  return f.object(x).fields(f.field("bytes", x.bytes));
}

template <class Inspector>
inspected<Inspector, lease_grant> inspect(Inspector& f, lease_grant& x) {
  return f.object(x).fields(f.field("lease", x.lease), f.field("ttl_ms", x.ttl_ms));
}

template <class Inspector>
inspected<Inspector, lease_revocation> inspect(Inspector& f, lease_revocation& x) {
  return f.object(x).fields(f.field("lease", x.lease));
}

template <class Inspector>
inspected<Inspector, change_result> inspect(Inspector& f, change_result& x) {
  return f.object(x).fields(f.field("outcome", x.outcome), f.field("at", x.at_revision),
                            f.field("lease", x.lease), f.field("ttl_ms", x.ttl_ms),
                            f.field("done", x.results));
}

template <class Inspector>
inspected<Inspector, session_change> inspect(Inspector& f, session_change& x) {
  return f.object(x).fields(f.field("session", x.session), f.field("sequence", x.sequence),
                            f.field("ack_below", x.ack_below), f.field("content", x.content));
}

template <class Inspector>
inspected<Inspector, housekeeping> inspect(Inspector& f, housekeeping& x) {
  return f.object(x).fields(f.field("compact_to", x.compact_to),
                            f.field("lease_ends", x.expired_leases));
}

template <class Inspector>
inspected<Inspector, archiving> inspect(Inspector& f, archiving& x) {
  return f.object(x).fields(f.field("goes_on", x.enabled), f.field("compact_to", x.compact_to));
}

template <class Inspector>
inspected<Inspector, dispatch> inspect(Inspector& f, dispatch& x) {
  return f.object(x).fields(f.field("done_lease", x.completed_jobs_lease),
                            f.field("transactions", x.transactions));
}

template <class Inspector>
inspected<Inspector, session_trim> inspect(Inspector& f, session_trim& x) {
  return f.object(x).fields(f.field("memory_bytes_max", x.memory_bytes_max));
}

template <class Inspector>
inspected<Inspector, lease_checkpoint> inspect(Inspector& f, lease_checkpoint& x) {
  return f.object(x).fields(f.field("remaining", x.remaining));
}

template <class Inspector>
inspected<Inspector, command> inspect(Inspector& f, command& x) {
  return f.object(x).fields(f.field("format", x.format), f.field("content", x.content));
}

template <class Inspector>
inspected<Inspector, range_request> inspect(Inspector& f, range_request& x) {
  return f.object(x).fields(f.field("what", x.query), f.field("level", x.level));
}

/// See runtime/wire/late_fields.hpp.
template <class Visitor>
void late_fields(Visitor& f, range_request& x) {
  f(3, x.witness);
}

inline bool has_usual_late_fields(const range_request& x) noexcept {
  return x.witness == raft::read_witness{};
}

template <class Inspector>
inspected<Inspector, txn_read_request> inspect(Inspector& f, txn_read_request& x) {
  return f.object(x).fields(f.field("what", x.transaction), f.field("level", x.level));
}

/// See runtime/wire/late_fields.hpp.
template <class Visitor>
void late_fields(Visitor& f, txn_read_request& x) {
  f(3, x.witness);
}

inline bool has_usual_late_fields(const txn_read_request& x) noexcept {
  return x.witness == raft::read_witness{};
}

template <class Inspector>
inspected<Inspector, change_request> inspect(Inspector& f, change_request& x) {
  return f.object(x).fields(f.field("command", x.command));
}

template <class Inspector>
inspected<Inspector, keep_alive_request> inspect(Inspector& f, keep_alive_request& x) {
  return f.object(x).fields(f.field("leases", x.leases));
}

template <class Inspector>
inspected<Inspector, lease_request> inspect(Inspector& f, lease_request& x) {
  return f.object(x).fields(f.field("lease", x.lease), f.field("keys", x.include_keys));
}

template <class Inspector>
inspected<Inspector, store_status_request> inspect(Inspector& f, store_status_request& x) {
  return f.object(x).fields(f.field("level", x.level));
}

template <class Inspector>
inspected<Inspector, refusal> inspect(Inspector& f, refusal& x) {
  return f.object(x).fields(f.field("why", x.reason), f.field("at", x.at_revision));
}

template <class Inspector>
inspected<Inspector, range_reply> inspect(Inspector& f, range_reply& x) {
  return f.object(x).fields(f.field("found", x.range), f.field("store", x.store_revision));
}

template <class Inspector>
inspected<Inspector, txn_read_reply> inspect(Inspector& f, txn_read_reply& x) {
  return f.object(x).fields(f.field("found", x.results), f.field("store", x.store_revision));
}

template <class Inspector>
inspected<Inspector, lease_state> inspect(Inspector& f, lease_state& x) {
  return f.object(x).fields(f.field("lease", x.lease), f.field("ttl_ms", x.ttl_ms),
                            f.field("left_ms", x.remaining_ms), f.field("keys", x.keys));
}

template <class Inspector>
inspected<Inspector, lease_reply> inspect(Inspector& f, lease_reply& x) {
  return f.object(x).fields(f.field("leases", x.leases));
}

template <class Inspector>
inspected<Inspector, store_state> inspect(Inspector& f, store_state& x) {
  return f.object(x).fields(
    f.field("current", x.current_revision), f.field("readable", x.first_readable_revision),
    f.field("keys", x.key_count), f.field("bytes", x.key_value_bytes),
    f.field("history_events", x.history_event_count), f.field("history_bytes", x.history_bytes),
    f.field("history_bytes_kept", x.history_bytes_max), f.field("leases", x.lease_count),
    f.field("watches", x.watch_count));
}

/// See runtime/wire/late_fields.hpp.
template <class Visitor>
void late_fields(Visitor& f, store_state& x) {
  f(2, x.memory_percent);
}

/// See runtime/wire/late_fields.hpp.
template <class Visitor>
void late_fields(Visitor& f, lease_reply& x) {
  f(8, x.replica_addresses);
}

} // namespace quorate::kv
