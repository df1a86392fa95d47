// Messages that change and query users, roles and key permissions. The messages carry only hashes,
// never passwords or tokens.
#pragma once

#include "messages/enum_bounds.hpp"
#include "messages/inspect.hpp"
#include "messages/kv.hpp"
#include "messages/principal.hpp"
#include "messages/txn.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace quorate::auth {

/// The kinds of access that a permission allows, as a bit mask.
enum class mode : std::uint8_t { read = 1, write = 2, read_write = 3 };

struct key_grant {
  mode allowed_access = mode::read;
  kv::key_range keys;
};

/// The kinds of auth change. Each enumerator's comment lists the fields of `change` that the
/// operation uses.
enum class operation : std::uint8_t {
  enable = 1,
  disable,
  add_user,     ///< Uses `user` and `hash`. An empty hash creates a user without a password.
  remove_user,  ///< Uses `user`.
  set_password, ///< Uses `user` and `hash`.
  grant_role,   ///< Uses `user` and `role`.
  revoke_role,  ///< Uses `user` and `role`.
  add_role,     ///< Uses `role`.
  remove_role,  ///< Uses `role`.
  grant_keys,   ///< Uses `role` and `permission`.
  revoke_keys,  ///< Uses `role` and the key range of `permission`.
  /// Stores the `hash` of a simple token that was issued to `user` at auth revision `revision`. The
  /// token is valid for another `ttl_ms`.
  store_token,
};

struct change {
  operation op = operation::enable;
  std::string user{};
  std::string role{};
  std::string hash{};
  key_grant permission{};
  std::uint64_t revision = 0;
  std::uint64_t ttl_ms = 0;
};

/// An auth change within a client session, used both as a request and as a log command. The reply
/// is `kv::change_result`.
struct session_change {
  kv::session_id session{};
  std::uint64_t sequence = 0;
  std::uint64_t ack_below = 0;
  change content;
};

/// The subject of an auth query. Each enumerator's comment lists the fields of `report` that the
/// query fills.
enum class query_kind : std::uint8_t {
  check_authenticated = 1, ///< Only checks that the caller is an authenticated user.
  check_root,              ///< Only checks that the caller has the role `check_root`.
  users,                   ///< Returns all user names in `names`.
  roles,                   ///< Returns all role names in `names`.
  user,                    ///< Returns one user's roles in `names`.
  role,                    ///< Returns one role's `permissions`.
  password, ///< Returns the `hash` of a user's password, or an empty hash if there is no password.
  token,    ///< Looks up a token by its hash, and returns `token_owner` and `remaining_ms`.
};

struct question {
  query_kind subject = query_kind::check_authenticated;
  std::string name{};
  kv::consistency level = kv::consistency::linearizable;
};

struct report {
  bool enabled = false;
  /// The auth revision; increases with every change except token changes.
  std::uint64_t revision = 0;
  std::vector<std::string> names{};
  std::vector<key_grant> permissions{};
  std::string hash{};
  principal token_owner{proof::invalid, {}, 0};
  std::uint64_t remaining_ms = 0;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, key_grant> inspect(Inspector& f, key_grant& x) {
  return f.object(x).fields(f.field("allows", x.allowed_access), f.field("keys", x.keys));
}

template <class Inspector>
inspected<Inspector, change> inspect(Inspector& f, change& x) {
  return f.object(x).fields(f.field("what", x.op), f.field("user", x.user), f.field("role", x.role),
                            f.field("hash", x.hash), f.field("permission", x.permission),
                            f.field("revision", x.revision), f.field("ttl_ms", x.ttl_ms));
}

template <class Inspector>
inspected<Inspector, session_change> inspect(Inspector& f, session_change& x) {
  return f.object(x).fields(f.field("session", x.session), f.field("sequence", x.sequence),
                            f.field("ack_below", x.ack_below), f.field("content", x.content));
}

template <class Inspector>
inspected<Inspector, question> inspect(Inspector& f, question& x) {
  return f.object(x).fields(f.field("about", x.subject), f.field("name", x.name),
                            f.field("level", x.level));
}

template <class Inspector>
inspected<Inspector, report> inspect(Inspector& f, report& x) {
  return f.object(x).fields(f.field("enabled", x.enabled), f.field("revision", x.revision),
                            f.field("names", x.names), f.field("permissions", x.permissions),
                            f.field("hash", x.hash), f.field("holder", x.token_owner),
                            f.field("left_ms", x.remaining_ms));
}

} // namespace quorate::auth

namespace quorate::base {

template <>
struct enum_bounds<auth::mode>
  : contiguous_enum_range<auth::mode, auth::mode::read, auth::mode::read_write> {};

template <>
struct enum_bounds<auth::operation>
  : contiguous_enum_range<auth::operation, auth::operation::enable, auth::operation::store_token> {
};

template <>
struct enum_bounds<auth::query_kind>
  : contiguous_enum_range<auth::query_kind, auth::query_kind::check_authenticated,
                          auth::query_kind::token> {};

} // namespace quorate::base
