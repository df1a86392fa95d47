// Commands as bytes: what a client sends is what stands in the log.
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

/// What a write keeps however often it is repeated.
struct write_id {
  session_id session{};
  std::uint64_t sequence = 0;

  friend bool operator<(const write_id& a, const write_id& b) {
    return std::tie(a.session, a.sequence) < std::tie(b.session, b.sequence);
  }
};

/// Copies key and value, for the only time on their way to the replicas.
write_request make_write_request(session_write payload);

/// Likewise for what needs feature level 3.
change_request make_change_request(session_change payload);
shared_bytes make_housekeeping(housekeeping payload);

/// Likewise for what needs feature level 4.
shared_bytes make_procedure_entry(session_procedure payload);
shared_bytes make_auth_entry(auth::session_change payload);
shared_bytes make_archiving(archiving payload);

/// Needs feature level 5.
shared_bytes make_dispatch(dispatch changes);

/// The same command with the principal in front, so that it is judged again when it is applied.
/// What follows reads it as the command itself.
shared_bytes with_principal(const principal& caller, const shared_bytes& command);

/// The payload of an entry that opens a session.
shared_bytes make_open_session();

/// Shares the value in `from`. Takes any input: `malformed` if it isn't a write.
result<session_write> read_write_request(const write_request& from);

result<session_change> read_change_request(const change_request& from);

/// Likewise, of any command.
result<command> read_command(const shared_bytes& from);
/// With who has asked for it; `who` stays as it is if it has no principal.
result<command> read_command(const shared_bytes& from, principal& caller);

/// Reads no more of it than that: O(1). None: it isn't a write.
std::optional<write_id> write_id_of(const shared_bytes& command);

/// O(1).
bool is_auth_change(const shared_bytes& command);

/// The key that it writes, or the first one; a part of `command`. Empty: it isn't a write, or one
/// whose key stands further behind. Reads no more than that.
std::string_view key_of(const shared_bytes& command);

} // namespace quorate::kv
