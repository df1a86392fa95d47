// Base class for gRPC and JSON gateway streams. It registers the stream with `open_streams`, which
// owns it.
#pragma once

#include "platform/task_pool.hpp"
#include "service/etcd/dispatch.hpp"
#include "service/etcd/open_streams.hpp"
#include "service/etcd/stream_sender.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <utility>

namespace quorate::etcd {

/// Thread safety: same as `stream_sender`.
template <class Request, class Response>
class registered_stream
  : public stream_sender<Request, Response>,
    public std::enable_shared_from_this<registered_stream<Request, Response>> {
public:
  /// `streams` and `tasks` must outlive this object.
  registered_stream(open_streams& streams, platform::task_pool& tasks)
    : streams_(streams),
      tasks_(tasks) {
    // nop
  }
  registered_stream(const registered_stream&) = delete;
  registered_stream& operator=(const registered_stream&) = delete;
  ~registered_stream() override {
    if (this->source())
      this->source()->on_disconnect();
  }

  void start(const typename stream_sender<Request, Response>::stream_factory& make) {
    streams_.add(*this, this->shared_from_this());
    this->open(make);
  }

protected:
  /// Sends the final status to the client. Called by `finish`.
  virtual void send_final_status(const outcome& result) = 0;
  /// Returns false while the port's response budget is exhausted.
  virtual bool has_response_budget() const = 0;

  /// Returns the callback to invoke when sending a response has succeeded or failed.
  std::function<void(bool arrived)> make_on_sent_callback() {
    return [self = this->shared_from_this()](bool arrived) { self->on_sent(arrived); };
  }

private:
  /// Streams that carry values wait for the response budget. Keep-alives and locks never wait.
  bool postpone_next_response() final {
    constexpr std::chrono::milliseconds retry_delay{100};
    if (!is_one_of<Request, pb::WatchRequest, pb::SnapshotRequest,
                   elections::LeaderRequest> || has_response_budget())
      return false;
    tasks_.run_after(retry_delay, [self = this->shared_from_this()] { self->on_sent(true); });
    return true;
  }

  void finish(outcome result) final {
    send_final_status(result);
    // Unregister on another thread: this thread may be inside a method of the stream being
    // destroyed.
    tasks_.run([self = this->shared_from_this()] { self->streams_.remove(*self); });
  }

  open_streams& streams_;
  platform::task_pool& tasks_;
};

} // namespace quorate::etcd
