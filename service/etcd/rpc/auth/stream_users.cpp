#include "service/etcd/rpc/auth/stream_users.hpp"

#include "service/etcd/rpc/texts.hpp"

#include <utility>

namespace quorate::etcd {

principal name_only_principal(principal requester) {
  return {proof::certificate, std::move(requester.user), 0, requester.needs_rights};
}

bool survives_auth_changes(const principal& requester) noexcept {
  return requester.by == proof::trusted || requester.by == proof::certificate;
}

/// Tries the local replica first, which needs no leader. Falls back to a linearizable check,
/// because the replica may not know a new user or password yet.
void authenticate_stream(const access_control& access, const principal& requester,
                         std::function<void(const result<principal>&)> done) {
  const auto finish = [requester, done = std::move(done)](const result<access_status>& auth) {
    if (!auth)
      return done(auth.error());
    done(auth->enabled ? name_only_principal(requester) : requester);
  };
  access.admit(requester, clearance::any_user, read_level::local,
               [access, requester, finish](const result<access_status>& auth) {
                 if (requester.user.empty() || (auth && auth->enabled))
                   return finish(auth);
                 access.admit(requester, clearance::any_user, read_level::linearizable, finish);
               });
}

bool needs_login(const error& failure) noexcept {
  return failure.code == errc::unauthenticated || failure.code == errc::invalid_token
         || failure.code == errc::outdated_token;
}

outcome stream_failure_outcome(const error& failure) {
  if (!needs_login(failure))
    return outcome_of(failure);
  return {status_code::unavailable,
          "etcdserver: auth has changed, log in and open the stream again"};
}

} // namespace quorate::etcd
