// What a call is, and what is asked of a node for it.
//
// Thread safety: free functions without shared state.
#pragma once

#include "runtime/client/caller.hpp"

#include <cstdint>
#include <string>

namespace quorate::client_side {

/// Whether the store would take it; other calls are judged by whoever leads.
result<void> check_call(const client_request& request);

/// It belongs to a session.
bool is_write(const client_request& request);
/// It is content with what any replica has applied.
bool is_local(const client_request& request);

/// The one node that can answer it; empty: another may, too.
const std::string& required_node_of(const client_request& request);

/// Under which a write stands in its session.
struct session_position {
  kv::session_id session{};
  std::uint64_t sequence = 0;
  std::uint64_t ack_below = 0;
};
request_content write_request_of(const client_request& request, const session_position& position);

/// Of a call that changes nothing.
request_content read_request_of(const client_request& request);

} // namespace quorate::client_side
