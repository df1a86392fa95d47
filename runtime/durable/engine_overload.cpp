// The part of `engine` that gives up the requests that handlers hold up, and names the entities
// that are in trouble.
#include "runtime/durable/engine.hpp"
#include "runtime/sharding/calls/started_call.hpp"

namespace quorate::durable {

namespace {

constexpr std::uint64_t mailbox_sweep_interval_ms = 100;
/// A hand-off delays all keys of the shard, so it waits for a handler only until that handler has
/// run for half of the default request timeout. The fencing token makes the handler harmless.
constexpr std::uint64_t draining_handler_ms_max = 5'000;
constexpr std::uint64_t overdue_delivery_ms_min = 60'000;

} // namespace

/// Fails the selected requests whose handler isn't running. May destroy the activation.
template <class Predicate>
void engine::fail_unstarted(activation& entity, Predicate is_selected, error (*reason)()) {
  std::list<task> selected;
  for (auto next = entity.first_unstarted(); next != entity.mailbox.end();)
    if (const auto current = next++; is_selected(*current))
      selected.splice(selected.end(), entity.mailbox, current);
  if (selected.empty())
    return;
  counts_.refused_total += selected.size();
  while (!selected.empty())
    mailboxes_.complete(entity, selected, reason());
  advance(entity);
}

void engine::cancel(const std::string& key, call_id call) {
  const address location{shard_of(key), key};
  if (waiters_.cancel(location, call))
    return;
  if (auto* active = find(location))
    fail_unstarted(
      *active, [call](const task& x) { return x.call == call; }, calls::cancelled_call_error);
}

/// Requests that wait for the store aren't swept, because `overloaded` would name the wrong cause.
void engine::sweep_mailboxes() {
  const auto now_ms = now().steady_ms;
  const bool is_due = now_ms >= sweep_ms_;
  if (is_due || sweep_ms_ == never || mailboxes_.request_bytes() == 0)
    sweep_ms_ = mailboxes_.request_bytes() > 0 ? now_ms + mailbox_sweep_interval_ms : never;
  if (!is_due)
    return;
  std::vector<activation_id> held_up{runnable_.begin(), runnable_.end()};
  for (const auto& [id, handler] : monitor_.running()) {
    held_up.push_back(id);
    if (auto* entity = find(id); entity != nullptr && shards_.at(entity->location.first).is_draining
                                 && now_ms >= handler.started_ms + draining_handler_ms_max)
      abandon_requests(*entity);
  }
  for (const auto id : held_up)
    if (auto* entity = find(id))
      fail_unstarted(
        *entity, [now_ms](const task& x) { return now_ms >= x.start_by_ms; },
        calls::waited_too_long_error);
}

/// Fails all requests of an entity whose handler is running, so that they don't delay a hand-off.
void engine::abandon_requests(activation& entity) {
  entity.is_result_stale = entity.is_result_stale || !entity.is_delivering;
  fail_unstarted(
    entity, [](const task&) { return true; }, shard_not_owned_error);
}

void engine::check_hung_handlers() {
  for (const auto id : monitor_.take_hung_handlers(now().steady_ms)) {
    guard_.end_abandoned(id);
    if (const auto* entity = find(id))
      guard_.on_stuck(entity->location);
  }
}

agenda::wakeup engine::oldest_wakeup() const {
  auto out = agenda_.oldest(now());
  for (const auto id : wakeups_.active())
    if (const auto& entity = activations_.at(id);
        entity.wakeup->waiting_since_ms < out.waiting_since_ms)
      out = {entity.location, false, entity.wakeup->waiting_since_ms};
  return out;
}

std::vector<troubled_entity> engine::troubled_entities() const {
  auto out = monitor_.troubled_entities(now().steady_ms);
  if (const auto oldest = oldest_wakeup();
      !control_.is_paused && now().steady_ms >= oldest.waiting_since_ms + overdue_delivery_ms_min)
    out.push_back({health_check::overdue_deliveries, {}, oldest.entity.second, {}});
  return out;
}

} // namespace quorate::durable
