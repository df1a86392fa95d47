#include "etcd/rpc/auth/stream_users.hpp"

#include "etcd/rpc/texts.hpp"

#include <utility>

namespace quorate::etcd {

principal by_name(principal who) {
  return {proof::certificate, std::move(who.user), 0, who.needs_rights};
}

bool is_permanent(const principal& who) noexcept {
  return who.by == proof::trusted || who.by == proof::certificate;
}

/// The local replica answers without a leader, but may not know a new user or password yet.
void authenticate_stream(const access_control& rights, const principal& who,
                         std::function<void(const result<principal>&)> done) {
  const auto finish = [who, done = std::move(done)](const result<access_status>& auth) {
    if (!auth)
      return done(auth.error());
    done(auth->enabled ? by_name(who) : who);
  };
  rights.admit(who, clearance::any_user, read_level::local,
               [rights, who, finish](const result<access_status>& auth) {
                 if (who.user.empty() || (auth && auth->enabled))
                   return finish(auth);
                 rights.admit(who, clearance::any_user, read_level::linearizable, finish);
               });
}

bool needs_login(const error& failure) noexcept {
  return failure.code == errc::no_user || failure.code == errc::invalid_token
         || failure.code == errc::outdated_token;
}

outcome outcome_of_open_stream(const error& failure) {
  if (!needs_login(failure))
    return outcome_of(failure);
  return {status_code::unavailable,
          "etcdserver: auth has changed, log in and open the stream again"};
}

} // namespace quorate::etcd
