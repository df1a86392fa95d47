// Encodes and decodes commands. The log stores the bytes that the client sent.
//
// Thread safety: free functions without shared state. Complexity: O(bytes).
#pragma once

#include "quorate/result.hpp"
#include "messages/kv.hpp"
#include "messages/store.hpp"

#include <cstdint>
#include <optional>
#include <string_view>
#include <tuple>

namespace quorate::kv {

/// Identifies a write across retries.
struct write_id {
  session_id session{};
  std::uint64_t sequence = 0;

  friend bool operator<(const write_id& a, const write_id& b) {
    return std::tie(a.session, a.sequence) < std::tie(b.session, b.sequence);
  }
};

/// Encodes a write. The key and value are copied here, and not again on their way to the replicas.
write_request make_write_request(session_write payload);

change_request make_change_request(session_change payload);
shared_bytes make_housekeeping_entry(housekeeping payload);

shared_bytes make_procedure_entry(session_procedure payload);
shared_bytes make_auth_entry(auth::session_change payload);
shared_bytes make_archive_entry(archiving payload);

/// Encodes a log entry of the job dispatcher.
shared_bytes make_job_dispatch_entry(dispatch changes);

shared_bytes make_session_trim_entry(session_trim payload);

shared_bytes make_lease_checkpoint_entry(lease_checkpoint payload);

/// Prefixes `command` with the principal, so that it is authorized again when applied.
/// `read_command` accepts commands with and without the prefix.
shared_bytes prepend_principal(const principal& caller, const shared_bytes& command);

/// Returns the payload of an entry that opens a session.
shared_bytes make_open_session_entry();

/// Decodes an untrusted write, whose value may share the request's buffer. Returns `malformed` if
/// it isn't a write.
result<session_write> read_write_request(const write_request& from);

result<session_change> read_change_request(const change_request& from);

/// Decodes an untrusted command of any kind.
result<command> read_command(const shared_bytes& from);
/// Also decodes the principal into `caller`, which is left unchanged if the command has none.
result<command> read_command(const shared_bytes& from, principal& caller);

/// Decodes only the session and sequence number. Returns nullopt if `command` isn't a write. O(1).
std::optional<write_id> write_id_of(const shared_bytes& command);

/// Returns the lease that `command` revokes, or zero. O(1).
lease_id revoked_lease_of(const shared_bytes& command);

/// Returns true if `command` is an auth change. O(1).
bool is_auth_change(const shared_bytes& command);

/// Returns a view of the first key that `command` writes, decoding only its start. Returns an empty
/// view if the command doesn't start with a write.
std::string_view first_written_key(const shared_bytes& command);

} // namespace quorate::kv
