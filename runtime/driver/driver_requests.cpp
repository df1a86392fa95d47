// Requests from clients and operators, and the node's status.
#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/tables/metrics.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/validation.hpp"
#include "runtime/machine/memory.hpp"
#include "runtime/membership/answers/replies.hpp"
#include "runtime/membership/labels.hpp"
#include "runtime/raft/configurations.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

// -- clients --------------------------------------------------------------------------------------

void driver::request(request_token token, kv::request content, const principal& caller) {
  if (!is_active())
    return respond(token, kv::reply{make_error(errc::node_halted)});
  const auto size_limits = replica_ == nullptr || has_history() ? kv::size_limits{}
                                                                : kv::legacy_size_limits;
  kv::command decoded; // Decoded only for a write that needs authorization.
  if (auto fits = kv::check_request(content, size_limits, is_trusted(caller) ? nullptr : &decoded);
      !fits)
    return respond(token, kv::reply{fits.error()});
  if (replica_ == nullptr || departed())
    return respond(token, kv::reply{not_leader()});
  if (auto* query = std::get_if<kv::read_request>(&content))
    return read(token, std::move(*query), caller);
  auto* write = std::get_if<kv::write_request>(&content);
  if (write == nullptr)
    return propose(token, std::nullopt, kv::make_open_session(), caller, decoded);
  const auto name = kv::write_id_of(write->command);
  propose(token, name, std::move(write->command), caller, decoded);
}

/// `decoded` is the decoded `command`. It is unused for a trusted caller.
void driver::propose(request_token token, const std::optional<kv::write_id>& name,
                     shared_bytes command, const principal& caller, const kv::command& decoded) {
  // Until a leader has applied an entry of its own term, it doesn't know whether auth is enabled.
  const bool needs_authorization = !is_trusted(caller);
  if (replica_->core.current().role != raft::role_kind::leader || (needs_authorization && !leads()))
    return respond(token, kv::reply{not_leader()});
  // A write in another user's session has no effect, and must not join that user's pending write.
  const bool is_named = name && (!needs_authorization || may_use_session(caller, name->session));
  if (is_named && replica_->writes.join(*name, token))
    return;
  bool is_final = false;
  if (needs_authorization) {
    const auto decision = judge_write(name, decoded, caller);
    if (!decision)
      return respond(token, kv::reply{decision.error()});
    is_final = is_named && *decision == allowance::for_good;
  }
  if (is_named && hold_back(token, *name, command, caller))
    return;
  static const principal already_authorized;
  const auto at = append(token, is_named ? name : std::nullopt, std::move(command),
                         is_final ? already_authorized : caller);
  if (!at)
    respond(token, kv::reply{at.error()});
}

/// Appends the command to the log. On success, `token` gets its reply when the entry is applied.
result<log_index> driver::append(request_token token, const std::optional<kv::write_id>& name,
                                 shared_bytes command, const principal& caller) {
  auto refusal = check_disk_space();
  if (refusal.code == errc::none)
    refusal = machine::check_memory_limit(replica_->state, command, options_.memory_limit_bytes);
  if (refusal.code != errc::none) {
    counters_.count(refusal.code);
    return refusal;
  }
  const bool changes_rights = kv::is_auth_change(command);
  if (!is_trusted(caller) && replica_->state.auth_registry().revision() != 0)
    command = kv::with_principal(caller, command);
  auto position = replica_->core.propose({std::move(command)}, log_time_ms());
  if (!position)
    return position.error();
  if (changes_rights)
    replica_->last_auth_change = position->index;
  replica_->writes.add(*position, name, token);
  return position->index;
}

/// Returns the error for proposals while disk space is low, or `none`.
error driver::check_disk_space() const {
  if (space_.all_have_enough() || mutated(mutant::full_leader_proposes))
    return {};
  const auto& active = replica_->core.active_config();
  const bool committable = space_.quorum_has_enough(active, marker_.id);
  if (committable && space_.local() == disk_room::enough)
    return {};
  if (committable && !successors(true).empty())
    return make_error(errc::transfer_in_progress); // Leadership moves to a peer with space.
  return space_.full_error(active, marker_.id, replica_->state.nodes());
}

