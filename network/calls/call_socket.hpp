// The socket and the link of a `call_connection`.
#pragma once

#include "messages/wire.hpp"
#include "network/calls/call_connection.hpp"
#include "platform/watched_socket.hpp"
#include "runtime/wire/link.hpp"

#include <boost/asio/io_context.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <variant>
#include <vector>

namespace quorate::network {

/// Reads in the thread of its loop, and writes in whichever has something to say.
///
/// Thread safety: as `call_connection`; all other methods in the loop's thread only.
class call_socket final : public call_connection, public std::enable_shared_from_this<call_socket> {
public:
  /// Called in the loop's thread.
  struct callbacks {
    /// Both ends have greeted.
    std::function<void()> on_open;
    /// All that has come together.
    std::function<void(std::vector<wire::message>)> on_messages;
    /// The last call.
    std::function<void(const error& reason)> on_closed;
  };

  /// `clock_ahead_ms`: by how much the clock that `link` knows is ahead of the loop's.
  call_socket(std::shared_ptr<boost::asio::io_context> loop, platform::descriptor socket,
              wire::link link, std::uint64_t clock_ahead_ms);

  void start(callbacks owner, std::uint64_t now_ms);
  void tick(std::uint64_t now_ms);
  /// Says why, and ends. `none`: it isn't needed any more.
  void close(error reason);
  /// Ends it if nobody has used it for so long, and no call is under way.
  void close_if_idle(std::uint64_t for_ms);
  /// Nothing is heard of it any more.
  void drop();

  bool is_open() const;
  wire::hello peer() const;

  bool send(const wire::call<calls::request>& x) override;
  bool send(const wire::call<calls::reply>& x) override;
  bool send(const wire::call_refused& x) override;
  bool send(const calls::open_channel& x);
  /// In the loop's thread, behind all that has come with what it hears now.
  void flush() override;
  void flush_soon() override;

private:
  using outgoing = std::variant<wire::call<calls::request>, wire::call<calls::reply>,
                                wire::call_refused, calls::open_channel>;

  template <class T>
  bool enqueue(const T& message);
  bool has_large_backlog() const;
  void defer_flush();
  void write_in_loop();
  void write_all();
  void fill_link();
  bool write_front(std::unique_lock<std::mutex>& lock);
  void wait_to_read();
  void wait_to_write();
  void read_some();
  void deliver(std::vector<wire::message> messages);
  void finish_if_closed();
  /// The time that the link knows.
  std::uint64_t link_ms() const noexcept {
    return now_ms_ + clock_ahead_ms_ - read_paused_ms_;
  }

  const std::shared_ptr<boost::asio::io_context> loop_;
  const std::uint64_t clock_ahead_ms_;
  platform::watched_socket socket_;
  callbacks owner_;
  std::uint64_t now_ms_ = 0;         ///< The loop's, as of the last event.
  std::uint64_t peer_alive_ms_ = 0;  ///< When the other end was last known to live, while it has to
                                     ///< read.
  std::uint64_t read_paused_ms_ = 0; ///< So long nothing was read of it, although it lived.
  std::uint64_t last_used_ms_ = 0;   ///< When something was last heard, upkeep apart.
  bool was_open_ = false;
  bool is_closed_ = false;

  mutable std::mutex mutex_; ///< Guards what follows.
  wire::link link_;
  std::deque<outgoing> waiting_; ///< Until there is room in the link.
  std::size_t waiting_bytes_ = 0;
  std::size_t calls_in_flight_ = 0; ///< Calls that were sent.
  std::string output_;              ///< Is being written, from `written_` on.
  std::size_t written_ = 0;
  bool is_writing_ = false;         ///< A thread does.
  bool send_buffer_full_ = false;   ///< The system takes no more for now.
  bool is_reading_ = true;          ///< Else the other end has to read first.
  bool wrote_while_paused_ = false; ///< Something was written while nothing was read.
  bool write_scheduled_ = false;    ///< The loop's thread is to.
  bool is_dropped_ = false;         ///< The loop may have ended.
};

} // namespace quorate::network
