// Whether somebody may do something. Each kind of request is taken apart into ranges of keys that
// it reads or writes, in all its branches, and `judge::keys` decides each of them.
//
// | what | needs |
// |---|---|
// | a read, range, comparison or watch | to read its keys |
// | a put or erasure | to write them; with what they had before, or a condition, also to read them
// | | a put with a lease, a keep-alive, a revocation | to write all keys that hang on the lease |
// | the keys of a lease, the list of leases | to read all keys that hang on them |
// | a session, a lease, the store's status | a user |
// | compacting, the history's limit, an image, a change of rights | the role `root` |
//
// Thread safety: none; it lives for one request. Complexity: O(roles * log permissions) a range.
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

/// What decides whether a confined role may write a presence entry.
struct process_directory {
  const process_owners* owners = nullptr; ///< Null below their feature level: no role is confined.
  const kv::store* store = nullptr;
  std::function<bool(const std::string& name)> is_node_name{};
};

/// Errors of all methods: `not_authorised`, `no_user`, `invalid_token`, `outdated_token`.
class authorizer {
public:
  /// All three outlive it.
  authorizer(const registry& auth_state, const kv::leases& leases, const principal& caller,
             process_directory processes = {});

  result<void> require_user() const;
  result<void> require_root() const;
  /// `wanted` is `read` or `write`.
  result<void> check_range(mode access, const kv::key_range& range) const;
  result<void> check_key(mode access, const std::string& name) const;
  result<void> check_lease_keys(mode access, lease_id lease) const;

  result<void> check_command(const kv::command& command) const;
  /// One that changes nothing. Of a keep-alive, the user only: each lease has a verdict of its own.
  result<void> check_request(const kv::store_request& request) const;

private:
  const kv::key_range* find_permitted_range(mode access, std::string_view key) const;
  bool is_confined() const;
  bool owns_process(const std::string& key) const;
  bool may_put_process(const kv::put_step& put) const;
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
  process_directory processes_;
  errc auth_error_ = errc::none; ///< Of whatever it asks.
  const user* user_ = nullptr;   ///< Null, and no refusal: it may do everything.
};

/// Whose a session is that the principal opens. Empty: a node's or an operator's.
const std::string& owner_of_new_session(const principal& caller) noexcept;
/// Whose sessions the principal may use; null: anybody's.
const std::string* required_session_owner(const registry& auth_state,
                                          const principal& caller) noexcept;

} // namespace quorate::auth
