// Auth changes, and the authorization of requests (docs/adr/0030).
#include "quorate/endpoint.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/membership/feature_levels.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

void driver::change_rights(request_token token, auth::session_change content,
                           const principal& caller) {
  if (!leads())
    return respond(token, kv::reply{not_leader()});
  if (replica_->state.nodes().feature_level() < auth::feature_level)
    return respond(token, kv::reply{below_level(auth::feature_level, "users and roles")});
  const kv::write_id name{content.session, content.sequence};
  const bool enables = content.content.op == auth::operation::enable
                       && !replica_->state.auth_registry().enabled();
  if (auto refusal = enables ? check_can_enable_auth() : error{}; refusal.code != errc::none)
    return respond(token, kv::reply{std::move(refusal)});
  kv::command decoded;
  decoded.content = content;
  propose(token, name, kv::make_auth_entry(std::move(content)), caller, decoded);
}

/// Requires the user `root` to be applied already, so that every write after the enabling entry
/// carries its principal.
error driver::check_can_enable_auth() const {
  if (const auto code = replica_->state.auth_registry().check_can_enable(); code != errc::none)
    return make_error(code, "Auth can't be enabled without a user root that has the role root.");
  for (const auto& [id, row] : replica_->state.nodes().rows())
    if (membership::supported_level(row.versions) < auth::feature_level)
      return make_error(errc::feature_level_too_low,
                        row.name + " runs a build without auth support: upgrade or remove it.");
  return options_.has_plain_port ? check_auth_without_tls() : error{};
}

// -- auth without TLS -----------------------------------------------------------------------------

/// An exposed node that is down now, and advertises a loopback address, halts when it returns.
error driver::check_auth_without_tls() const {
  const auto exposed = [](const std::string& node) {
    return make_error(errc::tls_needed, "The node " + node
                                          + " is reachable from other machines without TLS. Auth "
                                            "needs TLS, unless all nodes listen on loopback only.");
  };
  if (options_.has_exposed_port)
    return exposed(options_.name);
  constexpr std::uint64_t heartbeats = 3;
  const auto window_ms = std::max(heartbeats * heartbeat_ms(), election_timeout_ms());
  if (const auto address = exposed_peers_.find_since(now_ms_ - std::min(now_ms_, window_ms));
      !address.empty())
    return exposed("at " + address);
  const auto& nodes = replica_->state.nodes();
  for (const auto& [id, row] : nodes.rows()) {
    if (const auto address = parse_endpoint(row.address); address && !is_loopback(*address))
      return exposed(row.name);
    if (membership::supported_level(row.versions) < auth::without_tls_feature_level)
      return make_error(errc::tls_needed, row.name
                                            + " enforces auth only with TLS: upgrade it, or start "
                                              "it without a lower --feature-level.");
  }
  return {};
}

/// Only the leader rejects a sender: a follower may not know yet that auth has been disabled.
bool driver::rejects_exposed_sender(const node_mail& incoming) {
  if (!options_.has_plain_port || !leads() || !replica_->state.auth_registry().enabled()) {
    exposed_peers_.observe(incoming, now_ms_);
    return false;
  }
  const auto* joiner = std::get_if<membership::register_request>(&incoming.message);
  if (incoming.exposed) {
    send(incoming.from, tls_required{marker_.cluster});
  } else if (joiner != nullptr
             && membership::supported_level(joiner->versions) < auth::without_tls_feature_level) {
    membership::register_reply reply;
    reply.refusal = make_error(errc::tls_needed, "Auth is enabled without TLS, which needs feature "
                                                 "level 5 on every node.");
    send(incoming.from, std::move(reply));
  } else {
    return false;
  }
  counters_.count(errc::tls_needed);
  return true;
}

void driver::on(const std::string&, tls_required& m) {
  if (options_.has_exposed_port && (!marker_.cluster || m.cluster == marker_.cluster))
    halt(exposed_port_error());
}

