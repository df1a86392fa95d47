#include "runtime/sharding/host_monitor.hpp"

#include <algorithm>
#include <cstddef>

namespace quorate::sharding {

namespace {

/// Two reports exclude an unreachable host, and one of its monitors may be down.
constexpr std::size_t monitored_successors = 3;
constexpr std::uint64_t reconnect_interval_ms = 250;

/// The timeouts of liveness checks. A refused connection is strong evidence, because overload
/// doesn't cause it. A host that has passed a check is probably behind a cut link.
constexpr std::uint64_t refused_check_timeout_ms = 300;
constexpr std::uint64_t silent_check_timeout_ms = 1'000;
constexpr std::uint64_t repeated_check_timeout_ms = 2'000;
constexpr std::uint64_t check_interval_ms = 2'000;

/// A suspect that still has its lease after this time is alive, but unreachable.
constexpr std::uint64_t unreachable_after_ms = 1'500;

} // namespace

lease_id host_monitor::on_host_changed(const std::string& process,
                                       const std::optional<kv::record>& current) {
  lease_id former{};
  if (const auto known = peers_.find(process); known != peers_.end()) {
    if (current && current->lease == known->second.lease)
      return {};
    former = known->second.lease;
    if (known->second.route != route_kind::direct)
      effects_.route_changes.push_back({process});
    peers_.erase(known);
  }
  // This process's predecessor at another address is monitored like any other host.
  if (current && current->lease
      && (process != self_.process || current->value.view() != self_.address))
    peers_.emplace(process, peer{std::string{current->value.view()}, current->lease});
  due_ms_ = 0;
  return former;
}

void host_monitor::set_may_relay(const std::string& process, bool may_relay) {
  if (const auto known = peers_.find(process); known != peers_.end()) {
    known->second.may_relay = may_relay;
    due_ms_ = 0;
  }
}

void host_monitor::on_connection_event(const std::string& address, connection_event event,
                                       std::uint64_t now_ms) {
  for (auto& [process, host] : peers_) {
    if (host.address != address)
      continue;
    due_ms_ = 0;
    if (event == connection_event::responsive) {
      host.link = link_state::open;
      host.is_reached = true;
      host.suspected_since_ms = host.next_check_ms = never;
    } else if (event == connection_event::silent) {
      start_suspicion(host, silent_check_timeout_ms, now_ms);
    } else if (std::exchange(host.link, link_state::closed) != link_state::open
               && event == connection_event::failed) {
      start_suspicion(host, refused_check_timeout_ms, now_ms);
    }
  }
}

void host_monitor::start_suspicion(peer& host, std::uint64_t check_timeout_ms,
                                   std::uint64_t now_ms) {
  if (host.suspected_since_ms != never)
    return;
  host.is_reached = false;
  host.suspected_since_ms = host.next_check_ms = now_ms;
  host.check_timeout_ms = check_timeout_ms;
}

host_monitor::effects host_monitor::take_effects(monitor_scope scope, std::uint64_t now_ms) {
  if (std::exchange(scope_, scope) == scope && now_ms < due_ms_)
    return {};
  due_ms_ = never;
  open_connections(scope, now_ms);
  const auto best_relay = choose_relay();
  unreached_.clear();
  lacks_route_ = false;
  for (auto& [process, host] : peers_) {
    if (is_due_or_set_timer(host.next_check_ms, now_ms)) {
      effects_.suspects.push_back(
        {process, host.lease, std::exchange(host.check_timeout_ms, repeated_check_timeout_ms)});
      host.next_check_ms = now_ms + check_interval_ms;
      due_ms_ = std::min(due_ms_, host.next_check_ms);
    }
    route_change current{process};
    if (host.suspected_since_ms != never
        && is_due_or_set_timer(host.suspected_since_ms + unreachable_after_ms, now_ms))
      current = {process, best_relay ? route_kind::relayed : route_kind::none, best_relay};
    if (!(host.route == current.route && host.relay == current.relay))
      effects_.route_changes.push_back(current);
    host.route = current.route;
    host.relay = current.relay;
    lacks_route_ = lacks_route_ || host.route == route_kind::none;
    if (!host.is_reached)
      unreached_.insert(process);
  }
  if (self_.address.empty() && unreached_.size() == peers_.size())
    unreached_.clear();
  return std::exchange(effects_, {});
}

/// Suspects don't count as successors, so that adjacent failures are detected together.
void host_monitor::open_connections(monitor_scope scope, std::uint64_t now_ms) {
  const bool needs_relay = std::any_of(peers_.begin(), peers_.end(), [](const auto& x) {
    return x.second.suspected_since_ms != never;
  });
  const auto wanted = scope == monitor_scope::all                         ? peers_.size()
                      : scope == monitor_scope::successors || needs_relay ? monitored_successors
                                                                          : 0;
  std::size_t successors = 0;
  auto next = peers_.lower_bound(self_.process);
  for (std::size_t i = 0; i < peers_.size(); ++i, ++next) {
    next = next == peers_.end() ? peers_.begin() : next;
    auto& [process, host] = *next;
    const bool is_monitored = host.suspected_since_ms != never || ++successors <= wanted;
    if (!is_monitored || host.link != link_state::closed
        || !is_due_or_set_timer(host.next_connect_ms, now_ms))
      continue;
    host.link = link_state::connecting;
    host.next_connect_ms = now_ms + reconnect_interval_ms;
    effects_.connections_to_open.push_back({process, host.address});
  }
}

/// Returns the next reached host by name, so that callers use different relays.
std::optional<host_endpoint> host_monitor::choose_relay() const {
  const auto can_relay = [](const auto& x) { return x.second.is_reached && x.second.may_relay; };
  auto found = std::find_if(peers_.upper_bound(self_.process), peers_.end(), can_relay);
  if (found == peers_.end())
    found = std::find_if(peers_.begin(), peers_.end(), can_relay);
  if (found == peers_.end())
    return std::nullopt;
  return host_endpoint{found->first, found->second.address};
}

bool host_monitor::is_due_or_set_timer(std::uint64_t at_ms, std::uint64_t now_ms) noexcept {
  if (now_ms < at_ms)
    due_ms_ = std::min(due_ms_, at_ms);
  return now_ms >= at_ms;
}

} // namespace quorate::sharding
