#include "runtime/driver/store/lease_service.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/tables/metrics.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/machine/memory.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

namespace {

/// A keep-alive may have been queued since the last tick, so this many ticks don't count against a
/// lease. Longer gaps are process pauses, which lease time excludes.
constexpr std::uint64_t lease_grace_ticks = 2;

lease_id revoked_lease_of(const raft::entry& entry) {
  return entry.kind == raft::entry_kind::command ? kv::revoked_lease_of(entry.payload) : lease_id{};
}

} // namespace

// -- requests -------------------------------------------------------------------------------------

void lease_service::keep_alive(request_token token, std::vector<lease_id> leases,
                               const principal& caller) {
  if (!node_.leads())
    return node_.refuse(token, node_.not_leader());
  const auto authorizer = node_.state().authorizer_for(caller);
  pending_keep_alive request{token, std::move(leases), {}};
  for (const auto id : request.leases) {
    if (const auto allowed = authorizer.check_lease_keys_access(auth::mode::write, id); !allowed) {
      request.denied_leases.push_back(id);
      if (request.denied_leases.size() == request.leases.size())
        return node_.refuse(token, allowed.error());
    } else if (const auto* lease = node_.store().leases().find(id)) {
      // Cover only the read-index round: a deposed leader must not promise a full TTL.
      leader_->clock.hold(id, lease->ttl_ms, node_.election_timeout_ms(), node_.awake_ms());
    }
  }
  std::sort(request.denied_leases.begin(), request.denied_leases.end());
  if (mutated(mutant::lease_kept_without_round))
    return renew(request);
  node_.await_read_index(token, std::move(request));
}

void lease_service::renew(const pending_keep_alive& request) {
  if (!node_.leads())
    return node_.refuse(request.token, node_.not_leader());
  auto& clock = leader_->clock;
  if (std::any_of(request.leases.begin(), request.leases.end(),
                  [&](lease_id id) { return clock.is_expiring(id); }))
    return leader_->deferred.push_back(request);
  kv::lease_reply out;
  for (const auto id : request.leases) {
    const bool is_denied = std::binary_search(request.denied_leases.begin(),
                                              request.denied_leases.end(), id);
    const auto* lease = is_denied ? nullptr : node_.store().leases().find(id);
    const auto ttl_ms = lease != nullptr ? lease->ttl_ms : 0;
    if (lease != nullptr)
      clock.extend(id, ttl_ms, node_.awake_ms());
    out.leases.push_back({id, ttl_ms, ttl_ms, {}});
  }
  out.replica_addresses.append_range(node_.replica_addresses());
  node_.respond(request.token, kv::store_reply{std::move(out)});
}

kv::lease_reply lease_service::describe(const kv::lease_request& request) const {
  const auto& leases = node_.store().leases();
  kv::lease_reply out;
  const auto add = [&](lease_id id, const kv::leases::lease* lease) {
    auto& added = out.leases.emplace_back();
    added.lease = id;
    if (lease == nullptr)
      return;
    added.ttl_ms = lease->ttl_ms;
    added.remaining_ms = leader_ != nullptr
                           ? leader_->clock.remaining_ms(id, lease->ttl_ms, node_.awake_ms())
                           : 0;
    if (request.include_keys && request.lease)
      for (const auto* key : lease->keys)
        added.keys.push_back(*key);
  };
  if (request.lease)
    add(request.lease, leases.find(request.lease));
  else
    for (const auto& [id, lease] : leases.by_id())
      add(id, &lease);
  return out;
}

std::size_t lease_service::listed_count(const kv::lease_request& request) const {
  const auto& leases = node_.store().leases();
  if (!request.lease)
    return leases.size();
  const auto* lease = request.include_keys ? leases.find(request.lease) : nullptr;
  return lease != nullptr ? lease->keys.size() : 0;
}

