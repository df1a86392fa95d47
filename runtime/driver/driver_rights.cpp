// Rights: their changes, and where requests are judged by them (docs/adr/0030).
#include "runtime/driver/driver.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/membership/feature_levels.hpp"

#include <utility>

namespace quorate::driver {

void driver::change_rights(request_token token, rights::session_change what, const principal& by) {
  if (!leads())
    return answer(token, kv::reply{not_leader()});
  if (replica_->state.nodes().feature_level() < rights::feature_level)
    return answer(token, kv::reply{below_level(rights::feature_level, "users and roles")});
  const kv::write_name name{what.session, what.sequence};
  const bool enables = what.content.what == rights::verb::enable
                       && !replica_->state.rights().enabled();
  if (auto why = enables ? refusal_to_enable() : error{}; why.code != errc::none)
    return answer(token, kv::reply{std::move(why)});
  kv::command judged;
  judged.content = what;
  propose(token, name, kv::make_rights_entry(std::move(what)), by, judged);
}

/// The user `root` is applied before the entry is made, so all writes behind that have a principal.
error driver::refusal_to_enable() const {
  if (const auto code = replica_->state.rights().refusal_to_enable(); code != errc::none)
    return make_error(code, "Rights are switched on when there is a user root with the role root.");
  if (options_.has_plain_port)
    return make_error(errc::tls_needed);
  for (const auto& [id, row] : replica_->state.nodes().rows())
    if (membership::known_level(row.versions) < rights::feature_level)
      return make_error(errc::feature_level_too_low,
                        row.name + " runs a build that knows no rights: upgrade or remove it.");
  return {};
}

bool driver::may_use_session(const principal& by, kv::session_id session) const {
  const auto* owner = rights::session_owner(replica_->state.rights(), by);
  return owner == nullptr || replica_->state.sessions().belongs_to(session, *owner);
}

/// Before the log. A repetition passes, because its session has the answer, whatever has become of
/// the rights since.
///
/// An entry is applied behind exactly what the log has before it now. So where no change of rights
/// is among that, the verdict on a write of one key is already that of every replica. Others also
/// depend on what hangs on leases by then.
result<driver::allowance> driver::judge_write(const std::optional<kv::write_name>& name,
                                              const kv::command& what, const principal& by) {
  const auto& state = replica_->state;
  const auto allowed = std::holds_alternative<kv::session_write>(what.content)
                           && replica_->last_rights_change <= state.applied().index
                         ? allowance::for_good
                         : allowance::for_now;
  const bool is_of_store = !std::holds_alternative<rights::session_change>(what.content);
  if (!state.rights().enabled() && is_of_store && !by.needs_rights)
    return allowed;
  const auto may = state.judge_of(by).command(what);
  if (may)
    return allowed;
  if (name && state.sessions().belongs_to(name->session, rights::owner_for(by))
      && !state.sessions().would_execute(name->session, name->sequence))
    return allowance::for_now;
  counters_.count(may.error().code);
  return may.error();
}

result<void> driver::judge_watch(const kv::watch_begin& what) const {
  return replica_->state.judge_of(what.by).keys(rights::mode::read, what.keys);
}

/// Behind each entry, so that a watch gets no event from after its right was lost.
void driver::follow_rights() {
  const auto now = replica_->state.rights().revision();
  if (std::exchange(replica_->judged_rights, now) != now)
    watches_.end_refused([this](const kv::watch_begin& what) { return judge_watch(what); });
}

} // namespace quorate::driver