void driver::read(request_token token, kv::read_request content, const principal& caller) {
  if (content.level == kv::consistency::local && !can_authorize_locally(caller))
    return respond(token, kv::reply{not_leader()});
  if (content.level == kv::consistency::local && replica_->state.is_applying())
    return replica_->reads.postpone(client_read{token, std::move(content.key), caller});
  if (content.level == kv::consistency::local)
    return respond(token, look_up(content.key, caller));
  if (const auto until_ms = replica_->read_lease_expiry_ms(); now_ms_ < until_ms) {
    send_reply({token, look_up(content.key, caller), until_ms});
    return;
  }
  await_read(token, client_read{token, std::move(content.key), caller});
}

kv::reply driver::look_up(const std::string& key, const principal& caller) const {
  if (!is_trusted(caller))
    if (const auto allowed = replica_->state.authorizer_for(caller).check_key(auth::mode::read,
                                                                              key);
        !allowed)
      return allowed.error();
  return replica_->state.store().get(key);
}

/// Starts a read-index round. The read is served once the confirmed index is applied.
void driver::await_read(request_token token, pending_read content) {
  if (!options_.follower_reads && replica_->core.current().role != raft::role_kind::leader)
    return respond(token, kv::reply{not_leader()});
  const auto read = replica_->reads.next_token();
  if (auto taken = replica_->core.read_index(read); !taken)
    return respond(
      token, kv::reply{taken.error().code == errc::not_leader ? not_leader() : taken.error()});
  replica_->reads.add(read, std::move(content));
}

void driver::serve(const std::vector<pending_read>& reads) {
  std::vector<std::string_view> keys;
  for (const auto& pending : reads)
    if (const auto* one_key = std::get_if<client_read>(&pending))
      keys.push_back(one_key->key);
  if (keys.size() > 1)
    replica_->state.store().prefetch(keys, true);
  for (const auto& pending : reads)
    std::visit([this](const auto& each) { serve(each); }, pending);
}

void driver::serve(const client_read& content) {
  respond(content.token, look_up(content.key, content.caller));
}

void driver::serve(const join_confirmation& confirmation) {
  // A pending admission already relies on the node's log: the node may have acknowledged the first
  // entries and crashed before the rest arrived. Don't reply; the node will retry.
  if (raft::has_replica(replica_->core.active_config(), confirmation.request.from)
      && replica_->state.nodes().role_of(confirmation.request.from.id) == node_role::outsider
      && !mutated(mutant::confirms_against_admission))
    return;
  auto reply = membership::make_join_reply(replica_->state.nodes(), confirmation.request,
                                           marker_.id);
  reply.confirmed = true;
  reply.leader_term = replica_->core.current().current_term;
  reply.applied = replica_->state.applied();
  send(confirmation.reply_to, std::move(reply));
}

// -- replies --------------------------------------------------------------------------------------

void driver::respond(request_token token, reply_body body) {
  if (replica_ != nullptr)
    for (const auto other : replica_->writes.take_retries(token))
      send_reply({other, body, 0});
  send_reply({token, std::move(body), 0});
}

/// Grows the vector in large steps, because replies come in bursts and are expensive to move.
void driver::send_reply(reply response) {
  constexpr std::size_t initial_capacity = 64;
  auto& all = effects_.replies;
  if (all.size() == all.capacity())
    all.reserve(std::max(initial_capacity, 4 * all.size()));
  all.push_back(std::move(response));
}

/// Fails a pending read. A join confirmation needs no reply, because the node retries.
void driver::fail(const pending_read& content, error reason) {
  if (const auto* watch = std::get_if<kv::pending_watch>(&content))
    watches_.refuse(*watch, reason);
  else if (const auto* read = std::get_if<client_read>(&content))
    respond(read->token, kv::reply{std::move(reason)});
  else if (const auto* query = std::get_if<store_read>(&content))
    respond(query->token, kv::reply{std::move(reason)});
  else if (const auto* kept = std::get_if<pending_keep_alive>(&content))
    respond(kept->token, kv::reply{std::move(reason)});
}

/// Fails pending writes and reads with the given codes. The next leader may still commit the
/// writes. If `reads` is `none`, reads stay pending until the Raft core fails them.
void driver::fail_pending_requests(errc writes, errc reads) {
  if (replica_ == nullptr)
    return;
  for (const auto& [index, waiting] : replica_->writes)
    respond(waiting.token, kv::reply{make_error(writes)});
  replica_->writes.clear();
  if (const auto transfer = std::exchange(replica_->transfer, {}))
    respond(transfer->token, ops::transfer_reply{not_leader(), {}});
  if (reads == errc::none)
    return;
  for (const auto& waiting : std::exchange(archive_work_->reads, {}))
    respond(waiting.token, kv::reply{make_error(reads)});
  for (const auto& waiting : replica_->reads.take_unconfirmed())
    fail(waiting, make_error(reads));
  for (const auto& waiting : replica_->reads.take_confirmed())
    fail(waiting, make_error(reads));
}

