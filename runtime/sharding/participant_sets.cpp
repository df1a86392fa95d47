// The registration of a process's sets and announcements, and its graceful shutdown.
#include "runtime/sharding/participant.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace quorate::sharding {

// -- presence -------------------------------------------------------------------------------------

void participant::announce(std::uint64_t id, std::string value) {
  announcements_[id] = std::move(value);
  publish_announcement();
}

void participant::withdraw_announcement(std::uint64_t id) {
  announcements_.erase(id);
  publish_announcement();
}

void participant::publish_announcement() {
  process_entry_.announce(announcements_.empty() ? std::nullopt
                                                 : std::optional{announcements_.rbegin()->second});
}

std::optional<result<void>> participant::announce_result(std::uint64_t now_ms) const {
  if (process_entry_.is_announcement_published(now_ms) || process_entry_.is_name_taken())
    return result<void>{};
  auto reason = make_membership_error(process_entry_, {});
  if (reason.code == errc::unreachable)
    return std::nullopt;
  return result<void>{std::move(reason)};
}

// -- sets -----------------------------------------------------------------------------------------

shard_set_id participant::join(const shard_options& options) {
  const shard_set_id id{++last_id_};
  auto& set = shard_sets_.try_emplace(id, options, process_entry_.name()).first->second;
  if (options.is_fenced)
    add_failover_parts(id, set);
  if (options.weight == 0)
    subscribe_to_owners(id); // The same cache reports when a host replaces the layout.
  return id;
}

/// Accepts or refuses a pending join. Only one set of each name may be active in a process, because
/// two would both run the shards assigned to the process.
void participant::accept_or_refuse_join(shard_set& joining, std::uint64_t now_ms) {
  if (joining.registration_state != registration::pending || joining.owner.is_draining())
    return;
  bool waits = false;
  for (const auto& [id, earlier] : shard_sets_) {
    if (&earlier == &joining)
      break;
    if (earlier.config.name != joining.config.name || earlier.owner.is_drained())
      continue;
    if (!earlier.owner.is_draining()) {
      joining.registration_state = registration::refused;
      return joining.owner.drain(now_ms);
    }
    waits = true;
  }
  if (!waits)
    joining.registration_state = registration::accepted;
}

void participant::drain(shard_set_id id, std::uint64_t now_ms) {
  if (const auto found = shard_sets_.find(id); found != shard_sets_.end())
    owner_with_current_lease(found->second, now_ms).drain(now_ms);
}

void participant::extend_hand_off(shard_set_id id, std::uint64_t now_ms) {
  if (const auto found = shard_sets_.find(id); found != shard_sets_.end())
    found->second.owner.extend_hand_off(now_ms);
}

void participant::close(shard_set_id id, std::uint64_t now_ms) {
  drain(id, now_ms);
  if (const auto found = shard_sets_.find(id); found != shard_sets_.end())
    found->second.is_closed = true;
}

void participant::shut_down(std::uint64_t now_ms) {
  announcements_.clear();
  publish_announcement();
  for (auto& [id, set] : shard_sets_) {
    set.is_in_shutdown = !set.owner.is_drained();
    drain(id, now_ms);
  }
}

std::optional<result<void>> participant::hand_off_result() const {
  for (const auto& [id, set] : shard_sets_)
    if (set.is_in_shutdown && set.owner.has_pending_callbacks())
      return std::nullopt;
  if (set_with_failed_hand_off_.empty())
    return result<void>{};
  return result<void>{make_error(
    errc::deadline_exceeded,
    "A shard of '" + set_with_failed_hand_off_
      + "' wasn't handed off gracefully: a callback or an exit handler failed, exceeded shards_options::patience, or outlasted the process's lease.")};
}

bool participant::has_left() const {
  return process_entry_.has_left()
         && std::all_of(shard_sets_.begin(), shard_sets_.end(),
                        [](const auto& x) { return x.second.has_left(); });
}

