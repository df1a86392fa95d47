// Authenticates the user of a watch, lock or keep-alive stream. As in etcd, such a stream survives
// the expiry of its token and a password change. Unlike in etcd, it is closed when its user loses
// the required permission.
#pragma once

#include "service/etcd/rpc/outcome.hpp"

#include <quorate/access_control.hpp>

#include <functional>

namespace quorate::etcd {

/// Returns a principal for the same user whose permissions are still checked, but whose password
/// and token are not.
principal name_only_principal(principal requester);

/// Returns whether the principal stays valid when passwords or other users change.
bool survives_auth_changes(const principal& requester) noexcept;

/// Checks the credentials now, and yields the principal to use for the rest of the stream. While
/// auth is disabled, that is `requester` unchanged.
void authenticate_stream(const access_control& access, const principal& requester,
                         std::function<void(const result<principal>&)> done);

/// Returns whether the client can recover from `failure` by logging in again.
bool needs_login(const error& failure) noexcept;

/// Maps a failure on an admitted stream. If auth was enabled meanwhile, returns a status that makes
/// clients log in and reopen the stream.
outcome stream_failure_outcome(const error& failure);

} // namespace quorate::etcd
