// Procedures: functions of a service that the leader runs as one step of the store. A client names
// one, and the log has what it wrote. All of it needs feature level 4.
#pragma once

#include "messages/inspect.hpp"
#include "messages/kv.hpp"
#include "messages/txn.hpp"

#include <cstdint>
#include <string>

namespace quorate::kv {

inline constexpr std::uint16_t procedures_feature_level = 4;
/// For procedures that are not retried after a failover (`session_procedure::replaces_answer`).
inline constexpr std::uint16_t without_retry_feature_level = 5;

/// Which procedure is to run, and on what.
struct invocation {
  std::string name;
  std::string input;
};

/// Runs it, unless the session has executed `sequence` before.
struct procedure_request {
  session_id session{};
  std::uint64_t sequence = 0;
  std::uint64_t ack_below = 0;
  invocation content;
};

/// What a procedure has returned.
struct procedure_output {
  errc failure = errc::none;
  shared_bytes text; ///< Of a failure: its sentence.
};

/// The entry of a call: what came of its run at the leader.
struct session_procedure {
  session_id session{};
  std::uint64_t sequence = 0;
  std::uint64_t ack_below = 0;
  /// What the leader had applied then. The run has seen the writes of later entries of procedures,
  /// too, so it doesn't count if one of those is refused.
  log_index computed_at{};
  txn writes; ///< Puts and erasures of single keys. Without a block: none.
  procedure_output output;
  /// The session holds a provisional failure for this call, which the leader committed before the
  /// run. Encoded as the command's format, not as a field.
  bool replaces_reply = false;
};

/// Stored with the session, so that a retry gets the same answer.
struct procedure_reply {
  errc outcome = errc::none; ///< Why the session didn't take it, as in `write_result`.
  revision at_revision{};    ///< The store's revision after it.
  procedure_output output;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, invocation> inspect(Inspector& f, invocation& x) {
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
                            f.field("computed_at", x.computed_at), f.field("writes", x.writes),
                            f.field("answer", x.output));
}

template <class Inspector>
inspected<Inspector, procedure_reply> inspect(Inspector& f, procedure_reply& x) {
  return f.object(x).fields(f.field("outcome", x.outcome), f.field("at", x.at_revision),
                            f.field("answer", x.output));
}

} // namespace quorate::kv
