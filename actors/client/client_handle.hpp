// A client's connection to its `clients_actor`. It may outlive the actor system.
#pragma once

#include "quorate/client.hpp"
#include "actors/client/common_deadline.hpp"
#include "actors/client/lease_signals.hpp"
#include "actors/client/list_scheduler.hpp"
#include "actors/framework/signals.hpp"
#include "actors/process/callbacks/callback_queue.hpp"

#include <caf/actor.hpp>

#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <utility>

namespace quorate::api {

/// Keeps the shared `clients_actor` alive until the handle is closed, either by its user or by the
/// actor system's shutdown.
///
/// Every submitted request completes exactly once, and never inside `submit`: with the actor's
/// reply, or with `shutting_down` if the handle is closed. The handle starts to refuse requests
/// before the actor receives `close_client`, so no request is lost.
///
/// Thread safety: all methods may be called from any thread. The lock is held for one enqueue at
/// most.
class client_handle {
public:
  client_handle(caf::actor clients, actors::client_id id,
                std::shared_ptr<user_threads> callback_threads,
                std::shared_ptr<const common_deadline> deadline);
  /// Creates a handle that shares the connection of `parent` but has its own principal and limits.
  /// Calling `close` on the new handle does nothing; it closes together with `parent`.
  client_handle(const client_handle& parent, principal requester, call_limits limits);

  client_handle(const client_handle&) = delete;
  client_handle& operator=(const client_handle&) = delete;

  /// Submits a request. The request times out after `timeout_ms` or at the client's deadline,
  /// whichever comes first.
  void submit(client_side::client_request request,
              std::function<void(client_side::client_reply)> done,
              std::uint64_t timeout_ms = actors::never);

  /// Runs `call` on the thread that delivers replies, or on a callback thread if the handle is
  /// closed.
  void post_callback(std::function<void()> call);

  /// Returns a new watch id that is unique in this process.
  static kv::watch_id next_watch_id();
  /// Opens a watch. `callback` runs on the thread that delivers replies; its last call has an
  /// error.
  void open_watch(kv::watch_begin request, bool progress,
                  std::function<void(client_side::watch_notification)> callback);
  void acknowledge_watch(kv::watch_id id);
  /// Requests one progress notification, sent once the watch has delivered all changes up to
  /// `target_revision`.
  void request_watch_progress(kv::watch_id id, revision target_revision);
  void close_watch(kv::watch_id id);

  /// Keeps a granted lease alive. `callback` runs on the thread that delivers replies.
  void keep_lease_alive(lease_id id, actors::lease_validity validity,
                        std::function<void(actors::lease_update)> callback);
  void stop_keep_alive(lease_id id);

  /// Returns a new queue for user callbacks that may block.
  std::shared_ptr<callback_queue> make_callback_queue(work_kind kind = work_kind::callback) const;

  /// Refuses further requests. Earlier requests still complete. Idempotent.
  void close();

  bool closed() const;
  list_scheduler& lists() const noexcept {
    return connection_->lists;
  }
  const principal& identity() const noexcept {
    return identity_;
  }
  const call_limits& limits() const noexcept {
    return limits_;
  }

private:
  template <class Callback>
  void fail_with_shutting_down(Callback callback) const;
  std::uint64_t request_timeout_ms() const;

  struct shared_connection {
    std::mutex mutex;
    caf::actor clients_actor_ref; ///< Null once the handle is closed.
    actors::client_id id;
    std::shared_ptr<user_threads> callback_threads;
    std::shared_ptr<const common_deadline> deadline;
    list_scheduler lists;
  };

  const std::shared_ptr<shared_connection> connection_;
  const principal identity_;
  const call_limits limits_;
  const bool owns_connection_ = true;
};

/// A copyable promise. If the last copy is destroyed without a value, the future receives
/// `shutting_down` instead of a broken-promise exception.
template <class T>
class reply_promise {
public:
  reply_promise() : state_(std::make_shared<state>()) {
    // nop
  }

  std::future<result<T>> future() {
    return state_->promise.get_future();
  }

  void operator()(result<T> answer) const {
    state_->is_fulfilled = true;
    state_->promise.set_value(std::move(answer));
  }

private:
  struct state {
    std::promise<result<T>> promise;
    bool is_fulfilled = false;

    ~state() {
      if (!is_fulfilled)
        promise.set_value(make_error(errc::shutting_down));
    }
  };

  std::shared_ptr<state> state_;
};

} // namespace quorate::api
