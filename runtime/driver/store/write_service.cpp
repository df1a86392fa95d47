#include "runtime/driver/store/write_service.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/commands.hpp"

#include <utility>

namespace quorate::driver {

void write_service::submit(request_token token, const std::optional<kv::write_id>& id,
                           shared_bytes command, const principal& caller,
                           const kv::command& decoded) {
  // Until a leader has applied an entry of its own term, it doesn't know whether auth is enabled.
  const bool needs_auth = !is_trusted(caller);
  if (node_.core().current_status().role != raft::role_kind::leader
      || (needs_auth && !node_.leads()))
    return node_.refuse(token, node_.not_leader());
  // A write that names another user's session has no effect, and must not be treated as a retry of
  // that user's pending write.
  const bool has_session = id && (!needs_auth || auth_.may_use_session(caller, id->session));
  if (has_session && proposer_.join(*id, token))
    return;
  bool is_definitive = false;
  if (needs_auth) {
    const auto approval = auth_.authorize_write(id, decoded, caller);
    if (!approval)
      return node_.refuse(token, approval.error());
    is_definitive = has_session && *approval == auth_service::approval::definitive;
  }
  if (has_session && procedures_.hold_back(token, *id, command, caller))
    return;
  static const principal already_authorized;
  const auto appended = proposer_.append(token, has_session ? id : std::nullopt, std::move(command),
                                         is_definitive ? already_authorized : caller, &decoded);
  if (!appended)
    node_.refuse(token, appended.error());
}

void write_service::submit_auth_change(request_token token, auth::session_change change,
                                       const principal& caller) {
  if (auto refusal = auth_.check_change(change.content); refusal.code != errc::none)
    return node_.refuse(token, std::move(refusal));
  const kv::write_id id{change.session, change.sequence};
  kv::command decoded;
  decoded.content = change;
  submit(token, id, kv::make_auth_entry(std::move(change)), caller, decoded);
}

void write_service::on_applied(const raft::log_position& entry, machine::apply_outcome& outcome) {
  const auto pending = proposer_.on_applied(entry.index);
  if (!pending)
    return;
  const auto token = pending->token;
  // If another leader's entry took this index, the proposed write can never commit.
  if (pending->entry_term != entry.entry_term && !mutated(mutant::answers_by_index_alone))
    proposer_.complete(token, kv::reply{node_.not_leader()});
  else if (auto* opened = std::get_if<kv::session_opened>(&outcome))
    proposer_.complete(token, kv::reply{*opened});
  else if (auto* written = std::get_if<kv::write_result>(&outcome))
    proposer_.complete(token, kv::reply{std::move(*written)});
  else if (auto* changed = std::get_if<kv::change_result>(&outcome))
    proposer_.complete(token, kv::store_reply{std::move(*changed)});
  else if (auto* called = std::get_if<kv::procedure_reply>(&outcome);
           called != nullptr || std::holds_alternative<machine::procedure_outdated>(outcome))
    procedures_.finish_call(token, entry.index, called);
  else
    QUORATE_CHECK(false, "index", entry.index.value);
}

} // namespace quorate::driver
