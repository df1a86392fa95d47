#include "runtime/membership/answers/event_feed.hpp"

#include "runtime/base/check.hpp"

#include <algorithm>
#include <utility>

namespace quorate::membership {

void event_feed::subscribe(subscriber_id id, const subscription_options& options) {
  subscriber state;
  state.in_flight_max = std::clamp<std::size_t>(options.in_flight_max, 1, in_flight_limit);
  state.needs_table = options.begin_with_snapshot;
  if (!state.needs_table && newest_)
    state.next = config_version{newest_.value + 1};
  subscribers_[id] = state;
  update_waiting(id, state);
}

void event_feed::unsubscribe(subscriber_id id) {
  subscribers_.erase(id);
  waiting_.erase(id);
  ready_to_deliver_.erase(id);
  ready_.erase(std::remove_if(ready_.begin(), ready_.end(),
                              [&](const delivery& x) { return x.receiver == id; }),
               ready_.end());
}

void event_feed::acknowledge(subscriber_id id, std::size_t count) {
  const auto found = subscribers_.find(id);
  if (found == subscribers_.end())
    return;
  auto& x = found->second;
  x.in_flight -= std::min(x.in_flight, count);
  update_waiting(id, x);
  ready_to_deliver_.insert(id);
}

void event_feed::add(transition change) {
  if (change.version <= newest_)
    return;
  if (change.version.value != newest_.value + 1)
    buffered_.clear();
  newest_ = change.version;
  for (auto& [id, state] : subscribers_) {
    if (!state.needs_table && !state.next)
      state.next = newest_;
    if (!state.needs_table && state.has_capacity())
      ready_to_deliver_.insert(ready_to_deliver_.end(), id);
  }
  buffered_.push_back(std::make_shared<const membership_event>(std::move(change)));
  if (buffered_.size() > buffered_max)
    buffered_.pop_front();
}

void event_feed::add(nodes_view table) {
  const auto version = table.version;
  // A table is useful only if the transitions after it are buffered or still to come.
  if (!version || version.value + 1 < oldest().value)
    return;
  const auto event = std::make_shared<const membership_event>(std::move(table));
  for (const auto id : std::exchange(waiting_, {})) {
    auto& state = subscribers_.at(id);
    if (version >= state.last_delivered) {
      state.needs_table = false;
      state.next = config_version{version.value + 1};
      deliver(id, state, event);
      ready_to_deliver_.insert(id);
    }
    update_waiting(id, state);
  }
}

std::vector<event_feed::delivery> event_feed::take() {
  for (const auto id : std::exchange(ready_to_deliver_, {}))
    deliver_buffered(id, subscribers_.at(id));
  return std::exchange(ready_, {});
}

/// Returns the oldest buffered version, or the next version if the buffer is empty.
config_version event_feed::oldest() const noexcept {
  return config_version{newest_.value + 1 - buffered_.size()};
}

void event_feed::deliver_buffered(subscriber_id id, subscriber& state) {
  while (!state.needs_table && state.next && *state.next <= newest_ && state.has_capacity()) {
    if (*state.next < oldest()) {
      state.needs_table = true;
      update_waiting(id, state);
      return;
    }
    const auto payload = buffered_[static_cast<std::size_t>(state.next->value - oldest().value)];
    state.next = config_version{state.next->value + 1};
    deliver(id, state, payload);
  }
}

/// Must be called whenever a subscriber's `needs_table` or `in_flight` changes.
void event_feed::update_waiting(subscriber_id id, const subscriber& x) {
  if (x.needs_table && x.has_capacity())
    waiting_.insert(id);
  else
    waiting_.erase(id);
}

void event_feed::deliver(subscriber_id id, subscriber& x, event payload) {
  QUORATE_CHECK(x.has_capacity() && version_of(*payload) >= x.last_delivered, "version",
                version_of(*payload).value, "heard", x.last_delivered.value);
  ++x.in_flight;
  x.last_delivered = version_of(*payload);
  ready_.push_back({id, std::move(payload)});
}

} // namespace quorate::membership
