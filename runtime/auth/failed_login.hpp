// Reports a wrong password to a node's audit trail.
//
// Passwords are hashed outside of the node, which therefore doesn't see a login fail. The caller
// reports the failure as a local auth query with invalid credentials, which every release denies.
#pragma once

#include "messages/auth.hpp"

namespace quorate::auth {

inline constexpr auto failed_login_name = "failed_login";

inline question failed_login_report() {
  return {topic::any_user, failed_login_name, kv::consistency::local};
}

inline bool reports_failed_login(const question& query) {
  return query.subject == topic::any_user && query.name == failed_login_name;
}

} // namespace quorate::auth
