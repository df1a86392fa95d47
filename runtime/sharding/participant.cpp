#include "runtime/sharding/participant.hpp"

#include "runtime/base/limits.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sharding {

namespace {

/// A store that is unresponsive for longer than two elections has probably lost its quorum.
constexpr std::uint64_t store_stall_ms = 3'000;

} // namespace

participant::participant(process_entry_options options, base::random rng)
  : process_entry_(std::move(options), rng),
    rng_(rng) {
  // nop
}

participant::shard_set::shard_set(const shard_options& options, const std::string& process)
  : config(options),
    owner(options, process),
    assignment_cache(owner.assignment_key_range()),
    election(shard_keys{options.name}.members_range(), options.weight > 0) {
  // nop
}

// -- user requests --------------------------------------------------------------------------------

/// Returns the set's `shard_owner` after updating its lease. Otherwise a process that was paused
/// could start shards that have been reassigned.
shard_owner& participant::owner_with_current_lease(shard_set& set, std::uint64_t now_ms) {
  set.owner.set_lease(entry_of(set).lease(now_ms), name_state_of(set, now_ms), now_ms);
  return set.owner;
}

std::uint64_t participant::lease_valid_until_ms(shard_set_id id) const {
  const auto found = shard_sets_.find(id);
  return (found != shard_sets_.end() ? entry_of(found->second) : process_entry_)
    .lease_valid_until_ms();
}

const shard_owner* participant::find_shard_owner(shard_set_id id) const {
  const auto found = shard_sets_.find(id);
  return found != shard_sets_.end() ? &found->second.owner : nullptr;
}

void participant::subscribe_to_owners(shard_set_id id) {
  const auto found = shard_sets_.find(id);
  if (found == shard_sets_.end() || found->second.owner_cache)
    return;
  auto& x = found->second;
  const shard_keys keys{x.config.name};
  auto range = keys.ownership_and_member_range();
  // With the layout in the same watch, a caller never sees the owners of a layout before the
  // layout.
  if (x.config.weight == 0)
    range.from = keys.layout_key();
  x.owner_cache.emplace(std::move(range));
  x.owners.emplace(x.config.name,
                   x.config.follows_shard_count ? limits::shards_max : x.config.shard_count);
}

const known_owners* participant::owners(shard_set_id id) const {
  const auto found = shard_sets_.find(id);
  const bool is_known = found != shard_sets_.end() && found->second.owner_cache
                        && found->second.owner_cache->current_revision();
  return is_known ? &*found->second.owners : nullptr;
}

void participant::update_owners(shard_set_id id, shard_set& x,
                                const std::vector<client_side::range_cache::change>& updates) {
  const auto layout_key = shard_keys{x.config.name}.layout_key();
  for (const auto& [key, current] : updates)
    if (key == layout_key && current) {
      x.owner.on_layout_changed(*current);
      if (const auto count = count_to_follow(x.config, current->value.view()))
        x.config.shard_count = *count;
    }
  if (x.failover)
    update_hosts(x, updates);
  if (x.owner_cache->current_revision())
    owner_changes_.emplace_back(id, x.owners->on_change(updates));
}

void participant::on_callback_returned(shard_set_id id, std::uint32_t number, bool failed,
                                       std::uint64_t now_ms) {
  if (const auto found = shard_sets_.find(id); found != shard_sets_.end())
    owner_with_current_lease(found->second, now_ms).on_callback_returned(number, failed, now_ms);
}

// -- events from the cluster ----------------------------------------------------------------------

void participant::on_reply(request_id id, store_response reply, std::uint64_t now_ms) {
  const auto found = request_senders_.find(id);
  if (found == request_senders_.end())
    return;
  const auto source = found->second;
  request_senders_.erase(found);
  if (reply || !is_transient(reply.error().code))
    store_stalls_at_ms_ = never;
  if (source.kind == component::process_registration)
    return process_entry_.on_reply(std::move(reply), now_ms);
  const auto set = shard_sets_.find(source.set);
  if (set == shard_sets_.end())
    return;
  auto& joined = set->second;
  if (source.kind == component::owner)
    owner_with_current_lease(joined, now_ms).on_reply(std::move(reply), now_ms);
  else if (source.kind == component::host_registration)
    joined.host_entry->on_reply(std::move(reply), now_ms);
  else if (source.kind == component::liveness)
    joined.failover->checks.on_reply(std::move(reply), now_ms);
  else if (source.kind == component::election)
    joined.election.on_reply(std::move(reply), now_ms);
  else if (source.kind == component::coordinator && joined.coordinator)
    joined.coordinator->on_reply(std::move(reply), now_ms);
  else if (source.kind == component::assignment_cache || source.kind == component::coordinator_cache
           || source.kind == component::owner_cache)
    on_cache_read_reply(source.set, joined, source.kind, std::move(reply), now_ms);
  if (source.kind != component::owner)
    return;
  joined.is_drain_refused = joined.owner.is_draining()
                            && base::has_trait(joined.owner.last_error().code, base::out_of_space);
  if (joined.owner.has_diverged_from_store())
    (joined.host_entry ? *joined.host_entry : process_entry_).abandon_lease();
}

