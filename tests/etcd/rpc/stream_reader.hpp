// Sends requests to a stream, and waits for its responses.
#pragma once

#include "service/etcd/rpc/stream.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

namespace quorate::etcd {

template <class Request, class Response>
class stream_reader {
public:
  /// Creates the stream by calling `open(ready_callback)`.
  template <class Open>
  explicit stream_reader(Open open) : stream_(open([this] { on_ready(); })) {
    // nop
  }
  ~stream_reader() {
    stream_->on_disconnect();
  }
  stream_reader(const stream_reader&) = delete;
  stream_reader& operator=(const stream_reader&) = delete;

  void send(const Request& request) {
    stream_->on_request(request);
  }

  /// Returns the next response, or `nullopt` on timeout or at the end of the stream.
  std::optional<Response> next(std::chrono::milliseconds wait = std::chrono::seconds{60}) {
    const auto until = std::chrono::steady_clock::now() + wait;
    for (;;) {
      if (auto response = stream_->take())
        return response;
      if (stream_->final_outcome())
        return std::nullopt;
      std::unique_lock lock{mutex_};
      if (!changed_.wait_until(lock, until, [this] { return ready_; }))
        return std::nullopt;
      ready_ = false;
    }
  }

  stream<Request, Response>& underlying_stream() noexcept {
    return *stream_;
  }

private:
  void on_ready() {
    const std::lock_guard guard{mutex_};
    ready_ = true;
    changed_.notify_all();
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  bool ready_ = false;
  const stream_ptr<Request, Response> stream_;
};

} // namespace quorate::etcd
