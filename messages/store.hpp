// What changes the store, and what clients ask of it beside one key at a time.
//
// All of it but `open_session` and `session_write` needs feature level 3 of the cluster: members of
// an older build know none of it.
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

// -- changes, each an entry of the log ------------------------------------------------------------

/// What was before that revision can't be read any more.
struct compaction {
  revision up_to{};
};

/// How much history is kept without being asked for.
struct history_limit {
  std::uint64_t bytes = 0;
};

struct lease_grant {
  lease_id lease{}; ///< Drawn by whoever wants it.
  std::uint64_t ttl_ms = 0;
};

struct lease_revocation {
  lease_id lease{};
};

using change = std::variant<txn, compaction, history_limit, lease_grant, lease_revocation>;

/// What a change did. Stored with the session, so that a retry gets the same answer.
struct change_result {
  /// `none`, or why nothing happened: all are checked before the first step. `answer_forgotten`: a
  /// retry whose first answer was too long to be kept; branches, counts and revision are true.
  errc outcome = errc::none;
  /// The store's revision after it. With `compacted`: the first one that can be read.
  revision at_revision{};
  lease_id lease{};         ///< Which was granted,
  std::uint64_t ttl_ms = 0; ///< and for how long it lives.
  txn_result results;
};

/// Executes `content` unless the session has executed `sequence` before.
struct session_change {
  session_id session{};
  std::uint64_t sequence = 0;
  std::uint64_t ack_below = 0;
  change content;
};

/// The leader proposes this by itself: nobody waits for an answer.
struct housekeeping {
  revision compact_to{};                ///< Zero: nothing is compacted.
  std::vector<lease_id> expired_leases; ///< Their time is over.
};

/// Likewise, from feature level 4 on: whether what `housekeeping` compacts stays on the members'
/// disks.
struct archiving {
  bool enabled = true;
  revision compact_to{}; ///< What was before goes from there, too. Zero: nothing.
};

/// The leader's job dispatcher proposes this, from feature level 5 on. The transactions are
/// executed in order, and a refused transaction doesn't affect the others.
struct dispatch {
  lease_grant done_lease; ///< For the names of completed jobs. Without an id: no lease is granted.
  std::vector<txn> transactions;
};

/// The payload of an entry. Format 1 has the first two, as 0.1.0 has them; format 2 the next two,
/// format 3 the next three, and format 6 the last.
struct command {
  std::uint16_t format = 1;
  std::variant<open_session, session_write, session_change, housekeeping, session_procedure,
               auth::session_change, archiving, dispatch>
    content;
};

// -- requests -------------------------------------------------------------------------------------

struct range_request {
  range_query query;
  consistency level = consistency::linearizable;
};

/// A transaction that writes in neither branch. It doesn't enter the log.
struct txn_read_request {
  txn transaction;
  consistency level = consistency::linearizable;
};

/// Encoded by the client, like `write_request`.
struct change_request {
  shared_bytes command; ///< A `session_change`.
};

/// These leases get their full time again. Answered once a quorum has confirmed the leader.
struct keep_alive_request {
  std::vector<lease_id> leases;
};

struct lease_request {
  lease_id lease{}; ///< None: all of them, without keys.
  bool keys = false;
};

struct store_status_request {
  consistency level = consistency::linearizable;
};

using store_request = std::variant<range_request, txn_read_request, change_request,
                                   keep_alive_request, lease_request, store_status_request,
                                   image_request, procedure_request, auth::session_change,
                                   auth::question, poll_request, queue_list_request>;

/// What a build has to know to read the request.
constexpr std::uint16_t feature_level_of(const store_request& x) noexcept {
  constexpr std::size_t level_3_end = 7;
  constexpr std::size_t level_4_end = 10;
  return x.index() < level_3_end ? 3 : x.index() < level_4_end ? 4 : dispatch_feature_level;
}

/// Why nothing was done.
struct refusal {
  error reason;
  revision at_revision{}; ///< As `error::at`, which never travels.
};

struct range_reply {
  range_result found;
  revision store_revision{}; ///< Of the whole store when it was read.
};

struct txn_read_reply {
  txn_result found;
  revision store_revision{};
};

struct lease_state {
  lease_id lease{};
  std::uint64_t ttl_ms = 0;       ///< As granted; zero: there is no such lease.
  std::uint64_t remaining_ms = 0; ///< Until it ends, as the leader counts.
  std::vector<std::string> keys;
};

struct lease_reply {
  std::vector<lease_state> leases;
};

/// How the store of one node stands.
struct store_state {
  revision current{};
  revision first_readable{}; ///< The first revision that can be read.
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0; ///< Of keys and values.
  std::uint64_t history_events = 0;
  std::uint64_t history_bytes = 0;
  std::uint64_t history_bytes_max = 0; ///< The limit beyond which the leader compacts.
  std::uint64_t leases = 0;
  std::uint64_t watches = 0; ///< At the asked node.
};

using store_reply = std::variant<refusal, range_reply, txn_read_reply, change_result, lease_reply,
                                 store_state, image_part, procedure_reply, auth::report, poll_reply,
                                 queue_list_reply>;

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, compaction> inspect(Inspector& f, compaction& x) {
  return f.object(x).fields(f.field("to", x.up_to));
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
  return f.object(x).fields(f.field("done_lease", x.done_lease),
                            f.field("transactions", x.transactions));
}

template <class Inspector>
inspected<Inspector, command> inspect(Inspector& f, command& x) {
  return f.object(x).fields(f.field("format", x.format), f.field("content", x.content));
}

template <class Inspector>
inspected<Inspector, range_request> inspect(Inspector& f, range_request& x) {
  return f.object(x).fields(f.field("what", x.query), f.field("level", x.level));
}

template <class Inspector>
inspected<Inspector, txn_read_request> inspect(Inspector& f, txn_read_request& x) {
  return f.object(x).fields(f.field("what", x.transaction), f.field("level", x.level));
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
  return f.object(x).fields(f.field("lease", x.lease), f.field("keys", x.keys));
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
  return f.object(x).fields(f.field("found", x.found), f.field("store", x.store_revision));
}

template <class Inspector>
inspected<Inspector, txn_read_reply> inspect(Inspector& f, txn_read_reply& x) {
  return f.object(x).fields(f.field("found", x.found), f.field("store", x.store_revision));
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
    f.field("current", x.current), f.field("readable", x.first_readable), f.field("keys", x.keys),
    f.field("bytes", x.bytes), f.field("history_events", x.history_events),
    f.field("history_bytes", x.history_bytes), f.field("history_bytes_kept", x.history_bytes_max),
    f.field("leases", x.leases), f.field("watches", x.watches));
}

} // namespace quorate::kv
