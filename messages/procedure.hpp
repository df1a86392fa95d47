// Procedures: service-defined functions that the leader runs as one atomic store operation. A
// client calls a procedure by name, and the log records its writes.
#pragma once

#include "messages/inspect.hpp"
#include "messages/kv.hpp"
#include "messages/txn.hpp"

#include <cstdint>
#include <string>

namespace quorate::kv {

/// The name of the procedure to run, and its input.
struct procedure_invocation {
  std::string name;
  std::string input;
};

/// Runs a procedure, unless the session has already executed `sequence`.
struct procedure_request {
  session_id session{};
  std::uint64_t sequence = 0;
  std::uint64_t ack_below = 0;
  procedure_invocation content;
};

/// The return value of a procedure.
struct procedure_output {
  errc failure = errc::none;
  shared_bytes text; ///< The output, or the error message on failure.
};

/// The log entry of a procedure call: the outcome of its run on the leader.
struct session_procedure {
  session_id session{};
  std::uint64_t sequence = 0;
  std::uint64_t ack_below = 0;
  /// The leader's applied index when the procedure ran. The procedure also saw the writes of
  /// procedure entries that were proposed after that index, so this entry is invalid if any of
  /// those entries is refused.
  log_index computed_at_index{};
  /// The procedure's writes, as puts and deletions of single keys. Empty if the procedure wrote
  /// nothing.
  txn writes;
  procedure_output output;
  /// True if this entry overwrites a provisional failure reply, which the leader committed to the
  /// session before running the procedure. The flag is encoded in the command's format number, not
  /// as a field.
  bool replaces_provisional_reply = false;
};

/// The reply to a procedure call. Stored with the session, so that a retry gets the same reply.
struct procedure_reply {
  errc outcome = errc::none; ///< Why the session rejected the call, as in `write_result`.
  revision at_revision{};    ///< The store's revision after the call.
  procedure_output output;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, procedure_invocation> inspect(Inspector& f, procedure_invocation& x) {
  return f.object(x).fields(f.field("name", x.name), f.field("input", x.input));
}

template <class Inspector>
inspected<Inspector, procedure_request> inspect(Inspector& f, procedure_request& x) {
  return f.object(x).fields(f.field("session", x.session), f.field("sequence", x.sequence),
                            f.field("ack_below", x.ack_below), f.field("content", x.content));
}

template <class Inspector>
inspected<Inspector, procedure_output> inspect(Inspector& f, procedure_output& x) {
  return f.object(x).fields(f.field("failure", x.failure), f.field("text", x.text));
}

template <class Inspector>
inspected<Inspector, session_procedure> inspect(Inspector& f, session_procedure& x) {
  return f.object(x).fields(f.field("session", x.session), f.field("sequence", x.sequence),
                            f.field("ack_below", x.ack_below),
                            f.field("computed_at", x.computed_at_index),
                            f.field("writes", x.writes), f.field("answer", x.output));
}

template <class Inspector>
inspected<Inspector, procedure_reply> inspect(Inspector& f, procedure_reply& x) {
  return f.object(x).fields(f.field("outcome", x.outcome), f.field("at", x.at_revision),
                            f.field("answer", x.output));
}

} // namespace quorate::kv
