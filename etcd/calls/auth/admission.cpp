// Who a client is, and whether it may ask for what the store doesn't judge by itself.
#include "etcd/calls/state.hpp"

#include <utility>

namespace quorate::etcd {

void calls::admit(const credentials& shown, admission needed, admitted_callback on_admitted) {
  if (shown.needs_leader && !state_->context->has_leader)
    return on_admitted(refusal(status_code::unavailable, texts::no_leader), *this);
  auto who = web::principal_of(shown.from);
  const bool is_operator = web::may_operate(shown.from);
  auto& tokens = *state_->context->tokens;
  if (shown.token.empty() || !state_->context->backend().may_have_rights)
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
  const bool has_verdict = needed == admission::by_store || who.by == proof::trusted
                           || (needed == admission::stream && who.by != proof::jwt);
  if (has_verdict || !state_->context->backend().may_have_rights) {
    calls as{state_, std::move(who)};
    return on_admitted(
      is_refused_while_off ? refusal(status_code::permission_denied, texts::forbidden) : outcome{},
      as);
  }
  const bool is_for_root = needed == admission::root || needed == admission::root_or_operator;
  const auto level = needed == admission::root_or_operator ? read_level::linearizable
                                                           : read_level::local;
  state_->context->rights.admit(
    who, is_for_root ? clearance::root : clearance::any_user, level,
    [shared = state_, who, needed, is_refused_while_off,
     on_admitted = std::move(on_admitted)](const result<access_status>& found) mutable {
      auto verdict = !found ? outcome_of(found.error())
                     : is_refused_while_off && !found->enabled
                       ? refusal(status_code::permission_denied, texts::forbidden)
                       : outcome{};
      if (needed == admission::stream) { // If it is refused, each of its requests will be.
        who.by = found ? proof::password : who.by;
        verdict = {};
      }
      calls as{std::move(shared), std::move(who)};
      on_admitted(verdict, as);
    });
}

} // namespace quorate::etcd
