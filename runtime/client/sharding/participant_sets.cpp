// The registration of a process's sets and announcements, and its graceful shutdown.
#include "runtime/client/sharding/participant.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace quorate::sharding {

// -- presence -------------------------------------------------------------------------------------

void participant::announce(std::uint64_t id, std::string value) {
  announcements_[id] = std::move(value);
  publish_announcement();
}

void participant::withdraw(std::uint64_t id) {
  announcements_.erase(id);
  publish_announcement();
}

void participant::publish_announcement() {
  entry_.announce(announcements_.empty() ? std::nullopt
                                         : std::optional{announcements_.rbegin()->second});
}

std::optional<result<void>> participant::announce_result(std::uint64_t now_ms) const {
  if (entry_.is_published(now_ms) || entry_.waits_for_name())
    return result<void>{};
  auto reason = membership_error_for({});
  if (reason.code == errc::unreachable)
    return std::nullopt;
  return result<void>{std::move(reason)};
}

// -- sets -----------------------------------------------------------------------------------------

set_id participant::join(const shard_options& options) {
  const set_id id{++last_id_};
  sets_.try_emplace(id, options, entry_.name());
  return id;
}

/// Accepts one set per name at a time. Two would both treat the process's shards as their own.
void participant::register_set(shard_set& joining, std::uint64_t now_ms) {
  if (joining.registered != registration::pending || joining.owner.is_draining())
    return;
  bool waits = false;
  for (const auto& [id, earlier] : sets_) {
    if (&earlier == &joining)
      break;
    if (earlier.config.name != joining.config.name || earlier.owner.is_drained())
      continue;
    if (!earlier.owner.is_draining()) {
      joining.registered = registration::refused;
      return joining.owner.drain(now_ms);
    }
    waits = true;
  }
  if (!waits)
    joining.registered = registration::accepted;
}

void participant::drain(set_id id, std::uint64_t now_ms) {
  if (const auto found = sets_.find(id); found != sets_.end())
    refreshed_owner(found->second, now_ms).drain(now_ms);
}

void participant::close(set_id id, std::uint64_t now_ms) {
  drain(id, now_ms);
  if (const auto found = sets_.find(id); found != sets_.end())
    found->second.is_closed = true;
}

void participant::shut_down(std::uint64_t now_ms) {
  announcements_.clear();
  publish_announcement();
  for (auto& [id, set] : sets_) {
    set.is_in_shutdown = !set.owner.is_drained();
    drain(id, now_ms);
  }
}

std::optional<result<void>> participant::hand_off_result() const {
  result<void> out;
  for (const auto& [id, set] : sets_) {
    if (!set.is_in_shutdown)
      continue;
    if (set.owner.awaits_callbacks())
      return std::nullopt;
    if (set.owner.has_failed_hand_off())
      out = make_error(
        errc::deadline_exceeded,
        "A shard of '" + set.config.name
          + "' wasn't handed off gracefully: a callback or an exit handler threw, or exceeded shards_options::patience.");
  }
  return out;
}

bool participant::needs_lease() const {
  return has_queue_workers_ || !announcements_.empty()
         || std::any_of(sets_.begin(), sets_.end(),
                        [](const auto& x) { return !x.second.owner.is_drained(); });
}

error participant::membership_error_for(const error& failure) const {
  for (const auto& reason : {entry_.failure(), failure})
    if (reason.code != errc::none && !is_transient(reason.code))
      return reason;
  return make_error(errc::unreachable, "The cluster hasn't responded yet.");
}

void participant::report_status(set_id id, shard_set& set, effects& out) const {
  const auto& holder = set.owner;
  set_status now{
    set.registered == registration::accepted, {}, holder.stuck_shards(), holder.is_drained()};
  if (set.registered == registration::refused)
    now.membership_error = make_error(errc::invalid_argument,
                                      "This process has already joined '" + set.config.name + "'.");
  else if (holder.refusal().code != errc::none)
    now.membership_error = holder.refusal();
  else if (now.is_drained)
    now.membership_error = make_error(errc::shutting_down);
  else if (!holder.joined() && entry_.waits_for_name() && holder.is_successor())
    now.membership_error = make_error(errc::name_taken,
                                      "Another process is named '" + entry_.name()
                                        + "', or the previous process's lease hasn't expired yet.");
  else if (!holder.joined())
    now.membership_error = membership_error_for(holder.failure());
  const auto fields = [](const set_status& x) {
    return std::tie(x.is_registered, x.membership_error.code, x.stuck_shards, x.is_drained);
  };
  if (set.reported && fields(*set.reported) == fields(now))
    return;
  set.reported = now;
  out.statuses.emplace_back(id, std::move(now));
}

// -- unreachable owners ---------------------------------------------------------------------------

void participant::set_reachable(set_id id, const std::string& process, const std::string& address,
                                bool is_reachable) {
  const auto found = sets_.find(id);
  if (found == sets_.end())
    return;
  auto& set = found->second;
  set.owner.set_reachable(process, is_reachable);
  if (is_reachable)
    set.unreachable.erase(address);
  else
    set.unreachable[address] = process;
}

void participant::report_departures(set_id id, shard_set& set, effects& out) {
  for (auto next = set.unreachable.begin(); next != set.unreachable.end();) {
    const auto current = next++;
    const auto& [address, process] = *current;
    if (!set.owners || set.owners->has_member(process, address))
      continue;
    set.owner.set_reachable(process, true);
    out.departed.emplace_back(id, address);
    set.unreachable.erase(current);
  }
}

} // namespace quorate::sharding