void driver::fail_confirmed_reads() {
  for (const auto& waiting : replica_->reads.take_confirmed())
    fail(waiting, not_leader());
}

error driver::not_leader() const {
  if (!marker_.id)
    return make_error(errc::unprovisioned);
  auto out = make_error(errc::not_leader);
  out.leader = replica_ != nullptr ? replica_->core.current().leader : outsider_.view().leader;
  if (out.leader == marker_.id)
    out.leader = node_id{}; // This node is elected, but can't serve requests yet.
  if (!out.leader)
    return make_error(errc::no_leader);
  out.leader_address = address_of(out.leader);
  if (replica_ == nullptr)
    outsider_.redirect_if_leader_down(out, marker_.id);
  return out;
}

// -- request forwarding ---------------------------------------------------------------------------

error driver::check_forwarding(const std::string& to, wire::peer_role role) const {
  if (!marker_.id)
    return make_error(errc::unprovisioned);
  const bool trusts = replica_ == nullptr && role != wire::peer_role::client;
  if (trusts || knows_address(to))
    return {};
  return make_error(errc::unreachable,
                    options_.name + " knows no node of its cluster at " + to + '.');
}

bool driver::knows_address(const std::string& address) const {
  if (replica_ == nullptr)
    return outsider_.knows_address(address);
  const auto& heard = replica_->addresses;
  if (std::any_of(heard.begin(), heard.end(), [&](const auto& x) { return x.second == address; }))
    return true;
  const auto& rows = replica_->state.nodes().rows();
  return std::any_of(rows.begin(), rows.end(),
                     [&](const auto& x) { return x.second.address == address; });
}

// -- operators ------------------------------------------------------------------------------------

void driver::request(request_token token, membership::reconfigure_request content,
                     const principal& caller) {
  if (!is_active())
    return respond(token, membership::reconfigure_reply{make_error(errc::node_halted), false, {}});
  if (!leads())
    return respond(token, membership::reconfigure_reply{not_leader(), false, {}});
  if (auto refusal = check_operator(caller); refusal.code != errc::none)
    return respond(token, membership::reconfigure_reply{std::move(refusal), false, {}});
  effects_.controller.push_back(membership::intent_received{token, std::move(content)});
}

void driver::request(request_token token, ops::question question) {
  if (!is_active())
    return respond(token, membership::reject_query(question, make_error(errc::node_halted)));
  if (!leads())
    return respond(token, membership::reject_query(question, not_leader()));
  membership::question_received received{token, std::move(question), {}};
  if (const auto* health = std::get_if<ops::health_request>(&received.what)) {
    auto seen = probe_replication(*health);
    if (!seen)
      return respond(token, membership::reject_query(received.what, seen.error()));
    received.log = std::move(seen).value();
  }
  effects_.controller.push_back(std::move(received));
}

void driver::request(request_token token, membership::provision_request wanted) {
  if (!is_active())
    return respond(token, ops::provision_reply{halted_, false, {}});
  if (marker_.id && !(solo_bootstrap_ && solo_bootstrap_->is_writing()))
    return respond(token, ops::provision_reply{{}, false, marker_.cluster});
  if (options_.versions.kind == node_kind::worker)
    return respond(token, ops::provision_reply{make_error(errc::is_worker), false, {}});
  if (!solo_bootstrap_ && (group_bootstrap_.has_list() || group_bootstrap_.has_undecided_entry())) {
    auto reason = group_bootstrap_.wait_reason();
    if (reason.code == errc::none)
      reason = make_error(errc::peer_has_cluster);
    return respond(token, ops::provision_reply{std::move(reason), false, {}});
  }
  if (!solo_bootstrap_)
    start_solo_bootstrap(std::move(wanted));
  solo_bootstrap_->add_caller(token);
}

// -- observers ------------------------------------------------------------------------------------

const raft::core* driver::consensus() const noexcept {
  return replica_ != nullptr ? &replica_->core : nullptr;
}

const machine::machine* driver::state() const noexcept {
  return replica_ != nullptr ? &replica_->state : nullptr;
}

