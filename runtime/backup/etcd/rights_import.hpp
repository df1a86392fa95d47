// The users and roles of etcd's database. Each is added as an operator would add it, so the same
// limits hold.
//
// Thread safety: a pure function. Complexity: that of the changes.
#pragma once

#include "quorate/result.hpp"
#include "runtime/auth/registry.hpp"
#include "runtime/backup/etcd/bolt_reader.hpp"

namespace quorate::backup::etcd {

/// Switched on if they were. Their revision is above etcd's, so no token of that one counts.
/// Errors: the reader's; `malformed`; `too_many_rights`.
result<auth::registry> import_auth(bolt::reader& from);

} // namespace quorate::backup::etcd