void lease_service::add_counters(std::vector<counter>& out) const {
  if (leader_ != nullptr)
    base::append_counter(out, base::metric::idempotency_retention_seconds,
                         leader_->replies.retention_ms(expiry_time_ms()) / 1'000);
}

// -- expiry ---------------------------------------------------------------------------------------

void lease_service::start_ttl(lease_id lease, std::uint64_t ttl_ms) {
  leader_->clock.extend(lease, ttl_ms, node_.awake_ms());
}

std::vector<lease_id> lease_service::take_expired() {
  const auto& leases = node_.store().leases();
  leader_->clock.schedule_inherited_leases(leases);
  leader_->replies.step(node_.store(), machine::memory_bytes(node_.state()), node_.memory_limit(),
                        leader_->clock, expiry_time_ms());
  auto expired = leader_->clock.take_expired(leases, limits::keys_per_change_max, expiry_time_ms());
  postpone_expiry_of_revoked_leases(expired);
  return expired;
}

/// If a lease's revocation is in the log, a new lease with the same id may follow it. An expiry or
/// a checkpoint that is proposed now would affect that new lease.
std::vector<lease_id> lease_service::unapplied_revocations() const {
  std::vector<lease_id> out;
  const auto& log = node_.core().entries();
  for (auto index = log.last().index; index > node_.state().applied().index; --index.value)
    if (const auto revoked = revoked_lease_of(log.entry_at(index)))
      out.push_back(revoked);
  return out;
}

void lease_service::postpone_expiry_of_revoked_leases(std::vector<lease_id>& expired) {
  if (expired.empty())
    return;
  for (const auto revoked : unapplied_revocations()) {
    const auto found = std::find(expired.begin(), expired.end(), revoked);
    if (found == expired.end())
      continue;
    expired.erase(found);
    on_expiry_proposed({revoked}, {});
  }
}

void lease_service::on_expiry_proposed(std::vector<lease_id> leases, log_index index) {
  leader_->clock.on_expiry_proposed(std::move(leases), index, lease_time_ms());
}

void lease_service::propose_checkpoint() {
  if (mutated(mutant::durable_retention_restarts))
    return;
  auto checkpoint = leader_->clock.take_checkpoint(node_.store().leases(), expiry_time_ms());
  auto& leases = checkpoint.remaining;
  if (leases.empty())
    return;
  auto revoked = unapplied_revocations();
  std::sort(revoked.begin(), revoked.end());
  const auto is_revoked = [&revoked](const kv::lease_grant& x) {
    return std::binary_search(revoked.begin(), revoked.end(), x.lease);
  };
  leases.erase(std::remove_if(leases.begin(), leases.end(), is_revoked), leases.end());
  static_cast<void>(node_.propose(kv::make_lease_checkpoint_entry(std::move(checkpoint))));
}

/// Returns the time up to which leases have certainly run.
std::uint64_t lease_service::expiry_time_ms() const noexcept {
  const auto now_ms = lease_time_ms();
  return mutated(mutant::lease_ends_a_tick_early)
           ? now_ms
           : now_ms - std::min(now_ms, lease_grace_ticks * node_.settings().tick_ms);
}

std::uint64_t lease_service::lease_time_ms() const noexcept {
  return mutated(mutant::lease_counts_standstill) ? node_.now_ms() : node_.awake_ms();
}

// -- events ---------------------------------------------------------------------------------------

void lease_service::on_elected() {
  leader_ = std::make_unique<leader_state>();
}

void lease_service::on_leadership_established(std::uint64_t last_led_ms) {
  const auto elapsed_ms = mutated(mutant::lease_end_outlives_leadership)
                            ? std::min(node_.awake_ms(), node_.now_ms() - last_led_ms)
                            : 0;
  leader_->clock.start_inherited_lease_ttls(lease_time_ms() - elapsed_ms);
}

void lease_service::on_deposed() {
  for (const auto& request : leader_->deferred)
    node_.refuse(request.token, make_error(errc::no_leader));
  leader_.reset();
}

void lease_service::on_process_resumed() {
  if (leader_ != nullptr && !mutated(mutant::lease_ends_before_waiting_mail))
    leader_->clock.start_grace_period(node_.awake_ms(), node_.election_timeout_ms());
}

void lease_service::on_applied(log_index index, const machine::apply_outcome& outcome) {
  if (!node_.leads())
    return;
  const auto* changed = std::get_if<kv::change_result>(&outcome);
  if (changed != nullptr && changed->results.blocks.empty()) {
    // The result may be the cached result of an earlier lease with this id, so consult the store.
    const auto& leases = node_.store().leases();
    if (const auto* granted = changed->ttl_ms != 0 ? leases.find(changed->lease) : nullptr)
      start_ttl(changed->lease, granted->ttl_ms);
    else if (const auto revoked = revoked_lease_of(node_.core().entries().entry_at(index));
             revoked && leases.find(revoked) == nullptr)
      leader_->clock.forget(revoked);
  }
  if (leader_->clock.on_applied(index))
    for (const auto& request : std::exchange(leader_->deferred, {}))
      renew(request);
}

} // namespace quorate::driver
