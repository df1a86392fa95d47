// The state of a `leader_task`, and the actor that schedules its callbacks.
#pragma once

#include "quorate/leader_task.hpp"
#include "actors/framework/actor.hpp"
#include "actors/framework/signals.hpp"
#include "actors/node/subscription_signals.hpp"
#include "actors/process/callbacks/callback_queue.hpp"
#include "runtime/driver/leader_callbacks.hpp"

#include <caf/actor.hpp>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>

namespace quorate {

/// State shared between the `leader_task_actor` and the user, who may stop the task at any time.
///
/// Thread safety: all methods may be called from any thread.
class leader_task::state : public std::enable_shared_from_this<leader_task::state> {
public:
  state(leader_callbacks user, std::shared_ptr<api::callback_queue> calls);

  /// Queues the user's callback, and calls `returned` after it. Skips the user's callback if the
  /// task has stopped.
  void enqueue_callback(const driver::leader_callbacks::callback& invocation,
                        std::function<void()> returned);
  void attach_actor(caf::actor actor);
  /// Called when the actor terminates. No callbacks are queued afterwards.
  void detach_actor();
  /// Asks the actor to terminate, without waiting.
  void request_stop();
  /// Stops the task without waiting for its actor, because the caller may be running on that
  /// actor's thread.
  void stop();

  std::optional<fencing_token> token() const;

private:
  void run_user_callback(const driver::leader_callbacks::callback& invocation);

  const leader_callbacks user_callbacks_;
  const std::shared_ptr<api::callback_queue> callback_queue_;
  std::atomic<std::uint64_t> fencing_token_{0};
  std::mutex mutex_;
  caf::actor actor_; ///< Null once the actor has terminated.
};

namespace api {

/// Receives a node's `leadership_changed` events, across restarts, and runs the callbacks that
/// `leader_callbacks` selects, one at a time. Terminates on `dismissed`, after a final callback if
/// one is due.
class leader_task_actor final : public actors::event_actor {
public:
  leader_task_actor(caf::actor_config& config, std::shared_ptr<leader_task::state> user);

  const char* name() const override;

protected:
  caf::behavior make_behavior() override;
  void on_exit() override;

private:
  void schedule_flush();
  void run_next_callback();

  driver::leader_callbacks callback_selector_;
  std::shared_ptr<leader_task::state> task_state_;
  bool callback_running_ = false; ///< True while a user callback is pending.
  bool flush_scheduled_ = false;
  bool stop_requested_ = false;
};

} // namespace api

} // namespace quorate
