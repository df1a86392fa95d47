// The state of a public watch, which passes updates to a callback or buffers them for `next`.
#pragma once

#include "quorate/client.hpp"
#include "quorate/watch.hpp"
#include "actors/client/client_handle.hpp"
#include "actors/process/callbacks/callback_queue.hpp"
#include "actors/process/facade.hpp"

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

namespace quorate {

/// Buffers at most one batch, because a batch is acknowledged only after its last update is
/// consumed.
///
/// Thread safety: all methods may be called from any thread.
class watch::state : public std::enable_shared_from_this<watch::state> {
public:
  /// If `on_update` is null, updates are buffered until `next` is called. Holding `owner` keeps the
  /// client's session open.
  state(std::shared_ptr<client::state> owner, on_watch_update on_update);

  /// Opens the watch. `on_started`, if set, receives the start revision or an error.
  void start(key_range keys, const watch_options& options,
             std::function<void(result<revision>)> on_started);
  /// Cancels the watch. A callback may still be running.
  void cancel();
  /// Cancels the watch, and waits for a running callback.
  void close();

  revision start_revision() const;
  result<std::optional<watch_update>> next(std::optional<std::chrono::milliseconds> wait);
  void next(on_watch_updates on_update);
  void request_progress(revision reached);

private:
  void on_notification(client_side::watch_notification event);
  void on_batch(kv::watch_batch batch);
  void on_error(const error& reason);
  void enqueue_updates(std::vector<watch_update> updates, bool needs_ack);
  void enqueue_user_callback(result<watch_update> x);

  bool has_update_or_ended() const; ///< Requires `mutex_`.
  void deliver_updates();

  void report_started(const result<revision>& outcome);

  const std::shared_ptr<client::state> client_;
  const kv::watch_id id_;
  const on_watch_update on_update_;
  const std::shared_ptr<api::callback_queue> callback_queue_;
  /// True if the user wants an update when the watch is interrupted or resumes. Set by `start`,
  /// before any event arrives.
  bool reports_interruptions_ = false;

  mutable std::mutex mutex_; ///< Guards the members below.
  std::condition_variable state_changed_;
  std::function<void(result<revision>)> on_started_; ///< Reset after the call.
  revision start_revision_{};
  bool is_cancelled_ = false;
  error failure_;
  std::deque<watch_update> buffered_updates_;
  on_watch_updates on_next_; ///< The callback of a pending asynchronous `next`, if any.
  bool ack_pending_ = false; ///< True if the buffered batch isn't acknowledged yet.
};

namespace api {

/// A watch for the library's internal use. Its destructor doesn't wait for callbacks.
class internal_watch {
public:
  /// `on_update` may block.
  internal_watch(std::shared_ptr<client::state> owner, key_range keys, const watch_options& options,
                 on_watch_update on_update);
  internal_watch(internal_watch&&) noexcept = default;
  internal_watch& operator=(internal_watch&& other) noexcept;
  ~internal_watch();

private:
  std::shared_ptr<watch::state> state_;
};

} // namespace api

} // namespace quorate
