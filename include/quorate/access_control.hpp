// Role-based access control (RBAC): users, roles and their permissions for keys (docs/security.md).
//
//   quorate::access_control rights{cluster.client()};
//   rights.add_role("shop");
//   rights.grant("shop", {quorate::access_mode::read_write, quorate::prefix("shop/")});
//   rights.add_user("web");              // authenticates by the client certificate `web`
//   rights.grant_role("web", "shop");
#pragma once

#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/principal.hpp>
#include <quorate/range.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// The kind of access that a permission allows.
enum class access_mode : std::uint8_t { read = 1, write = 2, read_write = 3 };

/// Access to a range of keys.
struct permission {
  access_mode allows = access_mode::read;
  key_range keys{};
};

/// Returns the permissions that a process needs to join the named shard set and to call its owners.
QUORATE_EXPORT std::vector<permission> permissions_for_shards(std::string_view name);
/// Returns the permissions that a process needs to add and run jobs of the named queue.
QUORATE_EXPORT std::vector<permission> permissions_for_queue(std::string_view name);
/// Returns the permissions to host or inspect a set of durable entities. A process that only sends
/// exposed messages needs just `permissions_for_shards`.
QUORATE_EXPORT std::vector<permission> permissions_for_durable_entities(std::string_view name);
/// Returns the read-only form of one of those lists. It permits inspection, but no calls.
QUORATE_EXPORT std::vector<permission> read_only(std::vector<permission> permissions);
/// Returns whether all shard sets and queues share this permission. Keep such a permission when you
/// revoke access to one set or queue.
QUORATE_EXPORT bool is_shared_permission(const permission& granted);
/// Returns whether a role with these permissions may change the presence entries of other users.
/// The shard and queue permissions of release 0.3.0 allowed that; grant them again with this
/// release to restrict the role.
QUORATE_EXPORT bool may_change_other_processes(const std::vector<permission>& role);

/// A bcrypt password hash, in etcd's format. The cluster never sees the password itself.
class QUORATE_EXPORT password_hash {
public:
  /// Creates an empty hash, which matches no password.
  password_hash() = default;

  /// Hashes a password, which takes about 60 ms. Errors: `invalid_argument` for more than 72 bytes,
  /// or a zero byte.
  static result<password_hash> of(std::string_view password);
  /// Parses an existing hash, `$2a$10$...`, with a cost of 4 to 15. Errors: `invalid_argument`.
  static result<password_hash> parse(std::string_view text);

  /// Returns the hash in its textual form.
  const std::string& text() const noexcept {
    return text_;
  }

private:
  std::string text_;
};

/// Whether auth is enabled.
struct access_status {
  bool enabled = false;
  std::uint64_t revision = 0; ///< Increases with each change of users, roles or `enabled`.
};

/// The privilege required for an operation that does not access keys.
enum class clearance : std::uint8_t { any_user, root };

/// The user of a simple token, and the token's remaining lifetime.
struct token_state {
  principal holder{proof::invalid, {}, 0, false};
  std::chrono::milliseconds left{0};
};

/// Manages users and roles. Permissions are not enforced until `enable` is called. Changes need a
/// node's or an operator's certificate or, while auth is enabled, the role `root`. A user may read
/// its own record and its roles.
///
/// Thread safety: all methods may be called from any thread. Methods without a callback block.
///
/// Errors: those of `client`; `permission_denied`; `unknown_user`, `unknown_role`;
/// `too_many_rights`.
class QUORATE_EXPORT access_control {
public:
  template <class T>
  using callback = client::callback<T>;

  /// Creates an object that sends its requests through `store`.
  explicit access_control(client store);

  /// Returns whether auth is enabled.
  result<access_status> status(read_level level = read_level::linearizable) const;
  /// Enables auth. Errors: `unknown_user` or `not_granted` unless the user `root` has the role
  /// `root`; `tls_needed`.
  result<void> enable() const;
  /// Disables auth, and revokes all tokens.
  result<void> disable() const;

  // -- users --------------------------------------------------------------------------------------

  /// Adds a user. Errors: `user_exists`.
  result<void> add_user(std::string name, const password_hash& password = {}) const;
  /// Changes a user's password, and revokes the user's tokens.
  result<void> set_password(std::string name, const password_hash& password) const;
  /// Removes a user. Like `revoke_role` and `remove_role`, fails with `root_needed` if the change
  /// would remove root's access while auth is enabled.
  result<void> remove_user(std::string name) const;
  /// Grants a role to a user.
  result<void> grant_role(std::string user, std::string role) const;
  /// Revokes a role from a user. Errors: `not_granted`.
  result<void> revoke_role(std::string user, std::string role) const;
  /// Returns the names of all users.
  result<std::vector<std::string>> users() const;
  /// Returns the names of a user's roles.
  result<std::vector<std::string>> roles_of(std::string user) const;

  // -- roles: `root` allows everything, and needn't be added ---------------------------------------

  /// Adds a role without permissions. Errors: `role_exists`.
  result<void> add_role(std::string name) const;
  /// Removes a role, and revokes it from its users.
  result<void> remove_role(std::string name) const;
  /// Grants a permission, replacing the role's permission for the same range.
  result<void> grant(std::string role, permission granted) const;
  /// Revokes the permission for exactly this range. Errors: `not_granted`.
  result<void> revoke(std::string role, key_range keys) const;
  /// Returns the names of all roles.
  result<std::vector<std::string>> roles() const;
  /// Returns a role's permissions.
  result<std::vector<permission>> permissions_of(std::string role) const;

  // -- for servers in a node's process, which use `client::on_behalf_of` --------------------------

  /// Authenticates a user. Takes as long as `password_hash::of`, even if the user doesn't exist.
  /// Errors: `wrong_password`, `auth_disabled`.
  result<principal> check_password(std::string user, std::string_view password) const;
  /// Issues a simple token for a result of `check_password`, valid for `ttl` (up to 30 days). The
  /// cluster stores only the token's hash.
  result<std::string> issue_token(const principal& holder, std::chrono::milliseconds ttl) const;
  /// Extends the token's lifetime to `ttl` from now.
  void prolong_token(std::string_view token, const principal& holder, std::chrono::milliseconds ttl,
                     callback<void> done) const;
  /// Looks up a token. The holder is `proof::invalid` if the token doesn't exist.
  void find_token(std::string_view token, callback<token_state> done) const;

  /// Checks whether `user` has the privilege `needed`. A `local` check times out after one second.
  /// A timeout, like any other failure to read the auth state, is returned as an error, because
  /// auth may be enabled.
  void admit(principal user, clearance needed, read_level level,
             callback<access_status> done) const;
  result<access_status> admit(principal user, clearance needed, read_level level) const;

  /// Decides whether `user` may call a shard set or its entities. This object and its copies
  /// remember a permission until it is revoked.
  void admit_calls(const principal& user, const std::string& set, callback<void> done) const;
  /// Returns whether that permission is remembered. Makes no request.
  bool has_admitted_calls(const principal& user, const std::string& set) const;

private:
  class QUORATE_LOCAL state;
  std::shared_ptr<state> state_;
};

} // namespace quorate
