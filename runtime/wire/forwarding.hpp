// Requests by way of another node, for callers that don't reach the one that can answer them:
//
//   caller == forward_request ==> node == forwarded_request ==> the node that answers
//
// The first node says who the caller is, by its own connection to it; the last one judges the
// request by that role. It never forwards a request again.
//
// Thread safety: free functions without shared state.
#pragma once

#include "quorate/result.hpp"
#include "messages/wire.hpp"
#include "runtime/wire/frame.hpp"
#include "runtime/wire/messages.hpp"

#include <string>

namespace quorate::wire {

/// A request as a frame would have it, with its late fields: only builds that read them take
/// requests that were forwarded. Its kind has to be forwardable. O(bytes).
enclosed_request enclose(const message& request);

template <class Content>
enclosed_request enclose(const Content& content, const principal& caller = {}) {
  return enclose(message{call<Content>{call_id{}, content, caller}});
}

/// Why a node doesn't forward this for the peer that greeted with `from`; `none`: it does.
/// `not_authorised`, `invalid_argument`.
error check_permission(const forward_request& x, const hello& from);

/// Why that caller may not ask this, beside what the kind of the request says already.
/// `not_authorised`, or `none`.
error check_permission(const message& request, peer_role role, const std::string& name);

/// The request that was forwarded, as if its caller had sent it here itself. Errors:
/// `not_authorised`, and `malformed`, for which the node that forwarded it can't be blamed.
result<message> unwrap_request(const call<forwarded_request>& forwarded, bool over_tls);

} // namespace quorate::wire