/// Halts a node with an exposed port if auth is enabled. The check runs after the startup replay
/// and while the node leads. At other times the node may be replaying a past period with auth
/// enabled, so it leaves the decision to the leader.
void driver::halt_if_exposed() {
  if (!options_.has_exposed_port || replica_ == nullptr)
    return;
  auto& replaying_to = replica_->replay_end;
  const bool has_replayed = replaying_to && *replaying_to <= replica_->state.applied().index;
  if (has_replayed)
    replaying_to.reset();
  if ((has_replayed || leads()) && replica_->state.auth_registry().enabled())
    halt(exposed_port_error());
}

/// Without TLS, a peer that changes the membership has no certificate to prove its role.
error driver::check_operator(const principal& caller) const {
  if (is_trusted(caller) || replica_ == nullptr || !replica_->state.auth_registry().enabled())
    return {};
  return make_error(errc::no_user, "Auth is enabled, and a client without TLS has no user. Change "
                                   "members with etcdctl as root, or disable auth first.");
}

// -- authorization --------------------------------------------------------------------------------

/// False while the applied state may allow more than the cluster did when this node last served a
/// request: during the replay after a restart, and while a new replica catches up to its own
/// admission, which replays the time before auth was enabled.
bool driver::can_authorize_locally(const principal& caller) const {
  if (is_trusted(caller) || leads())
    return true;
  const auto& state = replica_->state;
  const auto* row = state.nodes().find(marker_.id);
  const bool is_admitted = row != nullptr && row->storage == marker_.storage
                           && state.nodes().role_of(marker_.id) != node_role::outsider
                           && state.nodes().version() > floor_.version;
  if (!is_admitted && !mutated(mutant::new_replica_authorizes_early))
    return false;
  return !replica_->replayed_auth.is_pending(state.applied().index,
                                             replica_->core.current().last.index,
                                             state.auth_registry().enabled())
         || mutated(mutant::restart_forgets_auth_change);
}

bool driver::may_use_session(const principal& caller, kv::session_id session) const {
  const auto* owner = auth::required_session_owner(replica_->state.auth_registry(), caller);
  return owner == nullptr || replica_->state.sessions().belongs_to(session, *owner);
}

/// Authorizes a write before it is proposed. A retry is always allowed, because its session has the
/// cached reply regardless of later auth changes.
///
/// If no auth change is unapplied, every replica would reach the same decision for a single-key
/// write, so the decision is final. Other writes also depend on the keys attached to leases at
/// apply time.
result<driver::allowance> driver::judge_write(const std::optional<kv::write_id>& name,
                                              const kv::command& content, const principal& caller) {
  const auto& state = replica_->state;
  const auto allowed = std::holds_alternative<kv::session_write>(content.content)
                           && replica_->last_auth_change <= state.applied().index
                         ? allowance::for_good
                         : allowance::for_now;
  const bool is_store_write = !std::holds_alternative<auth::session_change>(content.content);
  if (!state.auth_registry().enabled() && is_store_write && !caller.needs_rights)
    return allowed;
  const auto checked = state.authorizer_for(caller).check_command(content);
  if (checked)
    return allowed;
  if (name && state.sessions().belongs_to(name->session, auth::owner_of_new_session(caller))
      && !state.sessions().would_execute(name->session, name->sequence))
    return allowance::for_now;
  counters_.count(checked.error().code);
  return checked.error();
}

result<void> driver::judge_watch(const kv::watch_begin& content) const {
  return replica_->state.authorizer_for(content.caller).check_range(auth::mode::read, content.keys);
}

/// Called after each applied entry, so that a watch gets no event from after it lost its
/// permission.
void driver::follow_rights() {
  const auto now = replica_->state.auth_registry().revision();
  if (std::exchange(replica_->enforced_auth_revision, now) == now)
    return;
  if (!mutated(mutant::watch_outlives_permission))
    watches_.cancel_unauthorized([this](const kv::watch_begin& what) { return judge_watch(what); });
  refuse_polls(); // Workers retry their polls, which are then authorized again.
  // Persist the commit index, so that after a restart without a leader the node enforces the change
  // instead of refusing all local reads.
  if (!mutated(mutant::restart_forgets_auth_change))
    replica_->core.persist_commit();
}

} // namespace quorate::driver
