// A subscription to membership events: the user's handle, and the actor that runs the callback.
#pragma once

#include "quorate/events.hpp"
#include "actors/framework/actor.hpp"
#include "actors/framework/lifetime/monitors.hpp"
#include "actors/framework/signals.hpp"
#include "actors/node/subscription_signals.hpp"
#include "actors/process/callbacks/callback_queue.hpp"

#include <caf/actor.hpp>

#include <functional>
#include <memory>
#include <mutex>
#include <vector>

namespace quorate {

/// Shared by the actor and the user, who may cancel the subscription at any time.
///
/// Thread safety: all methods may be called from any thread.
class membership_subscription::state
  : public std::enable_shared_from_this<membership_subscription::state> {
public:
  state(std::function<void(const membership_event&)> on_event,
        std::shared_ptr<api::callback_queue> calls);

  /// Queues the user's callback for each event, and then calls `taken` to acknowledge the batch.
  /// Skips the events if the subscription is cancelled. Doesn't block.
  void deliver_events(std::vector<std::shared_ptr<const membership_event>> events,
                      std::function<void()> taken);
  void attach_listener(caf::actor listener);
  /// Called when the listener actor terminates.
  void detach_listener();
  void cancel();

private:
  const std::function<void(const membership_event&)> on_event_;
  const std::shared_ptr<api::callback_queue> callback_queue_;
  std::mutex mutex_;
  caf::actor listener_; ///< Null after the subscription has ended.
};

namespace api {

/// Receives `membership_events`, runs the user's callback for each, and acknowledges them. Stops
/// with the user's handle or with the `subscription_actor`.
class listener_actor final : public actors::event_actor {
public:
  listener_actor(caf::actor_config& config, caf::actor subscription, subscription_options options,
                 std::shared_ptr<membership_subscription::state> user);

  const char* name() const override;

protected:
  caf::behavior make_behavior() override;
  void on_exit() override;

private:
  actors::monitors monitors_;
  caf::actor subscription_actor_;
  subscription_options options_;
  std::shared_ptr<membership_subscription::state> subscription_state_;
};

} // namespace api

} // namespace quorate
