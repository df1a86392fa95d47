// Authenticates clients, and authorizes the requests that the store does not check itself.
#include "service/etcd/rpc/auth/stream_users.hpp"
#include "service/etcd/rpc/state.hpp"

#include <quorate/error_kind.hpp>

#include <utility>

namespace quorate::etcd {

void rpc_service::admit(const credentials& presented, access_check needed,
                        admitted_callback on_admitted) {
  if (needed == access_check::login) {
    rpc_service anonymous{state_, {proof::none}};
    return on_admitted({}, anonymous);
  }
  if (!presented.needs_leader || state_->context->has_leader)
    return authenticate(presented, needed, std::move(on_admitted));
  state_->context->await_leader([shared = state_, presented, needed,
                                 on_admitted = std::move(on_admitted)](const outcome& decision) {
    rpc_service anonymous{shared, {proof::none}};
    if (decision)
      anonymous.authenticate(presented, needed, on_admitted);
    else
      on_admitted(decision, anonymous);
  });
}

void rpc_service::authenticate(const credentials& presented, access_check needed,
                               admitted_callback on_admitted) {
  if (needed == access_check::keep_alive && !presented.token.empty())
    return admit_keep_alive(presented, std::move(on_admitted));
  auto requester = web::principal_of(presented.sender);
  if (needed == access_check::member_list)
    return admit_member_list_rpc(requester, std::move(on_admitted));
  const bool is_operator = web::has_operator_access(presented.sender);
  auto& tokens = *state_->context->tokens;
  if (presented.token.empty())
    return authorize(std::move(requester), needed, is_operator, std::move(on_admitted));
  if (auto holder = tokens.find_cached_principal(presented.token)) {
    holder->needs_rights = requester.needs_rights;
    return authorize(std::move(*holder), needed, is_operator, std::move(on_admitted));
  }
  tokens.fetch_principal(
    presented.token, [shared = state_, needs_rights = requester.needs_rights, needed, is_operator,
                      on_admitted = std::move(on_admitted)](result<principal> holder) mutable {
      rpc_service anonymous{std::move(shared), {proof::none, {}, 0, true}};
      if (!holder)
        return on_admitted(outcome_of(holder.error()), anonymous);
      holder->needs_rights = needs_rights;
      anonymous.authorize(std::move(*holder), needed, is_operator, std::move(on_admitted));
    });
}

void rpc_service::authorize(principal requester, access_check needed, bool is_operator,
                            admitted_callback on_admitted) {
  // Refuse unauthenticated clients here instead of in the store, because a leader of an older
  // release would run the request with this node's privileges.
  if (requester.needs_rights && (requester.by == proof::none || requester.by == proof::invalid)) {
    rpc_service anonymous{state_, requester};
    return on_admitted(outcome_of(make_error(requester.by == proof::none ? errc::unauthenticated
                                                                         : errc::invalid_token)),
                       anonymous);
  }
  const bool is_refused_while_off = needed == access_check::root_or_operator && !is_operator;
  if (needed == access_check::token_checked_per_watch || needed == access_check::token_checked_once)
    return admit_stream(std::move(requester), needed, std::move(on_admitted));
  if (needed == access_check::checked_by_store || needed == access_check::keep_alive
      || requester.by == proof::trusted) {
    rpc_service authorized{state_, std::move(requester)};
    return on_admitted(is_refused_while_off
                         ? error_outcome(status_code::permission_denied, texts::forbidden)
                         : outcome{},
                       authorized);
  }
  // While auth is disabled, the store refuses changes of users from clients with a certificate.
  // etcd allows them, so in that case a client of an external CA is passed on as anonymous.
  const bool is_external_change = needed == access_check::root_or_operator && is_operator
                                  && requester.by == proof::certificate;
  const bool is_for_root = needed == access_check::root || needed == access_check::root_or_operator;
  const auto level = needed == access_check::root_or_operator ? read_level::linearizable
                                                              : read_level::local;
  state_->context->auth.admit(
    requester, is_for_root ? clearance::root : clearance::any_user, level,
    [shared = state_, requester, is_refused_while_off, is_external_change,
     on_admitted = std::move(on_admitted)](const result<access_status>& found) mutable {
      auto decision = !found ? outcome_of(found.error())
                      : is_refused_while_off && !found->enabled
                        ? error_outcome(status_code::permission_denied, texts::forbidden)
                        : outcome{};
      if (is_external_change && found && !found->enabled)
        requester = {proof::none};
      rpc_service authorized{std::move(shared), std::move(requester)};
      on_admitted(decision, authorized);
    });
}

void rpc_service::admit_stream(principal requester, access_check needed,
                               admitted_callback on_admitted) {
  const bool is_decided = needed == access_check::token_checked_per_watch
                            ? requester.by != proof::jwt
                            : survives_auth_changes(requester);
  if (is_decided) {
    rpc_service authorized{state_, std::move(requester)};
    return on_admitted({}, authorized);
  }
  authenticate_stream(
    state_->context->auth, requester,
    [shared = state_, requester, needed,
     on_admitted = std::move(on_admitted)](const result<principal>& user) mutable {
      const bool is_refused = !user && kind_of(user.error().code) == error_kind::unauthorised;
      if (needed == access_check::token_checked_once && user)
        requester = *user;
      else if (needed == access_check::token_checked_per_watch && user
               && survives_auth_changes(*user))
        // Treat the JWT like a password login, so that role changes do not invalidate new watches.
        requester.by = proof::password;
      rpc_service authorized{std::move(shared), std::move(requester)};
      // A watch stream is admitted anyway; it reports the refusal separately for each watch.
      on_admitted(is_refused && needed == access_check::token_checked_once
                    ? outcome_of(user.error())
                    : outcome{},
                  authorized);
    });
}

/// Authorizes a keep-alive stream, tolerating a stale token: etcd 3.5.24 accepts any keep-alive, so
/// its clients don't log in again after a refusal. The token's user must still be allowed to write
/// the lease's keys.
void rpc_service::admit_keep_alive(const credentials& presented, admitted_callback on_admitted) {
  const auto admit_as = [shared = state_, token = presented.token,
                         needs_rights = web::principal_of(presented.sender).needs_rights,
                         on_admitted = std::move(on_admitted)](result<principal> holder) {
    if (holder && holder->by == proof::invalid && needs_rights)
      holder = make_error(errc::invalid_token);
    auto requester = holder.value_or(principal{proof::none});
    requester = requester.user.empty() ? requester : name_only_principal(requester);
    requester.needs_rights = needs_rights;
    rpc_service authorized{shared, std::move(requester)};
    authorized.keep_alive_token_ = token;
    on_admitted(holder ? outcome{} : outcome_of(holder.error()), authorized);
  };
  auto& tokens = *state_->context->tokens;
  if (auto user = tokens.authenticate_keep_alive(presented.token))
    return admit_as(principal{proof::password, std::move(*user)});
  if (auto holder = tokens.find_cached_principal(presented.token))
    return admit_as(std::move(*holder));
  tokens.fetch_principal(presented.token, admit_as);
}

/// Authorizes MemberList. On a port that expects certificates, a client without a certificate is
/// admitted only while auth is enabled.
void rpc_service::admit_member_list_rpc(const principal& requester, admitted_callback on_admitted) {
  if (!requester.needs_rights) {
    rpc_service authorized{state_, requester};
    return on_admitted({}, authorized);
  }
  state_->context->auth.admit({}, clearance::any_user, read_level::local,
                              [shared = state_, requester, on_admitted = std::move(on_admitted)](
                                const result<access_status>& auth) mutable {
                                rpc_service authorized{std::move(shared), requester};
                                on_admitted(!auth ? outcome_of(auth.error())
                                            : auth->enabled
                                              ? outcome{}
                                              : outcome_of(make_error(errc::unauthenticated)),
                                            authorized);
                              });
}

} // namespace quorate::etcd
