// Sends a stream's responses to its client, one after the other: the same for gRPC and the gateway.
#pragma once

#include "etcd/rpc/outcome.hpp"
#include "etcd/rpc/stream.hpp"

#include <functional>
#include <mutex>
#include <optional>
#include <utility>

namespace quorate::etcd {

/// What others may end: because the server stops, or the client has gone.
class cancellable {
public:
  virtual ~cancellable() = default;
  /// Takes effect once the client has taken the response that is being sent. Idempotent.
  virtual void cancel(outcome reason) = 0;
};

inline outcome client_disconnected() {
  return {status_code::cancelled, "context canceled"};
}

/// Thread safety: all methods may be called from any thread, `open` once and first.
template <class Request, class Response>
class stream_sender : public cancellable {
public:
  using stream_factory = std::function<stream_ptr<Request, Response>(ready_callback)>;

  void open(const stream_factory& make) {
    source_ = make([this] { on_ready(); });
    send_next();
  }

  void cancel(outcome reason) override {
    {
      const std::lock_guard guard{mutex_};
      if (!cancelled_)
        cancelled_ = std::move(reason);
      if (std::exchange(busy_, true))
        return;
    }
    send_next();
  }

protected:
  /// Sends it, and calls `on_sent` when the client has it.
  virtual void write(Response response) = 0;
  /// Ends the call. No response is being sent then, and nothing is called any more.
  virtual void finish(outcome result) = 0;

  void on_sent(bool arrived) {
    if (!arrived)
      cancel(client_disconnected()); // It is busy, so this only notes the reason.
    send_next();
  }

  const stream_ptr<Request, Response>& source() const noexcept {
    return source_;
  }

private:
  void on_ready() {
    {
      const std::lock_guard guard{mutex_};
      ready_again_ = true;
      if (std::exchange(busy_, true))
        return;
    }
    send_next();
  }

  /// Only to be called by the thread that has set `busy_`.
  void send_next() {
    do {
      if (auto reason = begin_round())
        return finish(std::move(*reason));
      if (auto response = source_->take())
        return write(std::move(*response));
      if (auto result = source_->final_outcome())
        return finish(std::move(*result));
    } while (!try_become_idle());
  }

  /// Returns why the stream was cancelled, if it was.
  std::optional<outcome> begin_round() {
    const std::lock_guard guard{mutex_};
    ready_again_ = false;
    return cancelled_;
  }

  /// False: something has happened since the round began, so another one is needed.
  bool try_become_idle() {
    const std::lock_guard guard{mutex_};
    busy_ = ready_again_ || cancelled_;
    return !busy_;
  }

  stream_ptr<Request, Response> source_;
  std::mutex mutex_;
  bool busy_ = true; ///< A thread looks for the next response, or one is being sent.
  bool ready_again_ = false;
  std::optional<outcome> cancelled_;
};

} // namespace quorate::etcd