void participant::on_cache_read_reply(shard_set_id id, shard_set& set, component kind,
                                      store_response reply, std::uint64_t now_ms) {
  if (reply)
    set.read_backoff.record_success();
  else
    set.read_backoff.record_failure(now_ms);
  if (kind == component::assignment_cache) {
    if (reply && set.assignment_cache.current_revision())
      set.owner.request_ownership_check();
    const auto updates = set.assignment_cache.on_read_reply(std::move(reply));
    owner_with_current_lease(set, now_ms)
      .on_assignments_changed(updates, set.assignment_cache.current_revision(), now_ms);
    return;
  }
  if (kind == component::owner_cache)
    return update_owners(id, set, set.owner_cache->on_read_reply(std::move(reply)));
  const auto updates = set.coordinator_cache->on_read_reply(std::move(reply));
  if (set.coordinator_cache->current_revision())
    set.coordinator->on_change(updates, set.coordinator_cache->current_revision(), now_ms);
}

void participant::on_watch_event(kv::watch_id id, client_side::watch_notification event,
                                 std::uint64_t now_ms) {
  const auto found = watch_subscribers_.find(id);
  const auto set = found != watch_subscribers_.end() ? shard_sets_.find(found->second.set)
                                                     : shard_sets_.end();
  if (set == shard_sets_.end())
    return;
  auto& joined = set->second;
  const auto source = found->second.kind;
  const auto found_set = found->second.set;
  if (std::holds_alternative<error>(event))
    watch_subscribers_.erase(found);
  if (source == component::election)
    return joined.election.on_watch_event(event);
  if (source == component::assignment_cache) {
    const auto updates = joined.assignment_cache.on_watch_event(std::move(event));
    return owner_with_current_lease(joined, now_ms)
      .on_assignments_changed(updates, joined.assignment_cache.current_revision(), now_ms);
  }
  if (source == component::owner_cache)
    return update_owners(found_set, joined, joined.owner_cache->on_watch_event(std::move(event)));
  const auto updates = joined.coordinator_cache->on_watch_event(std::move(event));
  joined.coordinator->on_change(updates, joined.coordinator_cache->current_revision(), now_ms);
}

// -- effects --------------------------------------------------------------------------------------

participant::effects participant::take_effects(std::uint64_t now_ms) {
  effects out;
  out.owner_changes = std::exchange(owner_changes_, {});
  if (now_ms >= store_stalls_at_ms_)
    store_stalls_at_ms_ = 0;
  for (auto next = shard_sets_.begin(); next != shard_sets_.end();) {
    auto& [id, set] = *next;
    accept_or_refuse_join(set, now_ms);
    if (set.registration_state == registration::accepted)
      collect_set_effects(id, set, out, now_ms);
    if (set.host_entry && set.owner.is_drained())
      set.host_entry->leave();
    if (set.host_entry && set.registration_state == registration::accepted)
      send_request({id, component::host_registration}, set.host_entry->next_request(now_ms), out);
    report_status(id, set, out, now_ms);
    if (set.owner.has_failed_hand_off())
      set_with_failed_hand_off_ = set.config.name;
    next = set.is_closed && set.has_left() ? shard_sets_.erase(next) : std::next(next);
  }
  if (needs_lease())
    process_entry_.cancel_leave();
  else
    process_entry_.leave();
  send_request({{}, component::process_registration}, process_entry_.next_request(now_ms), out);
  for (auto next = watch_subscribers_.begin(); next != watch_subscribers_.end();) {
    const auto known = next++;
    if (shard_sets_.count(known->second.set) != 0)
      continue;
    out.watches_to_cancel.push_back(known->first);
    watch_subscribers_.erase(known);
  }
  if (!request_senders_.empty())
    store_stalls_at_ms_ = std::min(store_stalls_at_ms_, now_ms + store_stall_ms);
  return out;
}

void participant::send_request(component_id source, std::optional<request> next, effects& out) {
  if (!next)
    return;
  const request_id id{++last_id_};
  request_senders_.emplace(id, source);
  out.requests.emplace_back(id, std::move(*next));
}

