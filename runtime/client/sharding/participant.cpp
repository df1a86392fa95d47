#include "runtime/client/sharding/participant.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sharding {

participant::participant(entry_options options, base::random rng)
  : entry_(std::move(options), rng) {
  // nop
}

participant::shard_set::shard_set(const shard_options& options, const std::string& process)
  : config(options),
    owner(options, process),
    assignment_cache(owner.assigned_keys()),
    election(shard_keys{options.name}.members(), options.weight > 0) {
  // nop
}

// -- user requests --------------------------------------------------------------------------------

/// Returns the set's `shard_owner` after updating its lease. Otherwise a process that was paused
/// could start shards that have been reassigned.
shard_owner& participant::refreshed_owner(shard_set& set, std::uint64_t now_ms) {
  set.owner.on_lease(entry_.lease(now_ms), entry_.current_name_state(now_ms), now_ms);
  return set.owner;
}

const shard_owner* participant::find(set_id id) const {
  const auto found = sets_.find(id);
  return found != sets_.end() ? &found->second.owner : nullptr;
}

void participant::subscribe_to_owners(set_id id) {
  const auto found = sets_.find(id);
  if (found == sets_.end() || found->second.owner_cache)
    return;
  auto& x = found->second;
  x.owner_cache.emplace(shard_keys{x.config.name}.held_and_members());
  x.owners.emplace(x.config.name, x.config.count);
}

const known_owners* participant::owners(set_id id) const {
  const auto found = sets_.find(id);
  const bool is_known = found != sets_.end() && found->second.owner_cache
                        && found->second.owner_cache->current_revision();
  return is_known ? &*found->second.owners : nullptr;
}

void participant::update_owners(set_id id, shard_set& x,
                                const std::vector<client_side::range_cache::change>& updates) {
  if (x.owner_cache->current_revision())
    owner_changes_.emplace_back(id, x.owners->on_change(updates));
}

void participant::on_callback_returned(set_id id, std::uint32_t number, bool failed,
                                       std::uint64_t now_ms) {
  if (const auto found = sets_.find(id); found != sets_.end())
    refreshed_owner(found->second, now_ms).on_callback_returned(number, failed, now_ms);
}

// -- events from the cluster ----------------------------------------------------------------------

void participant::on_reply(request_id id, store_response reply, std::uint64_t now_ms) {
  const auto found = requests_.find(id);
  if (found == requests_.end())
    return;
  const auto source = found->second;
  requests_.erase(found);
  if (source.kind == component::entry)
    return entry_.on_reply(std::move(reply), now_ms);
  const auto set = sets_.find(source.set);
  if (set == sets_.end())
    return;
  auto& joined = set->second;
  if (source.kind == component::owner)
    refreshed_owner(joined, now_ms).on_reply(std::move(reply), now_ms);
  else if (source.kind == component::election)
    joined.election.on_reply(std::move(reply), now_ms);
  else if (source.kind == component::coordinator && joined.coordinator)
    joined.coordinator->on_reply(std::move(reply), now_ms);
  else if (source.kind == component::assigned || source.kind == component::plan
           || source.kind == component::owners)
    on_read(source.set, joined, source.kind, std::move(reply), now_ms);
  if (source.kind == component::owner && joined.owner.has_diverged())
    entry_.abandon_lease();
}

void participant::on_read(set_id id, shard_set& set, component kind, store_response reply,
                          std::uint64_t now_ms) {
  if (reply)
    set.read_backoff.succeeded();
  else
    set.read_backoff.failed(now_ms);
  if (kind == component::assigned) {
    if (reply && set.assignment_cache.current_revision())
      set.owner.verify_ownership();
    const auto updates = set.assignment_cache.on_read(std::move(reply));
    refreshed_owner(set, now_ms)
      .on_assigned(updates, set.assignment_cache.current_revision(), now_ms);
    return;
  }
  if (kind == component::owners)
    return update_owners(id, set, set.owner_cache->on_read(std::move(reply)));
  const auto updates = set.coordinator_cache->on_read(std::move(reply));
  if (set.coordinator_cache->current_revision())
    set.coordinator->on_change(updates, set.coordinator_cache->current_revision(), now_ms);
}

void participant::on_watch_event(kv::watch_id id, client_side::watch_notification event,
                                 std::uint64_t now_ms) {
  const auto found = watches_.find(id);
  const auto set = found != watches_.end() ? sets_.find(found->second.set) : sets_.end();
  if (set == sets_.end())
    return;
  auto& joined = set->second;
  const auto source = found->second.kind;
  const auto found_set = found->second.set;
  if (std::holds_alternative<error>(event))
    watches_.erase(found);
  if (source == component::election)
    return joined.election.on_watch_event(event);
  if (source == component::assigned) {
    const auto updates = joined.assignment_cache.on_watch_event(std::move(event));
    return refreshed_owner(joined, now_ms)
      .on_assigned(updates, joined.assignment_cache.current_revision(), now_ms);
  }
  if (source == component::owners)
    return update_owners(found_set, joined, joined.owner_cache->on_watch_event(std::move(event)));
  const auto updates = joined.coordinator_cache->on_watch_event(std::move(event));
  joined.coordinator->on_change(updates, joined.coordinator_cache->current_revision(), now_ms);
}

// -- effects --------------------------------------------------------------------------------------

