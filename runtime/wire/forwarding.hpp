// Forwards requests for callers that can't reach the serving node directly:
//
//   caller == forward_request ==> node == forwarded_request ==> target node
//
// The forwarding node attaches the caller's identity from its connection. The serving node
// authorizes the request by that role, and never forwards it again.
//
// Thread safety: free functions without shared state.
#pragma once

#include "quorate/result.hpp"
#include "messages/wire.hpp"
#include "runtime/wire/frame.hpp"
#include "runtime/wire/messages.hpp"

#include <string>

namespace quorate::wire {

/// Encodes a forwardable request as a frame payload. Includes the late fields, which every build
/// that accepts forwarded requests can read. O(bytes).
enclosed_request encode_for_forwarding(const message& request);

template <class Content>
enclosed_request encode_for_forwarding(const Content& content, const principal& caller = {}) {
  return encode_for_forwarding(message{call<Content>{call_id{}, content, caller}});
}

/// Checks whether the peer `from` may have this request forwarded. Returns `not_authorised`,
/// `invalid_argument` or `none`.
error check_permission(const forward_request& x, const hello& from);

/// Checks the restrictions on a caller's role that depend on the request's content rather than its
/// kind. Returns `not_authorised` or `none`.
error check_permission(const message& request, peer_role role, const std::string& name);

/// Decodes and authorizes a forwarded request as if its caller had sent it directly. Errors:
/// `not_authorised`, `invalid_argument` and `malformed`, none of which is the forwarding node's
/// fault.
result<message> unwrap_request(const call<forwarded_request>& forwarded, bool over_tls);

} // namespace quorate::wire
