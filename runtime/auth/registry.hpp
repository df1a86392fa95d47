// Users, roles and simple tokens, and whether rights are switched on. Replicated like the store:
// changed by committed entries only, and part of snapshots and of the state's hash.
//
// Thread safety: none. Complexity: O(log users) and the size of what changes; to add or remove
// a role, O(users).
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

/// The name of the user that has to be there, and of the role that allows everything.
inline constexpr const char* root = "root";

struct role {
  std::vector<grant> permissions; ///< Ascending by their keys.
  /// What follows from them: ascending, and no two touch each other.
  std::vector<kv::key_range> readable;
  std::vector<kv::key_range> writable;
  /// Set for a confined role (`kv::own_processes_only_key`): `writable` without the presence
  /// entries.
  std::optional<std::vector<kv::key_range>> writable_if_confined{};
};

struct user {
  std::string hash;                    ///< Of its password; empty: it has none.
  std::uint64_t password_revision = 0; ///< The revision of the rights that gave it that.
  std::vector<std::string> roles;      ///< Ascending.
  /// What follows from them, so that a verdict compares no names.
  std::vector<const role*> resolved_roles{};
  bool is_root = false;
};

struct token {
  std::string user;
  std::uint64_t revision = 0;
  std::uint64_t expires_ms = 0; ///< In log time.
};

class registry {
public:
  registry() = default;
  registry(const registry&) = delete; ///< Users point to its roles.
  registry(registry&&) = default;
  registry& operator=(const registry&) = delete;
  registry& operator=(registry&&) = default;
  ~registry() = default;

  /// `none`, or why nothing has changed. The change has passed `kv::check_rights_change`.
  errc apply(const change& request, std::uint64_t log_time_ms);
  /// Why rights can't be switched on now; `none`: they can.
  errc check_can_enable() const;
  /// Another cluster begins with these users.
  void revoke_all_tokens();
  /// Tokens that somebody else has signed below that revision don't count.
  void raise_revision_to(std::uint64_t revision) noexcept {
    revision_ = std::max(revision_, revision);
  }

  bool enabled() const noexcept {
    return enabled_;
  }
  /// 0: nothing was ever changed.
  std::uint64_t revision() const noexcept {
    return revision_;
  }
  /// Whether a password that was checked at that revision is still the user's, and rights have been
  /// on ever since.
  bool is_login_valid(const std::string& name, std::uint64_t checked_at) const;

  /// Null: there is none.
  const user* find_user(const std::string& name) const;
  const role* find_role(const std::string& name) const;
  const std::map<std::string, user>& users() const noexcept {
    return users_;
  }
  const std::map<std::string, role>& roles() const noexcept {
    return roles_;
  }
  /// The answer, whoever asks.
  result<report> evaluate(const question& query, std::uint64_t log_time_ms) const;

  /// O(1).
  std::uint64_t state_hash() const;
  void save(base::encoder& out) const;
  /// False: `in` says why.
  bool load(base::decoder& in);

private:
  errc set_enabled(bool on);
  errc change_user(const change& request);
  errc change_roles_of_user(const change& request);
  errc add_or_remove_role(const change& request);
  errc change_permissions(const change& request);
  errc store_token(const change& request, std::uint64_t log_time_ms);
  /// Puts that in place of what the name has. False: it is too much, and nothing has changed.
  template <class Record>
  bool replace(std::map<std::string, Record>& records, const std::string& name,
               std::optional<Record> replacement);
  void resolve_roles(user& account) const;
  void set_token(const std::string& hash, std::optional<token> replacement);
  static role make_role(std::vector<grant> permissions);

  bool enabled_ = false;
  std::uint64_t revision_ = 0;
  std::uint64_t enabled_at_ = 0; ///< The revision that has switched them on last.
  std::map<std::string, user> users_;
  std::map<std::string, role> roles_;
  std::map<std::string, token> tokens_; ///< By their hashes.
  std::set<std::pair<std::uint64_t, std::string>> tokens_by_expiry_;
  std::size_t bytes_ = 0;      ///< Of users and roles.
  std::uint64_t hash_sum_ = 0; ///< Of the hashes of all three, modulo 2^64.
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, user> inspect(Inspector& f, user& x) {
  return f.object(x).fields(f.field("hash", x.hash), f.field("since", x.password_revision),
                            f.field("roles", x.roles));
}

template <class Inspector>
inspected<Inspector, role> inspect(Inspector& f, role& x) {
  return f.object(x).fields(f.field("permissions", x.permissions));
}

template <class Inspector>
inspected<Inspector, token> inspect(Inspector& f, token& x) {
  return f.object(x).fields(f.field("user", x.user), f.field("revision", x.revision),
                            f.field("ends_ms", x.expires_ms));
}

} // namespace quorate::auth
