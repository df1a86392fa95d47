// The auth state: users, roles, simple tokens, and whether auth is enabled. It is replicated like
// the store: only committed entries change it, and it is part of snapshots and of the state hash.
//
// Thread safety: not thread-safe. Complexity: O(log users) plus the size of the changed record;
// O(users) to add or remove a role.
#pragma once

#include "messages/auth.hpp"
#include "runtime/base/decoder.hpp"
#include "runtime/base/encoder.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::auth {

/// The name of the mandatory administrator user, and of the role that allows everything.
inline constexpr const char* root = "root";

struct role {
  std::vector<key_grant> permissions; ///< Sorted by key range.
  /// The permissions merged into sorted ranges that neither overlap nor touch.
  std::vector<kv::key_range> readable;
  std::vector<kv::key_range> writable;
  /// The writable ranges, excluding the blanket permission on presence entries. Set only if the
  /// role is confined, meaning that its users may write only their own presence entries. A
  /// permission on `kv::confined_role_marker_key` marks such a role.
  std::optional<std::vector<kv::key_range>> writable_if_confined{};
};

struct user {
  std::string password_hash;           ///< Password hash; empty if the user has no password.
  std::uint64_t password_revision = 0; ///< The auth revision at which the password was set.
  std::vector<std::string> roles;      ///< Sorted by name.
  /// `roles` resolved to pointers, so that authorization needs no lookups by name.
  std::vector<const role*> resolved_roles{};
  bool is_root = false;
};

struct token {
  std::string user;
  std::uint64_t auth_revision = 0;
  /// When the token expires, measured by the timestamps of log entries.
  std::uint64_t expires_ms = 0;
};

class registry {
public:
  registry() = default;
  registry(const registry&) = delete; ///< Not copyable: users hold pointers to roles.
  registry(registry&&) = default;
  registry& operator=(const registry&) = delete;
  registry& operator=(registry&&) = default;
  ~registry() = default;

  /// Applies a change that has passed `kv::check_auth_change`. On an error, nothing changes.
  errc apply(const change& request, std::uint64_t log_time_ms);
  /// Returns the reason why auth can't be enabled now, or `none`.
  errc check_can_enable() const;
  /// Revokes all simple tokens, for example when a new cluster is restored with these users.
  void revoke_all_tokens();
  /// Raises the auth revision, which invalidates all JWTs that were signed at a lower revision.
  void raise_revision_to(std::uint64_t revision) noexcept {
    revision_ = std::max(revision_, revision);
  }

  bool enabled() const noexcept {
    return enabled_;
  }
  /// Returns the auth revision, or 0 if the auth state has never changed.
  std::uint64_t revision() const noexcept {
    return revision_;
  }
  /// Returns whether a login at auth revision `checked_at` is still valid: the password is
  /// unchanged, and auth has not been re-enabled since.
  bool is_login_valid(const std::string& name, std::uint64_t checked_at) const;

  /// `find_user` and `find_role` return null if the name is unknown.
  const user* find_user(const std::string& name) const;
  const role* find_role(const std::string& name) const;
  const std::map<std::string, user>& users() const noexcept {
    return users_;
  }
  const std::map<std::string, role>& roles() const noexcept {
    return roles_;
  }
  /// Evaluates a query. The caller must authorize it first.
  result<report> evaluate(const question& query, std::uint64_t log_time_ms) const;

  /// Returns a hash of the whole auth state in O(1).
  std::uint64_t state_hash() const;
  void save(base::encoder& out) const;
  /// Returns false if the input is invalid; `in` then holds the error.
  bool load(base::decoder& in);

private:
  errc apply_change(const change& request, std::uint64_t log_time_ms);
  void check_invariants() const;
  errc set_enabled(bool on);
  errc change_user(const change& request);
  errc change_roles_of_user(const change& request);
  errc add_or_remove_role(const change& request);
  errc change_permissions(const change& request);
  errc store_token(const change& request, std::uint64_t log_time_ms);
  /// Inserts, replaces or deletes the named record. Returns false, without a change, if that would
  /// exceed a limit.
  template <class Record>
  bool replace_record(std::map<std::string, Record>& records, const std::string& name,
                      std::optional<Record> replacement);
  void resolve_roles(user& account) const;
  void set_token(const std::string& hash, std::optional<token> replacement);
  static role make_role(std::vector<key_grant> permissions);

  bool enabled_ = false;
  std::uint64_t revision_ = 0;
  std::uint64_t enabled_at_revision_ = 0; ///< The auth revision at which auth was last enabled.
  std::map<std::string, user> users_;
  std::map<std::string, role> roles_;
  std::map<std::string, token> tokens_; ///< Keyed by token hash.
  std::set<std::pair<std::uint64_t, std::string>> tokens_by_expiry_;
  std::size_t encoded_bytes_ = 0; ///< Encoded size of all users and roles.
  std::uint64_t hash_sum_ = 0;    ///< Sum of the hashes of all records, modulo 2^64.
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, user> inspect(Inspector& f, user& x) {
  return f.object(x).fields(f.field("hash", x.password_hash), f.field("since", x.password_revision),
                            f.field("roles", x.roles));
}

template <class Inspector>
inspected<Inspector, role> inspect(Inspector& f, role& x) {
  return f.object(x).fields(f.field("permissions", x.permissions));
}

template <class Inspector>
inspected<Inspector, token> inspect(Inspector& f, token& x) {
  return f.object(x).fields(f.field("user", x.user), f.field("revision", x.auth_revision),
                            f.field("ends_ms", x.expires_ms));
}

} // namespace quorate::auth
