// Classifies client requests, and converts them to wire requests.
//
// Thread safety: free functions without shared state.
#pragma once

#include "runtime/client/caller.hpp"

#include <cstdint>
#include <string>

namespace quorate::client_side {

/// Validates a request to the store. Other requests are validated by the leader.
result<void> validate_client_request(const client_request& request);

/// Returns whether the request is a write, which needs a session.
bool is_write(const client_request& request);
/// Returns whether any replica may serve the request.
bool may_any_replica_serve(const client_request& request);

/// Returns the place for the witness of a read, or null for other requests.
raft::read_witness* witness_in(client_request& request);

/// Returns the node that must serve the request, or "" if there is no such restriction.
const std::string& required_node_of(const client_request& request);

/// Identifies a write within its session.
struct session_position {
  kv::session_id session{};
  std::uint64_t sequence = 0;
  std::uint64_t first_unacked_sequence = 0;
};
request_content to_wire_write_request(const client_request& request,
                                      const session_position& position);

/// Returns the wire request for a read-only call.
request_content to_wire_read_request(const client_request& request);

} // namespace quorate::client_side
