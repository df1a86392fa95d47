// Users, roles, and their rights for keys: what changes them, and what is asked of them. All of it
// needs feature level 4. No password and no token is ever among it, only their hashes.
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

inline constexpr std::uint16_t feature_level = 4;
/// Builds from this level on also enforce auth without TLS, and report an exposed port.
inline constexpr std::uint16_t without_tls_feature_level = 5;

/// Bits.
enum class mode : std::uint8_t { read = 1, write = 2, read_write = 3 };

struct grant {
  mode allows = mode::read;
  kv::key_range keys;
};

/// With the fields of `change` that each one has.
enum class operation : std::uint8_t {
  enable = 1,
  disable,
  add_user,     ///< `user`, `hash`; without a hash, it has no password.
  remove_user,  ///< `user`.
  set_password, ///< `user`, `hash`.
  grant_role,   ///< `user`, `role`.
  revoke_role,  ///< `user`, `role`.
  add_role,     ///< `role`.
  remove_role,  ///< `role`.
  grant_keys,   ///< `role`, `permission`.
  revoke_keys,  ///< `role`, the keys of `permission`.
  store_token,  ///< `hash` of a simple token of `user` since `revision`, for `ttl_ms` from now on.
};

struct change {
  operation op = operation::enable;
  std::string user{};
  std::string role{};
  std::string hash{};
  grant permission{};
  std::uint64_t revision = 0;
  std::uint64_t ttl_ms = 0;
};

/// A request, and the command of its entry. Answered by `kv::change_result`.
struct session_change {
  kv::session_id session{};
  std::uint64_t sequence = 0;
  std::uint64_t ack_below = 0;
  change content;
};

/// With the fields of `report` that answer it.
enum class topic : std::uint8_t {
  any_user = 1, ///< Nothing: it is refused unless a user asks,
  root,         ///< or one with the role `root`.
  users,        ///< `names`.
  roles,        ///< `names`.
  user,         ///< `names` of its roles.
  role,         ///< `permissions`.
  password,     ///< `hash` of that user; empty: there is no such password.
  token,        ///< `holder` of the token of that hash, and `left_ms`.
};

struct question {
  topic subject = topic::any_user;
  std::string name{};
  kv::consistency level = kv::consistency::linearizable;
};

struct report {
  bool enabled = false;
  std::uint64_t revision = 0; ///< Of the rights: rises with each change but that of a token.
  std::vector<std::string> names{};
  std::vector<grant> permissions{};
  std::string hash{};
  principal holder{proof::invalid, {}, 0};
  std::uint64_t remaining_ms = 0;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, grant> inspect(Inspector& f, grant& x) {
  return f.object(x).fields(f.field("allows", x.allows), f.field("keys", x.keys));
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
                            f.field("hash", x.hash), f.field("holder", x.holder),
                            f.field("left_ms", x.remaining_ms));
}

} // namespace quorate::auth

namespace quorate::base {

template <>
struct enum_bounds<auth::mode>
  : enum_between<auth::mode, auth::mode::read, auth::mode::read_write> {};

template <>
struct enum_bounds<auth::operation>
  : enum_between<auth::operation, auth::operation::enable, auth::operation::store_token> {};

template <>
struct enum_bounds<auth::topic>
  : enum_between<auth::topic, auth::topic::any_user, auth::topic::token> {};

} // namespace quorate::base
