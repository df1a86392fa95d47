// Who a client is, and whether it may ask for what the store doesn't judge by itself.
#include "etcd/rpc/auth/stream_users.hpp"
#include "etcd/rpc/state.hpp"

#include <quorate/error_kind.hpp>

#include <utility>

namespace quorate::etcd {

void calls::admit(const credentials& shown, admission needed, admitted_callback on_admitted) {
  if (needed == admission::login) {
    calls nobody{state_, {proof::none}};
    return on_admitted({}, nobody);
  }
  if (shown.needs_leader && !state_->context->has_leader)
    return on_admitted(refusal(status_code::unavailable, texts::no_leader), *this);
  if (needed == admission::keep_alive && !shown.token.empty())
    return admit_keep_alive(shown, std::move(on_admitted));
  auto who = web::principal_of(shown.from);
  if (needed == admission::member_list)
    return admit_to_member_list(who, std::move(on_admitted));
  const bool is_operator = web::may_operate(shown.from);
  auto& tokens = *state_->context->tokens;
  if (shown.token.empty())
    return clear(std::move(who), needed, is_operator, std::move(on_admitted));
  if (auto holder = tokens.holder_of(shown.token)) {
    holder->needs_rights = who.needs_rights;
    return clear(std::move(*holder), needed, is_operator, std::move(on_admitted));
  }
  tokens.look_up(shown.token,
                 [shared = state_, needs_rights = who.needs_rights, needed, is_operator,
                  on_admitted = std::move(on_admitted)](result<principal> holder) mutable {
                   calls nobody{std::move(shared), {proof::none, {}, 0, true}};
                   if (!holder)
                     return on_admitted(outcome_of(holder.error()), nobody);
                   holder->needs_rights = needs_rights;
                   nobody.clear(std::move(*holder), needed, is_operator, std::move(on_admitted));
                 });
}

void calls::clear(principal who, admission needed, bool is_operator,
                  admitted_callback on_admitted) {
  // Refused here, because a leader of an older release would take it for this node.
  if (who.needs_rights && (who.by == proof::none || who.by == proof::invalid)) {
    calls nobody{state_, who};
    return on_admitted(
      outcome_of(make_error(who.by == proof::none ? errc::no_user : errc::invalid_token)), nobody);
  }
  const bool is_refused_while_off = needed == admission::root_or_operator && !is_operator;
  if (needed == admission::watch || needed == admission::stream)
    return admit_stream(std::move(who), needed, std::move(on_admitted));
  if (needed == admission::by_store || needed == admission::keep_alive
      || who.by == proof::trusted) {
    calls as{state_, std::move(who)};
    return on_admitted(
      is_refused_while_off ? refusal(status_code::permission_denied, texts::forbidden) : outcome{},
      as);
  }
  // While auth is disabled, the store lets no client certificate change users. A client of an
  // external CA may, as in etcd, so it acts anonymously then.
  const bool is_external_change = needed == admission::root_or_operator && is_operator
                                  && who.by == proof::certificate;
  const bool is_for_root = needed == admission::root || needed == admission::root_or_operator;
  const auto level = needed == admission::root_or_operator ? read_level::linearizable
                                                           : read_level::local;
  state_->context->rights.admit(
    who, is_for_root ? clearance::root : clearance::any_user, level,
    [shared = state_, who, is_refused_while_off, is_external_change,
     on_admitted = std::move(on_admitted)](const result<access_status>& found) mutable {
      auto verdict = !found ? outcome_of(found.error())
                     : is_refused_while_off && !found->enabled
                       ? refusal(status_code::permission_denied, texts::forbidden)
                       : outcome{};
      if (is_external_change && found && !found->enabled)
        who = {proof::none};
      calls as{std::move(shared), std::move(who)};
      on_admitted(verdict, as);
    });
}

void calls::admit_stream(principal who, admission needed, admitted_callback on_admitted) {
  const bool is_decided = needed == admission::watch ? who.by != proof::jwt : is_permanent(who);
  if (is_decided) {
    calls as{state_, std::move(who)};
    return on_admitted({}, as);
  }
  authenticate_stream(
    state_->context->rights, who,
    [shared = state_, who, needed,
     on_admitted = std::move(on_admitted)](const result<principal>& user) mutable {
      const bool is_refused = !user && kind_of(user.error().code) == error_kind::unauthorised;
      if (needed == admission::stream && user)
        who = *user;
      else if (needed == admission::watch && user && is_permanent(*user))
        who.by = proof::password; // New watches then need the password only, not the same roles.
      calls as{std::move(shared), std::move(who)};
      // A watch stream reports a refusal for each watch.
      on_admitted(is_refused && needed == admission::stream ? outcome_of(user.error()) : outcome{},
                  as);
    });
}

/// etcd 3.5.24 accepts any keep-alive, so its clients don't log in again when one is refused. Here
/// a keep-alive still needs a user who may write the lease's keys.
void calls::admit_keep_alive(const credentials& shown, admitted_callback on_admitted) {
  const auto admit_as = [shared = state_, token = shown.token,
                         needs_rights = web::principal_of(shown.from).needs_rights,
                         on_admitted = std::move(on_admitted)](result<principal> holder) {
    if (holder && holder->by == proof::invalid && needs_rights)
      holder = make_error(errc::invalid_token);
    auto who = holder.value_or(principal{proof::none});
    who = who.user.empty() ? who : by_name(who);
    who.needs_rights = needs_rights;
    calls as{shared, std::move(who)};
    as.token_ = token;
    on_admitted(holder ? outcome{} : outcome_of(holder.error()), as);
  };
  auto& tokens = *state_->context->tokens;
  if (auto user = tokens.use_for_keep_alive(shown.token))
    return admit_as(principal{proof::password, std::move(*user)});
  if (auto holder = tokens.holder_of(shown.token))
    return admit_as(std::move(*holder));
  tokens.look_up(shown.token, admit_as);
}

/// A client that has shown no certificate where one is asked for gets in only while auth is
/// enabled.
void calls::admit_to_member_list(const principal& who, admitted_callback on_admitted) {
  if (!who.needs_rights) {
    calls as{state_, who};
    return on_admitted({}, as);
  }
  state_->context->rights.admit({}, clearance::any_user, read_level::local,
                                [shared = state_, who, on_admitted = std::move(on_admitted)](
                                  const result<access_status>& auth) mutable {
                                  calls as{std::move(shared), std::move(who)};
                                  on_admitted(!auth ? outcome_of(auth.error())
                                              : auth->enabled
                                                ? outcome{}
                                                : outcome_of(make_error(errc::no_user)),
                                              as);
                                });
}

} // namespace quorate::etcd
