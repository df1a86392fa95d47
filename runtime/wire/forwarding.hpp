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

/// Encodes a request for forwarding through another node. Always includes the extension fields of
/// late_fields.hpp, which every build that accepts forwarded requests can read. O(bytes).
enclosed_request encode_for_forwarding(const message& request);

template <class Content>
enclosed_request encode_for_forwarding(const Content& content, const principal& caller = {}) {
  return encode_for_forwarding(message{call<Content>{call_id{}, content, caller}});
}

/// Checks whether the peer `from` is allowed to ask for this request to be forwarded. Returns
/// `permission_denied`, `invalid_argument` or `none`.
error check_permission(const forward_request& x, const hello& from);

/// Checks whether a caller with this role may make this specific request; for example, clients may
/// not download a backup. The frame kind is checked separately. Returns `permission_denied` or
/// `none`.
error check_permission(const message& request, peer_role role, const std::string& name);

/// Decodes and authorizes a forwarded request as if its original caller had sent it directly.
/// Errors: `permission_denied`, `invalid_argument` and `malformed`. All are attributed to the
/// original caller, not to the forwarding node.
result<message> unwrap_request(const call<forwarded_request>& forwarded, bool over_tls);

} // namespace quorate::wire