bool participant::is_drain_stalled(const shard_set& set) const {
  return (store_stalls_at_ms_ == 0 || set.is_drain_refused) && set.owner.is_draining()
         && !set.owner.has_pending_callbacks();
}

bool participant::is_shutdown_stalled() const {
  // Without a set, only the revocation of the lease is left.
  return (store_stalls_at_ms_ == 0 || !shard_sets_.empty()) && !has_queue_workers_
         && std::all_of(shard_sets_.begin(), shard_sets_.end(),
                        [this](const auto& x) { return is_drain_stalled(x.second); });
}

bool participant::needs_lease() const {
  return has_queue_workers_ || !announcements_.empty()
         || std::any_of(shard_sets_.begin(), shard_sets_.end(),
                        [](const auto& x) { return !x.second.owner.is_drained(); });
}

error participant::make_membership_error(const process_entry& entry, const error& failure) {
  for (const auto& reason : {entry.last_error(), failure})
    if (reason.code != errc::none && !is_transient(reason.code))
      return reason;
  return make_error(errc::unreachable, "The cluster hasn't responded yet.");
}

void participant::report_status(shard_set_id id, shard_set& set, effects& out,
                                std::uint64_t now_ms) const {
  const auto& holder = set.owner;
  shard_set_status now{set.registration_state == registration::accepted,
                       {},
                       holder.stuck_shards(),
                       holder.is_drained(),
                       holder.layout_mismatch_error().code != errc::none,
                       set.host_entry && set.failover->monitor.lacks_route()
                         && holder.has_no_shards(),
                       is_drain_stalled(set)};
  if (set.registration_state == registration::refused)
    now.membership_error = make_error(errc::invalid_argument,
                                      "This process has already joined '" + set.config.name + "'.");
  else if (now.has_other_layout)
    now.membership_error = holder.layout_mismatch_error();
  else if (now.is_drained)
    now.membership_error = make_error(errc::shutting_down);
  else if (!holder.join_revision() && name_state_of(set, now_ms) == name_registration_state::taken
           && holder.is_waiting_as_successor())
    now.membership_error = make_error(errc::name_taken,
                                      "Another process is named '" + process_entry_.name()
                                        + "', or the previous process's lease hasn't expired yet.");
  else if (!holder.join_revision())
    now.membership_error = make_membership_error(entry_of(set), holder.last_error());
  const auto fields = [](const shard_set_status& x) {
    return std::tie(x.is_registered, x.membership_error.code, x.stuck_shards, x.is_drained,
                    x.has_other_layout, x.is_cut_off, x.is_drain_stalled);
  };
  if (set.last_reported_status && fields(*set.last_reported_status) == fields(now))
    return;
  set.last_reported_status = now;
  out.changed_statuses.emplace_back(id, std::move(now));
}

// -- unreachable owners ---------------------------------------------------------------------------

void participant::set_reachable(shard_set_id id, const std::string& process,
                                const std::string& address, bool is_reachable) {
  const auto found = shard_sets_.find(id);
  if (found == shard_sets_.end())
    return;
  auto& set = found->second;
  if (is_reachable || !set.host_entry || !set.failover->monitor.has_host(process))
    set.owner.set_route(process, is_reachable ? route_kind::direct : route_kind::none);
  if (is_reachable)
    set.unreachable_processes.erase(address);
  else
    set.unreachable_processes[address] = process;
}

void participant::report_departed_processes(shard_set_id id, shard_set& set, effects& out) {
  for (auto next = set.unreachable_processes.begin(); next != set.unreachable_processes.end();) {
    const auto current = next++;
    const auto& [address, process] = *current;
    if (!set.owners || set.owners->has_member(process, address))
      continue;
    set.owner.set_route(process, route_kind::direct);
    out.departed_addresses.emplace_back(id, address);
    set.unreachable_processes.erase(current);
  }
}

} // namespace quorate::sharding