participant::effects participant::take_effects(std::uint64_t now_ms) {
  effects out;
  out.owner_changes = std::exchange(owner_changes_, {});
  for (auto next = sets_.begin(); next != sets_.end();) {
    auto& [id, set] = *next;
    register_set(set, now_ms);
    if (set.registered == registration::accepted)
      step_set(id, set, out, now_ms);
    report_status(id, set, out);
    next = set.is_closed && set.owner.is_drained() ? sets_.erase(next) : std::next(next);
  }
  if (needs_lease())
    entry_.rejoin();
  else
    entry_.leave();
  send_request({{}, component::entry}, entry_.next_request(now_ms), out);
  for (auto next = watches_.begin(); next != watches_.end();) {
    const auto known = next++;
    if (sets_.count(known->second.set) != 0)
      continue;
    out.watches_to_cancel.push_back(known->first);
    watches_.erase(known);
  }
  return out;
}

void participant::send_request(component_id source, std::optional<request> next, effects& out) {
  if (!next)
    return;
  const request_id id{++last_id_};
  requests_.emplace(id, source);
  out.requests.emplace_back(id, std::move(*next));
}

void participant::step_set(set_id id, shard_set& set, effects& out, std::uint64_t now_ms) {
  auto& owner = refreshed_owner(set, now_ms);
  report_departures(id, set, out);
  update_role(id, set);
  if (set.coordinator)
    send_request({id, component::coordinator}, set.coordinator->next_request(now_ms), out);
  owner.set_delay_leave(set.election.is_coordinator()
                        && !set.coordinator->has_planned(owner.last_release_revision(), now_ms));
  send_request({id, component::owner}, owner.next_request(now_ms), out);
  for (const auto& each : owner.take_events())
    out.callbacks.push_back({id, each});
  send_request({id, component::election}, set.election.next_request(now_ms), out);
  request_cache_reads(id, set, out, now_ms);
  reconcile_watch({id, component::assigned}, set.assignment_watch, &set.assignment_cache, out);
  for (std::size_t i = 0; i < set.election_watches.size(); ++i)
    reconcile_watch({id, component::election}, set.election_watches[i], set.election.watched(i),
                    out);
  reconcile_watch({id, component::plan}, set.coordinator_watch,
                  set.coordinator_cache ? &*set.coordinator_cache : nullptr, out);
  reconcile_watch({id, component::owners}, set.owner_watch,
                  set.owner_cache ? &*set.owner_cache : nullptr, out);
}

/// Creates, replaces or drops the `shard_coordinator` when the role changes. Only the elected
/// coordinator and the standbys have one.
void participant::update_role(set_id id, shard_set& set) {
  set.election.on_joined(set.owner.joined());
  const bool plans = set.election.is_coordinator() || set.election.is_standby();
  if (set.coordinator ? plans && set.coordinator->is_standby() == set.election.is_standby()
                      : !plans)
    return;
  set.coordinator.reset();
  set.coordinator_cache.reset();
  for (auto next = requests_.begin(); next != requests_.end();) {
    const auto source = next->second;
    const bool is_outdated = source.set == id
                             && (source.kind == component::coordinator
                                 || source.kind == component::plan);
    next = is_outdated ? requests_.erase(next) : std::next(next);
  }
  if (!plans)
    return;
  set.coordinator.emplace(set.config.name, set.config.count, entry_.name(), set.owner.joined(),
                          set.election.is_standby());
  set.coordinator_cache.emplace(set.coordinator->keys());
}

void participant::request_cache_reads(set_id id, shard_set& set, effects& out,
                                      std::uint64_t now_ms) {
  if (!set.read_backoff.may_send(now_ms))
    return;
  if (set.owner.joined() && set.assignment_cache.needs_read())
    send_request({id, component::assigned}, request{set.assignment_cache.next_read(), never}, out);
  if (set.coordinator_cache && set.coordinator_cache->needs_read())
    send_request({id, component::plan}, request{set.coordinator_cache->next_read(), never}, out);
  if (set.owner_cache && set.owner_cache->needs_read())
    send_request({id, component::owners}, request{set.owner_cache->next_read(), never}, out);
}

/// Opens, replaces or cancels a watch to match the generation that `wanted` requires.
template <class Part>
void participant::reconcile_watch(component_id source, watch& present, const Part* wanted,
                                  effects& out) {
  const auto number = wanted != nullptr ? wanted->watch_generation() : 0;
  if (number == present.generation)
    return;
  if (watches_.erase(present.id) != 0)
    out.watches_to_cancel.push_back(present.id);
  present = {number, {}};
  if (number == 0)
    return;
  present.id = kv::watch_id{++last_id_};
  watches_.emplace(present.id, source);
  out.watches_to_open.push_back(wanted->watch_request());
  out.watches_to_open.back().id = present.id;
}

std::uint64_t participant::due_ms() const {
  auto out = entry_.due_ms();
  for (const auto& [id, set] : sets_) {
    if (set.registered != registration::accepted)
      continue;
    out = std::min({out, set.owner.due_ms(), set.election.due_ms()});
    if (set.coordinator)
      out = std::min(out, set.coordinator->due_ms());
    if (set.read_backoff.not_before_ms() != 0)
      out = std::min(out, set.read_backoff.not_before_ms());
  }
  return out;
}

} // namespace quorate::sharding
