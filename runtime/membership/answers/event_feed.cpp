#include "runtime/membership/answers/event_feed.hpp"

#include "runtime/base/check.hpp"

#include <algorithm>
#include <utility>

namespace quorate::membership {

void event_feed::subscribe(subscriber_id id, const subscription_options& options) {
  subscriber state;
  state.unacked_events_max = std::clamp<std::size_t>(options.in_flight_max, 1,
                                                     unacked_events_limit);
  state.awaits_nodes_table = options.begin_with_snapshot;
  if (!state.awaits_nodes_table && newest_version_)
    state.next_version = config_version{newest_version_.value + 1};
  subscribers_[id] = state;
  update_table_waiters(id, state);
}

void event_feed::unsubscribe(subscriber_id id) {
  subscribers_.erase(id);
  nodes_table_waiters_.erase(id);
  subscribers_to_flush_.erase(id);
  pending_deliveries_.erase(std::remove_if(pending_deliveries_.begin(), pending_deliveries_.end(),
                                           [&](const delivery& x) { return x.receiver == id; }),
                            pending_deliveries_.end());
}

void event_feed::acknowledge(subscriber_id id, std::size_t count) {
  const auto found = subscribers_.find(id);
  if (found == subscribers_.end())
    return;
  auto& x = found->second;
  x.unacked_events -= std::min(x.unacked_events, count);
  update_table_waiters(id, x);
  subscribers_to_flush_.insert(id);
}

void event_feed::add(transition change) {
  if (change.version <= newest_version_)
    return;
  if (change.version.value != newest_version_.value + 1)
    buffered_transitions_.clear();
  newest_version_ = change.version;
  for (auto& [id, state] : subscribers_) {
    if (!state.awaits_nodes_table && !state.next_version)
      state.next_version = newest_version_;
    if (!state.awaits_nodes_table && state.has_capacity())
      subscribers_to_flush_.insert(subscribers_to_flush_.end(), id);
  }
  buffered_transitions_.push_back(std::make_shared<const membership_event>(std::move(change)));
  if (buffered_transitions_.size() > buffered_transitions_max)
    buffered_transitions_.pop_front();
}

void event_feed::skip_to(config_version version) {
  if (version <= newest_version_)
    return;
  buffered_transitions_.clear();
  newest_version_ = version;
  for (auto& [id, state] : subscribers_) {
    if (!state.awaits_nodes_table && !state.next_version)
      state.next_version = config_version{version.value + 1};
    subscribers_to_flush_.insert(subscribers_to_flush_.end(), id);
  }
}

void event_feed::add(nodes_view table) {
  const auto version = table.version;
  // A table is useful only if the transitions after it are buffered or still to come.
  if (!version || version.value + 1 < oldest_buffered_version().value)
    return;
  const auto next_event = std::make_shared<const membership_event>(std::move(table));
  for (const auto id : std::exchange(nodes_table_waiters_, {})) {
    auto& state = subscribers_.at(id);
    if (version >= state.last_delivered_version) {
      state.awaits_nodes_table = false;
      state.next_version = config_version{version.value + 1};
      deliver(id, state, next_event);
      subscribers_to_flush_.insert(id);
    }
    update_table_waiters(id, state);
  }
}

std::vector<event_feed::delivery> event_feed::take_deliveries() {
  for (const auto id : std::exchange(subscribers_to_flush_, {}))
    deliver_buffered(id, subscribers_.at(id));
  return std::exchange(pending_deliveries_, {});
}

/// Returns the oldest buffered version, or the next version if the buffer is empty.
config_version event_feed::oldest_buffered_version() const noexcept {
  return config_version{newest_version_.value + 1 - buffered_transitions_.size()};
}

void event_feed::deliver_buffered(subscriber_id id, subscriber& state) {
  while (!state.awaits_nodes_table && state.next_version && *state.next_version <= newest_version_
         && state.has_capacity()) {
    if (*state.next_version < oldest_buffered_version()) {
      state.awaits_nodes_table = true;
      update_table_waiters(id, state);
      return;
    }
    const auto payload = buffered_transitions_[static_cast<std::size_t>(
      state.next_version->value - oldest_buffered_version().value)];
    state.next_version = config_version{state.next_version->value + 1};
    deliver(id, state, payload);
  }
}

/// Updates whether the subscriber is in `nodes_table_waiters_`. Must be called whenever its
/// `awaits_nodes_table` or `unacked_events` changes.
void event_feed::update_table_waiters(subscriber_id id, const subscriber& x) {
  if (x.awaits_nodes_table && x.has_capacity())
    nodes_table_waiters_.insert(id);
  else
    nodes_table_waiters_.erase(id);
}

void event_feed::deliver(subscriber_id id, subscriber& x, event payload) {
  QUORATE_CHECK(x.has_capacity() && version_of(*payload) >= x.last_delivered_version, "version",
                version_of(*payload).value, "heard", x.last_delivered_version.value);
  ++x.unacked_events;
  x.last_delivered_version = version_of(*payload);
  pending_deliveries_.push_back({id, std::move(payload)});
}

} // namespace quorate::membership
