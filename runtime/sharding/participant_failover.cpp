// The part of `participant` that lets the shards of a fenced set fail over before a lease expires.
#include "runtime/sharding/participant.hpp"

#include <utility>

namespace quorate::sharding {

namespace {

/// Returns the lease of a cached key, or zero if the key is absent.
lease_id cached_lease_of(const client_side::range_cache& cache, const std::string& key) {
  const auto found = cache.records().find(key);
  return found != cache.records().end() ? found->second.lease : lease_id{};
}

} // namespace

void participant::add_failover_parts(shard_set_id id, shard_set& set) {
  const auto& name = process_entry_.name();
  set.failover = {host_monitor{{name, set.config.address}},
                  {set.config.name, name},
                  shard_keys{set.config.name}.member_key(name)};
  subscribe_to_owners(id);
  if (set.config.weight == 0)
    return;
  auto options = process_entry_.options();
  options.host_key = shard_keys{set.config.name}.host_key(name);
  set.host_entry.emplace(std::move(options), rng_.fork(id.value));
  set.host_entry->announce(set.config.address);
}

void participant::on_connection_event(shard_set_id id, const std::string& address,
                                      connection_event event, std::uint64_t now_ms) {
  if (const auto found = shard_sets_.find(id); found != shard_sets_.end() && found->second.failover)
    found->second.failover->monitor.on_connection_event(address, event, now_ms);
}

void participant::on_request_failed(shard_set_id id, errc code, std::uint64_t now_ms) {
  if (const auto found = shard_sets_.find(id); found != shard_sets_.end() && found->second.failover)
    found->second.failover->failures.record(code, now_ms);
}

void participant::set_health_report(shard_set_id id, shard_key_kind kind,
                                    const std::optional<std::string>& value) {
  if (const auto found = shard_sets_.find(id); found != shard_sets_.end())
    found->second.owner.set_health_report(kind, value);
}

/// A fenced host also waits for a member of its name that has no host lease.
name_registration_state participant::name_state_of(const shard_set& set,
                                                   std::uint64_t now_ms) const {
  const auto state = entry_of(set).current_name_state(now_ms);
  if (!set.host_entry || state != name_registration_state::registered || set.owner.join_revision())
    return state;
  const shard_keys keys{set.config.name};
  const auto& name = process_entry_.name();
  const auto lease = set.host_entry->lease(now_ms);
  if (cached_lease_of(*set.owner_cache, keys.host_key(name)) != lease)
    return name_registration_state::unknown; // The cache is older than the registration.
  const auto member = cached_lease_of(*set.owner_cache, keys.member_key(name));
  return member && member != lease ? name_registration_state::taken : state;
}

void participant::update_hosts(shard_set& set,
                               const std::vector<client_side::range_cache::change>& updates) const {
  const shard_keys keys{set.config.name};
  auto& [monitor, checks, member_key, failures] = *set.failover;
  for (const auto& [text, current] : updates) {
    const auto key = keys.parse(text);
    if (!key)
      continue;
    if (key->kind == shard_key_kind::host) {
      checks.cancel(monitor.on_host_changed(key->process, current));
    } else if (key->kind == shard_key_kind::member) {
      const auto member = current ? parse_member_value(current->value.view()) : std::nullopt;
      const bool is_host = member && member->weight > 0
                           && current->lease
                                == cached_lease_of(*set.owner_cache, keys.host_key(key->process));
      monitor.set_may_relay(key->process, is_host);
    } else if (key->kind == shard_key_kind::liveness_check
               && key->process == process_entry_.name()) {
      checks.set_own_check(current ? current->lease : lease_id{});
    }
  }
}

/// The watch shows a revocation seconds before the next keep-alive would.
void participant::abandon_revoked_host_lease(shard_set& set, std::uint64_t now_ms) {
  const auto joined = owner_with_current_lease(set, now_ms).join_revision();
  if (joined && set.owner_cache->current_revision() >= joined
      && cached_lease_of(*set.owner_cache, set.failover->member_key) != set.owner.lease())
    set.host_entry->abandon_lease();
}

/// A caller only chooses relays. Only hosts check and report their peers.
void participant::collect_failover_effects(shard_set_id id, shard_set& set, effects& out,
                                           std::uint64_t now_ms) {
  auto& [monitor, checks, member_key, failures] = *set.failover;
  const auto lease = set.host_entry ? set.host_entry->lease(now_ms) : lease_id{};
  const auto scope = set.coordinator ? monitor_scope::all
                     : lease         ? monitor_scope::successors
                                     : monitor_scope::none;
  auto monitored = monitor.take_effects(scope, now_ms);
  for (auto& host : monitored.connections_to_open)
    out.connections_to_open.emplace_back(id, std::move(host));
  for (const auto& [process, route, relay] : monitored.route_changes) {
    out.owner_changes.emplace_back(id, set.owners->set_relay(process, relay));
    if (set.host_entry)
      set.owner.set_route(process, route);
  }
  for (const auto& suspect : monitored.suspects)
    checks.start(suspect.process, suspect.lease, suspect.timeout_ms);
  send_request({id, component::liveness}, checks.next_request(lease, now_ms), out);
  if (set.coordinator)
    set.coordinator->set_unreached_members(monitor.unreached_hosts(), now_ms);
  failures.tick(now_ms);
  set.owner.set_health_report(shard_key_kind::failing_requests, failures.cause());
}

} // namespace quorate::sharding
