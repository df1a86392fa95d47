// Implements `call_connection` with a socket and a `wire::link`.
#pragma once

#include "messages/wire.hpp"
#include "actors/network/calls/call_connection.hpp"
#include "platform/watched_socket.hpp"
#include "runtime/base/private_boost.hpp"
#include "runtime/sharding/calls/sent_calls.hpp"
#include "runtime/wire/link.hpp"

#include <boost/asio/io_context.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace quorate::network {

/// Reads on the event-loop thread, and writes on the sender's thread.
///
/// Thread safety: the methods of `call_connection` may be called from any thread, all others only
/// from the event-loop thread.
class call_socket final : public call_connection, public std::enable_shared_from_this<call_socket> {
public:
  /// The connection's event callbacks, which run on the event-loop thread.
  struct callbacks {
    /// Called when the handshake has completed.
    std::function<void()> on_open;
    /// Called with each batch of received messages.
    std::function<void(std::vector<wire::message>)> on_messages;
    /// Called once, after all other callbacks.
    std::function<void(const error& reason)> on_closed;
  };

  /// `clock_ahead_ms` is the offset of the link's clock from the event loop's clock.
  call_socket(std::shared_ptr<boost::asio::io_context> loop, platform::descriptor socket,
              wire::link link, std::uint64_t clock_ahead_ms);

  /// `received` are the messages that arrived before this object took over the connection.
  void start(callbacks owner, std::uint64_t now_ms, std::vector<wire::message> received = {});
  void tick(std::uint64_t now_ms);
  /// Sends `reason` to the peer and closes the connection. Pass `errc::none` to close a connection
  /// that is no longer needed.
  void close(error reason);
  /// Like `close` with `shutting_down`, but first waits for the answers to the received calls, for
  /// up to half of the timeout, and sends them. Afterwards waits for the peer to close its side,
  /// because a reset could discard unsent output. Idempotent, and runs no callback before it
  /// returns.
  void close_gracefully(std::uint64_t now_ms, std::uint64_t timeout_ms);
  /// Closes the connection if it has been idle for `for_ms` and no call is in flight.
  void close_if_idle(std::uint64_t for_ms);
  /// Shuts the socket down without invoking any more callbacks.
  void shut_down_silently();

  bool is_open() const;
  bool is_peer_silent() const;
  wire::hello peer() const;

  bool send(const wire::call<calls::request>& x) override;
  bool send(const wire::call<calls::reply>& x) override;
  bool send(const wire::call_refused& x) override;
  bool send(const calls::open_channel& x);
  /// Writes the queued messages. If called while the event loop is delivering received messages,
  /// defers the write until the whole batch is delivered.
  void flush() override;
  void flush_soon() override;

private:
  using outgoing_message = std::variant<wire::call<calls::request>, wire::call<calls::reply>,
                                        wire::call_refused, calls::open_channel>;

  template <class T>
  bool enqueue(const T& message);
  bool has_large_backlog() const;
  void defer_flush();
  void post_write_to_loop();
  void write_all();
  void encode_queued_messages();
  bool write_next_piece(std::unique_lock<std::mutex>& lock);
  void wait_to_read();
  void wait_to_write();
  void read_some();
  void receive();
  void track_received_calls(const std::vector<wire::message>& messages);
  void close_link_if_due(std::uint64_t now_ms);
  void deliver(std::vector<wire::message> messages);
  void shut_down_if_link_closed();
  /// Returns the current time on the link's clock.
  std::uint64_t link_clock_ms() const noexcept {
    return now_ms_ + link_clock_offset_ms_ - read_paused_ms_;
  }

  const std::shared_ptr<boost::asio::io_context> loop_;
  const std::uint64_t link_clock_offset_ms_;
  platform::watched_socket socket_;
  callbacks callbacks_;
  std::uint64_t now_ms_ = 0; ///< The event loop's time at the last event.
  /// When the peer was last known to be alive; used while reading is paused.
  std::uint64_t peer_last_alive_ms_ = 0;
  /// Total time for which reading was paused although the peer was alive. This time doesn't count
  /// towards the link's timeouts.
  std::uint64_t read_paused_ms_ = 0;
  std::uint64_t last_used_ms_ = 0; ///< When the last message arrived, not counting heartbeats.
  bool handshake_completed_ = false;
  bool is_closed_ = false;
  bool is_closing_gracefully_ = false;
  /// The latest time for the shutdown of the socket in a graceful close.
  std::uint64_t linger_until_ms_ = 0;
  /// Until this time, a graceful close waits for the answers to the received calls.
  std::uint64_t await_answers_until_ms_ = 0;

  mutable std::mutex mutex_; ///< Guards the members below.
  wire::link link_;
  std::deque<outgoing_message> send_queue_; ///< Messages that wait for buffer space in the link.
  std::size_t send_queue_bytes_ = 0;
  calls::sent_calls calls_in_flight_;
  std::size_t unanswered_count_ = 0; ///< Delivered calls that have no reply or refusal yet.
  /// The buffer being written to the socket. The first `output_offset_` bytes have been sent.
  std::string output_;
  std::size_t output_offset_ = 0;
  bool is_writing_ = false;       ///< A thread is in `write_all`.
  bool send_buffer_full_ = false; ///< The kernel's send buffer is full.
  bool is_reading_ = true;        ///< False while backpressure pauses reading.
  /// True if the socket accepted output while reading was paused, which shows that the peer is
  /// alive.
  bool wrote_while_read_paused_ = false;
  bool write_scheduled_ = false; ///< A write is posted to the event loop.
  /// True once the socket is shut down. The event loop may then have stopped, so nothing may be
  /// posted to it.
  bool is_shut_down_ = false;
};

} // namespace quorate::network
