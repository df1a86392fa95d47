// Decides whether a principal may perform a request. Each request is broken down into the key
// ranges that it reads or writes in any branch, and `authorizer::check_range_access` checks each
// range.
//
// | request | required permission |
// |---|---|
// | read, range, comparison, watch | read on its keys |
// | watch of a shard set's call key | read and write on that key |
// | put, delete | write; also read if it is conditional or returns the previous value |
// | put with a lease, keep-alive, revocation | write on all keys attached to the lease |
// | keys of a lease, list of leases | read on all attached keys |
// | new session, new lease, store status | any authenticated user |
// | compaction, history limit, snapshot download, auth change | the role `root` |
//
// Thread safety: none; an authorizer lives for one request. Complexity: O(roles * log permissions)
// per range.
#pragma once

#include "quorate/principal.hpp"
#include "quorate/result.hpp"
#include "messages/store.hpp"
#include "runtime/auth/process_owners.hpp"
#include "runtime/auth/registry.hpp"
#include "runtime/kv/leases.hpp"

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::auth {

/// The state needed to authorize writes to presence entries, the keys that list running processes.
/// A user with a confined role may write only the presence entries that the same user created.
struct presence_auth_context {
  /// Null for entries without `apply_rules::has_process_owners`, where no role is confined.
  const process_owners* owners = nullptr;
  const kv::store* store = nullptr;
  std::function<bool(const std::string& name)> is_node_name{};
};

/// Checks the permissions of one caller. A failed check returns `permission_denied`,
/// `unauthenticated`, `invalid_token` or `outdated_token`.
class authorizer {
public:
  /// The registry, the leases and the principal must outlive the authorizer.
  authorizer(const registry& auth_state, const kv::leases& leases, const principal& caller,
             presence_auth_context processes = {});

  result<void> require_authenticated_user() const;
  result<void> require_root() const;
  /// Checks access to every key in the range. `access` must be `read` or `write`.
  result<void> check_range_access(mode access, const kv::key_range& range) const;
  result<void> check_key_access(mode access, const std::string& name) const;
  result<void> check_watch(const kv::key_range& range) const;
  result<void> check_lease_keys_access(mode access, lease_id lease) const;

  result<void> check_command(const kv::command& command) const;
  /// Checks a read-only request. For a keep-alive, only authentication is checked; the calling code
  /// must check the permission for each lease.
  result<void> check_request(const kv::store_request& request) const;

private:
  const kv::key_range* find_permitted_range(mode access, std::string_view key) const;
  bool has_confined_role() const;
  bool owns_presence_entry(const std::string& key) const;
  bool may_put_presence_entry(const kv::put_step& put) const;
  error permission_denied(mode access, std::string_view target) const;
  result<void> check(const kv::write& write) const;
  result<void> check(const kv::txn& transaction) const;
  result<void> check(const kv::txn_step& step) const;
  result<void> check(const kv::change& requested) const;
  result<void> check(const kv::lease_request& request) const;
  result<void> check(const change& requested) const;
  result<void> check(const question& query) const;

  const registry& registry_;
  const kv::leases& leases_;
  const principal& caller_;
  presence_auth_context presence_context_;
  errc auth_error_ = errc::none; ///< If set, every check fails with this error.
  /// The user whose permissions apply. If this is null and `auth_error_` is `none`, access is
  /// unrestricted.
  const user* user_ = nullptr;
};

/// Returns the owner name to record for a session that `caller` opens. For a client connection this
/// is the user name. Nodes and operators share the empty name.
const std::string& owner_of_new_session(const principal& caller) noexcept;
/// Returns the owner name that a session must have for `caller` to use it, or null if `caller` may
/// use any session.
const std::string* required_session_owner(const registry& auth_state,
                                          const principal& caller) noexcept;

} // namespace quorate::auth
