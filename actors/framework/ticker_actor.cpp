#include "actors/framework/ticker_actor.hpp"

#include "actors/process/process.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <utility>

namespace quorate::actors {

ticker_actor::ticker_actor(caf::actor_config& config, ticker_options options,
                           caf::actor_clock::time_point start)
  : event_actor(config),
    options_(options),
    start_(start) {
  // nop
}

const char* ticker_actor::name() const {
  return "ticker";
}

caf::behavior ticker_actor::make_behavior() {
  wait();
  return {
    [this](const request_ticks& x) {
      const auto id = current_sender()->id();
      auto node = caf::actor_cast<caf::actor>(current_sender());
      forget(id);
      if (x.at_ms == 0) {
        awake_.emplace(id, std::move(node));
      } else if (x.at_ms != never) { // As a duration, `never` would be negative.
        sleepers_.emplace(id, sleeper{std::move(node), x.at_ms});
        due_.emplace(x.at_ms, id);
      }
      wait();
    },
    [this](stop_ticks) { forget(current_sender()->id()); },
    [this](const request_alarm& x) {
      alarms_.emplace(x.at_ms, caf::actor_cast<caf::actor_addr>(current_sender()));
      wait();
    },
    [this](request_flush) { schedule_flush(caf::actor_cast<caf::actor>(current_sender())); },
    [this](alarm) { ring(); },
  };
}

/// Beats all the time, because an in-process cluster always has nodes that wait.
void ticker_actor::wait() {
  if (!std::exchange(waiting_, true))
    delayed_send(this, options_.tick, alarm{});
}

void ticker_actor::ring() {
  waiting_ = false;
  wait();
  beat();
}

void ticker_actor::schedule_flush(const caf::actor& receiver) {
  delayed_send(receiver, std::chrono::microseconds{1}, flush{});
}

std::optional<std::uint64_t> ticker_actor::next_ms() const {
  if (!awake_.empty())
    return 0;
  std::optional<std::uint64_t> next;
  if (!due_.empty())
    next = due_.begin()->first;
  if (!alarms_.empty())
    next = std::min(next.value_or(alarms_.begin()->first), alarms_.begin()->first);
  return next;
}

std::uint64_t ticker_actor::now_ms() const {
  return ms_since(start_, clock());
}

void ticker_actor::beat() {
  for (const auto& [id, node] : awake_)
    send(node, tick{});
  const auto now = now_ms();
  while (!due_.empty() && due_.begin()->first <= now) {
    const auto found = sleepers_.find(due_.begin()->second);
    send(found->second.node, tick{});
    sleepers_.erase(found);
    due_.erase(due_.begin());
  }
  for (; !alarms_.empty() && alarms_.begin()->first <= now; alarms_.erase(alarms_.begin()))
    if (const auto receiver = caf::actor_cast<caf::actor>(alarms_.begin()->second))
      send(receiver, alarm{alarms_.begin()->first});
}

void ticker_actor::forget(caf::actor_id node) {
  awake_.erase(node);
  if (const auto found = sleepers_.find(node); found != sleepers_.end()) {
    due_.erase({found->second.at_ms, node});
    sleepers_.erase(found);
  }
}

void ticker_actor::on_exit() {
  awake_.clear();
  sleepers_.clear();
  due_.clear();
  alarms_.clear();
}

} // namespace quorate::actors
