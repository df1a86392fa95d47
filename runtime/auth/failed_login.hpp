// Reports a wrong password to a node's audit trail.
//
// Passwords are verified outside of the node, so the node never sees a login fail. To get the
// failure audited, the verifier sends the node a local auth query with invalid credentials. Nodes
// of every release deny such a query.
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