void participant::collect_set_effects(shard_set_id id, shard_set& set, effects& out,
                                      std::uint64_t now_ms) {
  if (set.host_entry)
    abandon_revoked_host_lease(set, now_ms);
  auto& owner = owner_with_current_lease(set, now_ms);
  report_departed_processes(id, set, out);
  update_coordinator_role(id, set);
  if (set.failover)
    collect_failover_effects(id, set, out, now_ms);
  if (set.coordinator)
    send_request({id, component::coordinator}, set.coordinator->next_request(now_ms), out);
  owner.set_leave_postponed(
    set.election.is_coordinator()
    && !set.coordinator->has_assigned_free_shards(owner.last_release_revision(), now_ms));
  // Read the stored shard count before joining, or the join would replace it while the hosts are
  // down. If the read fails, the join reports the error.
  const bool awaits_count = set.config.follows_shard_count && owners(id) == nullptr
                            && !set.read_backoff.has_failed() && !owner.is_draining();
  if (!awaits_count)
    send_request({id, component::owner}, owner.next_request(now_ms), out);
  for (const auto& each : owner.take_events())
    out.callbacks.push_back({id, each});
  send_request({id, component::election}, set.election.next_request(now_ms), out);
  request_cache_reads(id, set, out, now_ms);
  reconcile_watch({id, component::assignment_cache}, set.assignment_watch, &set.assignment_cache,
                  out);
  for (std::size_t i = 0; i < set.election_watches.size(); ++i)
    reconcile_watch({id, component::election}, set.election_watches[i],
                    set.election.watched_predecessor(i), out);
  reconcile_watch({id, component::coordinator_cache}, set.coordinator_watch,
                  set.coordinator_cache ? &*set.coordinator_cache : nullptr, out);
  reconcile_watch({id, component::owner_cache}, set.owner_watch,
                  set.owner_cache ? &*set.owner_cache : nullptr, out);
}

/// Creates, replaces or drops the `shard_coordinator` when the role changes. Only the elected
/// coordinator and the standbys have one.
void participant::update_coordinator_role(shard_set_id id, shard_set& set) {
  set.election.set_join_revision(set.owner.join_revision());
  const bool plans = set.election.is_coordinator() || set.election.is_standby();
  if (set.coordinator ? plans && set.coordinator->is_standby() == set.election.is_standby()
                      : !plans)
    return;
  set.coordinator.reset();
  set.coordinator_cache.reset();
  for (auto& [sent, source] : request_senders_) {
    const bool is_outdated = source.set == id
                             && (source.kind == component::coordinator
                                 || source.kind == component::coordinator_cache);
    if (is_outdated)
      source.set = {}; // The reply only shows that the store responds.
  }
  if (!plans)
    return;
  set.coordinator.emplace(set.config.name, set.owner.shard_count(), process_entry_.name(),
                          set.owner.join_revision(), set.election.is_standby());
  set.coordinator_cache.emplace(set.coordinator->watched_key_range());
}

void participant::request_cache_reads(shard_set_id id, shard_set& set, effects& out,
                                      std::uint64_t now_ms) {
  if (!set.read_backoff.may_send(now_ms))
    return;
  if (set.owner.join_revision() && set.assignment_cache.needs_read())
    send_request({id, component::assignment_cache},
                 request{set.assignment_cache.next_read_request(), never}, out);
  if (set.coordinator_cache && set.coordinator_cache->needs_read())
    send_request({id, component::coordinator_cache},
                 request{set.coordinator_cache->next_read_request(), never}, out);
  if (set.owner_cache && set.owner_cache->needs_read())
    send_request({id, component::owner_cache}, request{set.owner_cache->next_read_request(), never},
                 out);
}

/// Opens, replaces or cancels a watch to match the generation that `wanted` requires.
template <class Part>
void participant::reconcile_watch(component_id source, component_watch& present, const Part* wanted,
                                  effects& out) {
  const auto number = wanted != nullptr ? wanted->watch_generation() : 0;
  if (number == present.generation)
    return;
  if (watch_subscribers_.erase(present.id) != 0)
    out.watches_to_cancel.push_back(present.id);
  present = {number, {}};
  if (number == 0)
    return;
  present.id = kv::watch_id{++last_id_};
  watch_subscribers_.emplace(present.id, source);
  out.watches_to_open.push_back(wanted->watch_request());
  out.watches_to_open.back().id = present.id;
}

std::uint64_t participant::due_ms() const {
  auto out = process_entry_.due_ms();
  if (store_stalls_at_ms_ != 0)
    out = std::min(out, store_stalls_at_ms_);
  for (const auto& [id, set] : shard_sets_) {
    if (set.registration_state != registration::accepted)
      continue;
    out = std::min({out, set.owner.due_ms(), set.election.due_ms()});
    if (set.coordinator)
      out = std::min(out, set.coordinator->due_ms());
    if (set.host_entry)
      out = std::min(out, set.host_entry->due_ms());
    if (const auto& parts = set.failover)
      out = std::min(
        {out, parts->monitor.due_ms(), parts->checks.due_ms(), parts->failures.due_ms()});
    if (set.read_backoff.not_before_ms() != 0)
      out = std::min(out, set.read_backoff.not_before_ms());
  }
  return out;
}

} // namespace quorate::sharding
