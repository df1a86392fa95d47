// The state of a public watch: its callback, or updates that its user hasn't taken yet.
#pragma once

#include "quorate/client.hpp"
#include "quorate/watch.hpp"
#include "api/callbacks/call_queue.hpp"
#include "api/client_handle.hpp"
#include "api/facade.hpp"

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

namespace quorate {

/// A batch is acknowledged when its last update has been taken, so no more than one is ever kept
/// here.
///
/// Thread safety: all methods may be called from any thread.
class watch::state : public std::enable_shared_from_this<watch::state> {
public:
  /// Without `on_update`, updates wait for `next`. Keeps the client's session open.
  state(std::shared_ptr<client::state> of, on_watch_update on_update);

  /// `begun` is called when the watch has begun, or can't; it may be empty.
  void begin(key_range keys, const watch_options& how, std::function<void(result<revision>)> begun);
  /// Ends the watch. A callback may still be under way.
  void end();
  /// Ends the watch, and waits for a callback that is under way.
  void close();

  revision from() const;
  result<std::optional<watch_update>> next(std::optional<std::chrono::milliseconds> wait);
  void next(on_watch_updates on_update);
  void report_at(revision reached);

private:
  void handle(client_side::watch_notification what);
  void handle(kv::watch_batch batch);
  void handle(const error& why);
  void add(std::vector<watch_update> all, bool is_last);
  void call_user(result<watch_update> x);

  bool is_ready() const; ///< Call it under the lock.
  void deliver_updates();

  void report_begun(const result<revision>& x);

  const std::shared_ptr<client::state> client_;
  const kv::watch_id id_;
  const on_watch_update on_update_;
  const std::shared_ptr<api::call_queue> calls_;
  bool wants_interruptions_ = false; ///< Set before the first event.

  mutable std::mutex mutex_; ///< Guards what follows.
  std::condition_variable news_;
  std::function<void(result<revision>)> begun_; ///< Empty once it was called.
  revision from_{};
  bool ended_ = false; ///< The user has ended the watch.
  error failure_;
  std::deque<watch_update> waiting_;
  on_watch_updates on_next_;          ///< The callback of `next`, if one waits.
  bool owes_acknowledgement_ = false; ///< The last of them ends a batch, which is acknowledged when
                                      ///< it is taken.
};

namespace api {

/// A watch for quorate's own use: its end doesn't wait for callbacks.
class own_watch {
public:
  /// `on_update` may take its time.
  own_watch(std::shared_ptr<client::state> of, key_range keys, const watch_options& options,
            on_watch_update on_update);
  own_watch(own_watch&&) noexcept = default;
  own_watch& operator=(own_watch&& other) noexcept;
  ~own_watch();

private:
  std::shared_ptr<watch::state> state_;
};

} // namespace api

} // namespace quorate
