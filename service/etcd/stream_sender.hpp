// Sends a stream's responses to its client one at a time. Shared by gRPC and the gateway.
#pragma once

#include "service/etcd/rpc/outcome.hpp"
#include "service/etcd/rpc/stream.hpp"

#include <functional>
#include <mutex>
#include <optional>
#include <utility>

namespace quorate::etcd {

/// A stream that can be cancelled on server shutdown or client disconnect.
class cancellable {
public:
  virtual ~cancellable() = default;
  /// Cancels the stream once the response in flight has been sent. Idempotent.
  virtual void cancel(outcome reason) = 0;
};

inline outcome client_disconnected_error() {
  return {status_code::cancelled, "context canceled"};
}

/// Thread safety: all methods may be called from any thread. Call `open` first, exactly once.
template <class Request, class Response>
class stream_sender : public cancellable {
public:
  using stream_factory = std::function<stream_ptr<Request, Response>(ready_callback)>;

  void open(const stream_factory& make) {
    source_ = make([this] { on_source_ready(); });
    send_next();
  }

  void cancel(outcome reason) override {
    {
      const std::lock_guard guard{mutex_};
      if (!cancel_reason_)
        cancel_reason_ = std::move(reason);
      if (std::exchange(busy_, true))
        return;
    }
    send_next();
  }

protected:
  /// Sends `response`, and calls `on_sent` on completion.
  virtual void write(Response response) = 0;
  /// Completes the RPC. No write is in flight, and no further calls follow.
  virtual void finish(outcome result) = 0;

  /// Returns true to postpone the next response; the subclass must then call `on_sent` later.
  virtual bool postpone_next_response() {
    return false;
  }

  void on_sent(bool arrived) {
    if (!arrived)
      cancel(client_disconnected_error()); // `busy_` is set, so this only records the reason.
    send_next();
  }

  const stream_ptr<Request, Response>& source() const noexcept {
    return source_;
  }

private:
  void on_source_ready() {
    {
      const std::lock_guard guard{mutex_};
      has_pending_wakeup_ = true;
      if (std::exchange(busy_, true))
        return;
    }
    send_next();
  }

  /// Sends the next response or the final status, if available. Only the thread that has set
  /// `busy_` may call this.
  void send_next() {
    do {
      if (auto reason = begin_poll())
        return finish(std::move(*reason));
      if (postpone_next_response())
        return;
      if (auto response = source_->take())
        return write(std::move(*response));
      if (auto result = source_->final_outcome())
        return finish(std::move(*result));
    } while (!try_become_idle());
  }

  /// Clears `has_pending_wakeup_` before the source is polled. Returns the cancellation reason if
  /// the stream was cancelled.
  std::optional<outcome> begin_poll() {
    const std::lock_guard guard{mutex_};
    has_pending_wakeup_ = false;
    return cancel_reason_;
  }

  /// Clears `busy_` and returns true, unless a response or cancellation has arrived since
  /// `begin_poll`.
  bool try_become_idle() {
    const std::lock_guard guard{mutex_};
    busy_ = has_pending_wakeup_ || cancel_reason_;
    return !busy_;
  }

  stream_ptr<Request, Response> source_;
  std::mutex mutex_;
  bool busy_ = true; ///< True while a thread is fetching or sending a response.
  bool has_pending_wakeup_ = false;
  std::optional<outcome> cancel_reason_;
};

} // namespace quorate::etcd
