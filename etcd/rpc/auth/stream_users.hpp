// The user of a watch, lock or keep-alive stream. As in etcd, such a stream outlives its token and
// a change of the password. Unlike in etcd, it ends when its user loses the permission.
#pragma once

#include "etcd/rpc/outcome.hpp"

#include <quorate/access_control.hpp>

#include <functional>

namespace quorate::etcd {

/// The same user, whose permissions are checked from now on, but not its password or token.
principal name_only_principal(principal requester);

/// Whether no change of a password or of another user invalidates this principal.
bool is_permanent(const principal& requester) noexcept;

/// Checks the credentials now, and returns the principal for the rest of the stream's life. While
/// auth is disabled, that is `who`.
void authenticate_stream(const access_control& access, const principal& requester,
                         std::function<void(const result<principal>&)> done);

/// Whether the client can continue after it has logged in again.
bool needs_login(const error& failure) noexcept;

/// For a failure after a stream has been admitted. If auth was enabled meanwhile, that is a status
/// on which clients log in and open the stream again.
outcome outcome_of_open_stream(const error& failure);

} // namespace quorate::etcd
