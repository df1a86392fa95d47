#include "runtime/driver/store/auth_service.hpp"

#include "quorate/endpoint.hpp"
#include "quorate/internal/addresses.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

// -- authorization --------------------------------------------------------------------------------

bool auth_service::can_authorize_locally(const principal& caller) const {
  if (is_trusted(caller) || node_.leads())
    return true;
  if (!node_.has_applied_admission() && !mutated(mutant::new_replica_authorizes_early))
    return false;
  const auto& state = node_.state();
  const bool is_replaying = node_.local_replica().startup_auth_replay.has_unapplied_change(
    state.applied().index, node_.core().current_status().last_log_position.index,
    state.auth_registry().enabled());
  return !is_replaying || mutated(mutant::restart_forgets_auth_change);
}

bool auth_service::may_use_session(const principal& caller, kv::session_id session) const {
  const auto* owner = auth::required_session_owner(node_.state().auth_registry(), caller);
  return owner == nullptr || node_.state().sessions().is_owned_by_user(session, *owner);
}

result<auth_service::approval> auth_service::authorize_write(const std::optional<kv::write_id>& id,
                                                             const kv::command& command,
                                                             const principal& caller) {
  const auto& state = node_.state();
  // If no auth change is unapplied, every replica would reach the same decision for a single-key
  // write. Other writes also depend on the keys that are attached to leases at apply time.
  const bool is_definitive = std::holds_alternative<kv::session_write>(command.content)
                             && last_proposed_change_ <= state.applied().index;
  const auto approved = is_definitive ? approval::definitive : approval::provisional;
  const bool is_store_write = !std::holds_alternative<auth::session_change>(command.content);
  if (!state.auth_registry().enabled() && is_store_write && !caller.needs_rights)
    return approved;
  const auto allowed = state.authorizer_for(caller).check_command(command);
  if (allowed)
    return approved;
  if (id && state.sessions().is_owned_by_user(id->session, auth::owner_of_new_session(caller))
      && !state.sessions().would_execute(id->session, id->sequence))
    return approval::provisional;
  node_.count_refusal(allowed.error().code);
  return allowed.error();
}

/// Refuses a membership change or leadership transfer from an untrusted caller while auth is
/// enabled. Without TLS, the caller has no certificate to prove that it is an operator.
error auth_service::check_operator(const principal& caller) const {
  if (is_trusted(caller) || !node_.has_log() || !node_.state().auth_registry().enabled())
    return {};
  return make_error(errc::unauthenticated,
                    "Auth is enabled, and a client without TLS has no user. Change "
                    "members with etcdctl as root, or disable auth first.");
}

// -- auth changes ---------------------------------------------------------------------------------

error auth_service::check_change(const auth::change& change) const {
  if (!node_.leads())
    return node_.not_leader();
  const auto& state = node_.state();
  const bool enables = change.op == auth::operation::enable && !state.auth_registry().enabled();
  return enables ? check_can_enable() : error{};
}

/// Returns an error if auth can't be enabled now. The entry that creates the user `root` must
/// already be applied, which ensures that every write after the enabling entry records its caller.
error auth_service::check_can_enable() const {
  if (const auto code = node_.state().auth_registry().check_can_enable(); code != errc::none)
    return make_error(code, "Auth can't be enabled without a user root that has the role root.");
  return check_no_port_is_exposed();
}

bool auth_service::take_applied_change() noexcept {
  const auto current = node_.state().auth_registry().revision();
  return std::exchange(seen_revision_, current) != current;
}

void auth_service::on_log_dropped() noexcept {
  seen_revision_ = 0;
  last_proposed_change_ = {};
}

// -- exposed ports --------------------------------------------------------------------------------

/// This check misses an exposed node that is down and advertises a loopback address. Such a node
/// halts when it returns.
error auth_service::check_no_port_is_exposed() const {
  const bool has_tls = !node_.settings().has_plaintext_port;
  const auto exposed = [has_tls](const std::string& node) {
    if (has_tls)
      return make_error(errc::tls_needed,
                        "The node " + node
                          + " has one CA for peers and clients, so clients could bypass auth. "
                          + shared_ca_remedy);
    return make_error(errc::tls_needed, "The node " + node
                                          + " is reachable from other machines without TLS. Auth "
                                            "needs TLS, unless all nodes listen on loopback only.");
  };
  if (node_.settings().has_exposed_port)
    return exposed(node_.settings().name);
  constexpr std::uint64_t heartbeats = 3;
  const auto window_ms = std::max(heartbeats * node_.heartbeat_ms(), node_.election_timeout_ms());
  const auto since_ms = node_.now_ms() - std::min(node_.now_ms(), window_ms);
  if (const auto address = exposed_peers_.find_peer_seen_since(since_ms); !address.empty())
    return exposed("at " + address);
  if (has_tls)
    return {};
  for (const auto& [id, row] : node_.state().nodes().rows())
    if (const auto address = parse_endpoint(row.address); address && !is_loopback(*address))
      return exposed(row.name);
  return {};
}

/// Returns true, and notifies the sender, if auth is enabled and the sender has an exposed port.
/// Only the leader rejects senders, because a follower may not know yet that auth has been
/// disabled.
bool auth_service::reject_if_exposed(const node_mail& incoming) {
  if (!node_.leads() || !node_.state().auth_registry().enabled()) {
    exposed_peers_.record_message_sender(incoming, node_.now_ms());
    return false;
  }
  if (!incoming.exposed)
    return false;
  node_.send(incoming.from, tls_required{node_.cluster()});
  node_.count_refusal(errc::tls_needed);
  return true;
}

/// Checks once after the startup replay, and while the node leads. At other times the node may be
/// replaying a past period with auth enabled, so it leaves the decision to the leader.
bool auth_service::detect_exposed_port() {
  if (!node_.settings().has_exposed_port || !node_.has_log())
    return false;
  auto& replay_end = node_.local_replica().startup_commit_index;
  const bool has_replayed = replay_end && *replay_end <= node_.state().applied().index;
  if (has_replayed)
    replay_end.reset();
  return (has_replayed || node_.leads()) && node_.state().auth_registry().enabled();
}

} // namespace quorate::driver
