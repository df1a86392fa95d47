// Users, roles, and their rights for keys (docs/security.md).
//
//   quorate::access_control rights{cluster.client()};
//   rights.add_role("shop");
//   rights.grant("shop", {quorate::access_mode::read_write, quorate::prefix("shop/")});
//   rights.add_user("web");              who shows the certificate of the client `web`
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

enum class access_mode : std::uint8_t { read = 1, write = 2, read_write = 3 };

struct permission {
  access_mode allows = access_mode::read;
  key_range keys{};
};

/// What a process needs to take part in the shards of that name, and to call their holders.
QUORATE_EXPORT std::vector<permission> permissions_for_shards(std::string_view name);
/// What it needs to add jobs to the queue of that name, and to do them.
QUORATE_EXPORT std::vector<permission> permissions_for_queue(std::string_view name);
/// Whether all sets of shards and all queues need this permission: keep it when revoking one of
/// them.
QUORATE_EXPORT bool is_shared_permission(const permission& granted);
/// Whether a role with these permissions may change the presence entries of other users, as those
/// that release 0.3.0 granted for shards and queues may. Granting them again confines the role.
QUORATE_EXPORT bool may_change_other_processes(const std::vector<permission>& role);

/// All that the cluster learns of a password: its bcrypt hash, as etcd keeps it.
class QUORATE_EXPORT password_hash {
public:
  /// Of no password: nobody logs in with it.
  password_hash() = default;

  /// Takes some 60 ms. Errors: `invalid_argument` for more than 72 bytes, or a zero byte.
  static result<password_hash> of(std::string_view password);
  /// One that was made elsewhere, `$2a$10$...`, with a cost of 4 to 15. Errors: `invalid_argument`.
  static result<password_hash> parse(std::string_view text);

  const std::string& text() const noexcept {
    return text_;
  }

private:
  std::string text_;
};

struct access_status {
  bool enabled = false;
  std::uint64_t revision = 0; ///< Rises with each change of users, roles or `enabled`.
};

/// Who may do what isn't about keys.
enum class clearance : std::uint8_t { any_user, root };

struct token_state {
  principal holder{proof::invalid, {}, 0, false};
  std::chrono::milliseconds left{0};
};

/// Nothing is judged until `enable`. Changes take a node's or an operator's certificate or, while
/// rights are on, the role `root`; a user may look at itself and its roles.
///
/// Thread safety: all methods may be called from any thread. Those without a callback wait.
///
/// Errors: those of `client`; `not_authorised`; `unknown_user`, `unknown_role`; `too_many_rights`;
/// `feature_level_too_low` for changes while a member runs an older release.
class QUORATE_EXPORT access_control {
public:
  template <class T>
  using callback = client::callback<T>;

  explicit access_control(client by);

  result<access_status> status(read_level level = read_level::linearizable) const;
  /// Errors: `unknown_user` or `not_granted` unless the user `root` has the role `root`;
  /// `tls_needed`.
  result<void> enable() const;
  /// Ends all tokens.
  result<void> disable() const;

  // -- users --------------------------------------------------------------------------------------

  /// Errors: `user_exists`.
  result<void> add_user(std::string name, const password_hash& password = {}) const;
  /// Ends the user's tokens.
  result<void> set_password(std::string name, const password_hash& password) const;
  /// Errors, here and for `revoke_role` and `remove_role`: `root_needed`.
  result<void> remove_user(std::string name) const;
  result<void> grant_role(std::string user, std::string role) const;
  /// Errors: `not_granted`.
  result<void> revoke_role(std::string user, std::string role) const;
  result<std::vector<std::string>> users() const;
  result<std::vector<std::string>> roles_of(std::string user) const;

  // -- roles: `root` allows everything, and needn't be added ---------------------------------------

  /// Errors: `role_exists`.
  result<void> add_role(std::string name) const;
  result<void> remove_role(std::string name) const;
  /// In place of what the role had for the same range.
  result<void> grant(std::string role, permission what) const;
  /// The range as it was granted. Errors: `not_granted`.
  result<void> revoke(std::string role, key_range keys) const;
  result<std::vector<std::string>> roles() const;
  result<std::vector<permission>> permissions_of(std::string role) const;

  // -- for a server in a node's process, which then asks by `client::on_behalf_of` ------------------

  /// Takes as long as `password_hash::of`, also for a user that doesn't exist. Errors:
  /// `wrong_password`, `rights_disabled`.
  result<principal> check_password(std::string user, std::string_view password) const;
  /// A secret that stands for what `check_password` has returned, for `ttl` of up to 30 days. The
  /// cluster keeps its hash only.
  result<std::string> issue_token(const principal& holder, std::chrono::milliseconds ttl) const;
  /// Gives it `ttl` from now on.
  void prolong_token(std::string_view token, const principal& holder, std::chrono::milliseconds ttl,
                     callback<void> done) const;
  /// The holder is `proof::invalid` if there is no such token.
  void find_token(std::string_view token, callback<token_state> done) const;

  /// Whether that one is let in. A `local` question is given a second, and if nobody answers it,
  /// rights count as off unless this object or a copy has last seen them on.
  void admit(principal who, clearance needed, read_level level, callback<access_status> done) const;
  result<access_status> admit(principal who, clearance needed, read_level level) const;

private:
  class QUORATE_LOCAL state;
  std::shared_ptr<state> state_;
};

} // namespace quorate
