// Imports users and roles from an etcd database. Applies them as ordinary auth changes, so the
// usual limits hold.
//
// Thread safety: a pure function. Complexity: one auth change per user, role and grant.
#pragma once

#include "quorate/result.hpp"
#include "runtime/auth/registry.hpp"
#include "runtime/backup/etcd/bolt_reader.hpp"

namespace quorate::backup::etcd {

/// Returns etcd's users and roles, with auth enabled if it was enabled in etcd. Sets the auth
/// revision above etcd's, which invalidates etcd's tokens. Errors: those of `bolt::reader`;
/// `malformed`; `too_many_rights`.
result<auth::registry> import_auth(bolt::reader& from);

} // namespace quorate::backup::etcd
