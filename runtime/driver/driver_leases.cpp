// Lease keep-alives and lease queries.
#include "runtime/base/mutants.hpp"
#include "runtime/driver/driver.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

kv::lease_reply driver::look_up(const kv::lease_request& request) const {
  const auto& leases = replica_->state.store().leases();
  kv::lease_reply out;
  const auto add = [&](lease_id id, const kv::leases::lease* lease) {
    auto& added = out.leases.emplace_back();
    added.lease = id;
    if (lease == nullptr)
      return;
    added.ttl_ms = lease->ttl_ms;
    added.remaining_ms = leadership_
                           ? leadership_->leases().remaining_ms(id, lease->ttl_ms, awake_ms_)
                           : 0;
    if (request.keys && request.lease)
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

/// Keeps the leases from expiring during the read-index round. They get their full TTL only after
/// the quorum has replied, because a deposed leader must not promise one.
///
/// A process renews all its leases in one request. A lease that it may not renew is reported as
/// expired, and the request fails only if all leases are denied.
void driver::keep_alive(request_token token, std::vector<lease_id> ids, const principal& caller) {
  const auto authorizer = replica_->state.authorizer_for(caller);
  const auto& leases = replica_->state.store().leases();
  pending_keep_alive renewal{token, std::move(ids), {}};
  for (const auto id : renewal.leases) {
    if (const auto allowed = authorizer.check_lease_keys(auth::mode::write, id); !allowed) {
      renewal.denied.push_back(id);
      if (renewal.denied.size() == renewal.leases.size())
        return respond(token, kv::reply{allowed.error()});
    } else if (leases.find(id) != nullptr) {
      leadership_->leases().extend(id, election_timeout_ms(), awake_ms_);
    }
  }
  std::sort(renewal.denied.begin(), renewal.denied.end());
  if (mutated(mutant::lease_kept_without_round))
    return serve(renewal);
  await_read(token, std::move(renewal));
}

/// Renews the leases. If the expiry of one of them is being committed, the reply waits for that
/// entry.
void driver::serve(const pending_keep_alive& renewal) {
  if (!leads())
    return respond(renewal.token, kv::reply{not_leader()});
  auto& clock = leadership_->leases();
  if (std::any_of(renewal.leases.begin(), renewal.leases.end(),
                  [&](lease_id id) { return clock.is_expiring(id); }))
    return leadership_->defer_keep_alive(renewal);
  kv::lease_reply out;
  for (const auto id : renewal.leases) {
    const bool is_denied = std::binary_search(renewal.denied.begin(), renewal.denied.end(), id);
    const auto* lease = is_denied ? nullptr : replica_->state.store().leases().find(id);
    const auto ttl_ms = lease != nullptr ? lease->ttl_ms : 0;
    if (lease != nullptr)
      clock.extend(id, ttl_ms, awake_ms_);
    out.leases.push_back({id, ttl_ms, ttl_ms, {}});
  }
  respond(renewal.token, kv::store_reply{std::move(out)});
}

std::uint64_t driver::lease_now_ms() const noexcept {
  return mutated(mutant::lease_counts_standstill) ? now_ms_ : awake_ms_;
}

/// Serves the keep-alives that waited for a lease expiry to be applied.
void driver::serve_late_keep_alives(log_index applied) {
  if (!leads() || !leadership_->leases().on_applied(applied))
    return;
  for (const auto& renewal : leadership_->take_deferred_keep_alives())
    serve(renewal);
}

} // namespace quorate::driver
