// A connected socket in an event loop.
#pragma once

#include "platform/descriptor.hpp"
#include "runtime/base/private_boost.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>

#include <utility>

namespace quorate::platform {

/// A socket that reports readability and writability through callbacks. At most one read wait and
/// one write wait can be pending. The caller must keep this object alive until a pending wait
/// completes, for example by capturing its owner in the callback.
///
/// Thread safety: not thread-safe.
class watched_socket {
public:
  /// Leaves the socket closed if the event loop can't register it.
  watched_socket(boost::asio::io_context& loop, descriptor from) : socket_(loop) {
    boost::system::error_code problem;
    socket_.assign(from.get(), problem);
    if (!problem)
      from.release(); // `socket_` owns it now.
  }

  bool is_open() const {
    return socket_.is_open();
  }
  int get() {
    return socket_.native_handle();
  }
  descriptor release() {
    return descriptor{socket_.release()};
  }
  void close() {
    boost::system::error_code ignored;
    socket_.close(ignored);
  }

  /// Calls `callback` once the socket is readable. Does nothing if a read wait is already pending.
  template <class Callback>
  void when_readable(Callback callback) {
    wait(socket_.wait_read, has_pending_read_wait_, std::move(callback));
  }
  /// Calls `callback` once the socket is writable. Does nothing if a write wait is already pending.
  template <class Callback>
  void when_writable(Callback callback) {
    wait(socket_.wait_write, has_pending_write_wait_, std::move(callback));
  }
  bool has_pending_write_wait() const noexcept {
    return has_pending_write_wait_;
  }

private:
  using socket = boost::asio::posix::stream_descriptor;

  template <class Callback>
  void wait(socket::wait_type event, bool& is_waiting, Callback callback) {
    if (std::exchange(is_waiting, true))
      return;
    socket_.async_wait(event, [&is_waiting, callback = std::move(callback)](const auto& problem) {
      is_waiting = false;
      if (!problem)
        callback();
    });
  }

  socket socket_;
  bool has_pending_read_wait_ = false;
  bool has_pending_write_wait_ = false;
};

} // namespace quorate::platform