node_id driver::leader() const noexcept {
  if (!is_active())
    return {};
  if (replica_ != nullptr)
    return replica_->core.current().leader;
  return outsider_.leader(now_ms_);
}

ops::node_status driver::status() const {
  ops::node_status out;
  out.id = marker_.id;
  out.name = options_.name;
  out.address = options_.address;
  out.cluster = marker_.cluster;
  out.cluster_name = marker_.id ? options_.cluster_name : "";
  out.position = "unprovisioned";
  out.leader = leader();
  out.version = outsider_.view().version;
  out.halted = halted();
  out.room = space_.local();
  out.counters = counters_.table();
  procedures_.add_counters(out.counters);
  if (marker_.id)
    out.position = outsider_.view().own ? to_string(membership::position_of(*outsider_.view().own))
                                        : "unknown";
  if (replica_ == nullptr)
    return out;
  const auto now = replica_->core.current();
  const auto& state = replica_->state;
  out.position = to_string(state.nodes().position_of(marker_.id));
  out.has_log = true;
  out.leads = leads();
  out.current_term = now.current_term;
  out.commit = now.commit;
  out.applied = state.applied().index;
  out.first = now.first;
  out.snapshot = now.snapshot;
  out.snapshot_under_way = state.is_snapshotting() || writes_.is_writing_snapshot();
  out.version = state.nodes().version();
  out.store = state.store().current();
  out.keys = state.store().size();
  out.state_hash = state.state_hash();
  using base::metric;
  add(out.counters, metric::rights_enabled, state.auth_registry().enabled() ? 1U : 0U);
  add(out.counters, metric::memory_bytes, machine::memory_bytes(state));
  add(out.counters, metric::kv_bytes, state.store().bytes());
  add(out.counters, metric::kv_puts_total, state.store().puts());
  add(out.counters, metric::kv_erasures_total, state.store().erasures());
  if (state.store().has_history()) {
    add(out.counters, metric::kv_history_bytes, state.store().history_bytes());
    add(out.counters, metric::kv_history_disk_bytes, archive_.bytes());
    add(out.counters, metric::kv_history_events,
        state.store().events().end() - state.store().events().first());
    add(out.counters, metric::kv_history_limit_bytes, history_limit_bytes());
    const auto readable = std::max<std::uint64_t>(state.store().retained_from().value, 1);
    add(out.counters, metric::kv_readable_revision, readable);
    add(out.counters, metric::kv_leases, state.store().leases().size());
    add(out.counters, metric::kv_watches, watches_.size());
  }
  count_queues(out.counters);
  add(out.counters, metric::memory_limit_bytes, options_.memory_limit_bytes);
  const auto& counts = replica_->core.counts();
  add(out.counters, metric::elections_total, counts.elections);
  add(out.counters, metric::leaderships_total, counts.leaderships);
  add(out.counters, metric::proposals_total, counts.proposals);
  add(out.counters, metric::proposals_refused_total, counts.proposals_refused);
  add(out.counters, metric::messages_dropped_total, counts.messages_dropped);
  add(out.counters, metric::floor_refusals_total, counts.floor_refusals);
  add(out.counters, metric::snapshots_installed_total, counts.snapshots_installed);
  return out;
}

/// Only the leader's nodes config is known to be current, so other nodes reply with a leader hint.
ops::nodes_reply driver::nodes() const {
  ops::nodes_reply out;
  if (!leads()) {
    out.refusal = not_leader();
    return out;
  }
  const auto& nodes = replica_->state.nodes();
  out.nodes = applied_nodes();
  out.nodes.history.assign(nodes.history().begin(), nodes.history().end());
  return out;
}

nodes_view driver::applied_nodes() const {
  nodes_view out;
  if (replica_ == nullptr)
    return out;
  const auto& nodes = replica_->state.nodes();
  out.version = nodes.version();
  out.leader = replica_->core.current().leader;
  out.cluster_name = nodes.identity().name;
  out.cluster = nodes.identity().cluster;
  out.policy = nodes.policy();
  out.joint = nodes.joint();
  out.pause = nodes.pause();
  out.log_time_ms = leads() ? log_time_ms() : replica_->state.log_time_ms();
  for (const auto& [id, row] : nodes.rows())
    out.rows.push_back({row, nodes.role_of(id)});
  membership::add_labels(out, nodes);
  return out;
}

} // namespace quorate::driver
