// Reports a wrong password to a node's audit trail.
//
// Passwords are hashed outside of the node, which therefore doesn't see a login fail. The caller
// reports the failure as a local auth query with invalid credentials, which every release denies.
#pragma once

#include "messages/auth.hpp"

namespace quorate::auth {

inline constexpr auto failed_login_query_name = "failed_login";

inline question make_failed_login_query() {
  return {query_kind::check_authenticated, failed_login_query_name, kv::consistency::local};
}

inline bool is_failed_login_query(const question& query) {
  return query.subject == query_kind::check_authenticated && query.name == failed_login_query_name;
}

} // namespace quorate::auth
