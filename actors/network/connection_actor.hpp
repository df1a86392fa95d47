// One end of a connection between processes: runs a `wire::link`.
#pragma once

#include "actors/framework/broker.hpp"
#include "actors/framework/signals.hpp"
#include "actors/network/network_settings.hpp"
#include "actors/network/stream_socket.hpp"
#include "actors/process/process.hpp"
#include "platform/descriptor.hpp"
#include "runtime/wire/link.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::network {

/// Owns a socket and a link, moves bytes between them, and drives the link's timers. Runs on CAF's
/// multiplexer thread, which avoids thread hand-offs.
///
/// Output is batched: all messages sent since the last `flush` go out in one write.
///
/// Subclasses: `outbound_connection_actor` for dialed connections, and `inbound_connection_actor`
/// for accepted connections.
class connection_actor : public actors::broker, private stream_owner {
public:
  connection_actor(caf::actor_config& config, actors::process shared,
                   std::shared_ptr<const network_settings> network);
  ~connection_actor() override;

protected:
  // -- events for the derived class ---------------------------------------------------------------

  virtual void on_connected();
  /// Checks the peer's handshake. Returns `errc::none` to admit the peer, or the reason for
  /// refusing it.
  virtual error admit(const wire::hello& peer_hello);
  virtual void on_open() = 0;
  /// Handles a message that the peer is allowed to send. Runs outside the actor's message handlers,
  /// so it must not quit the actor.
  virtual void on_message(wire::message& x) = 0;
  /// Called after each batch of received messages, even an empty batch.
  virtual void on_receive_batch_end();
  /// Called when `has_send_capacity` becomes true again.
  virtual void on_send_capacity();
  /// Returns the number of bytes that the subclass has queued while waiting for send capacity.
  virtual std::size_t queued_bytes() const noexcept;
  /// Called when the link has closed or the connection attempt has failed. Runs in a message
  /// handler, after the socket is closed.
  virtual void on_closed(wire::close_cause cause, const error& reason) = 0;

  // -- for the derived class ----------------------------------------------------------------------

  /// Takes ownership of the socket.
  void take_socket(int socket, bool connecting);
  /// Starts the handshake. The socket must be connected. `peer_host` is as in `link_options`. An
  /// accepted connection charges its buffers to `memory`.
  void start_handshake(bool dialed, std::string peer_host,
                       std::shared_ptr<wire::port_memory> memory = nullptr);
  bool has_socket() const noexcept {
    return socket_ != nullptr;
  }
  /// Returns null if there is no connection.
  wire::link* link() noexcept {
    return link_ ? &*link_ : nullptr;
  }
  bool is_open() const noexcept {
    return link_ && link_->phase() == wire::link_phase::open;
  }
  /// Returns whether large messages may be sent now. Otherwise they should wait for
  /// `on_send_capacity`: a sent message can't be withdrawn when its caller times out, and it delays
  /// small urgent messages.
  bool has_send_capacity() const noexcept {
    return is_open() && link_->unwritten_bytes() < send_buffer_bytes_max;
  }
  /// Reacts to the link's new state and messages, after it has been given an event.
  void handle_messages();
  /// Schedules a write of the link's output after the messages now in the mailbox.
  void flush_soon();
  void flush_now();
  /// Closes the connection immediately and discards unwritten output.
  void abort_connection();
  /// An open connection that is handed to a new owner.
  struct released_connection {
    platform::descriptor socket;
    wire::link link;
  };
  /// Gives up ownership of the connection. Returns `nullopt` if output is still unwritten or the
  /// process is out of file descriptors. Must be called from a message handler.
  std::optional<released_connection> release_connection();
  /// Every subclass must pass `flush` and `alarm` messages to these handlers.
  void handle(actors::flush);
  void handle(actors::alarm x);
  std::uint64_t now_ms() const {
    return process_.now_ms(clock());
  }
  /// Schedules `on_alarm` for `at_ms`, replacing the previously requested time.
  void wake_at(std::uint64_t at_ms);
  virtual void on_alarm();
  void on_exit() override;

  actors::process process_;
  std::shared_ptr<const network_settings> network_;

  /// Maximum number of output bytes buffered in user space: enough to keep a fast network busy
  /// until the actor runs again.
  static constexpr std::size_t send_buffer_bytes_max = std::size_t{1} << 20;

private:
  // -- socket events ------------------------------------------------------------------------------
  void connected() override;
  void received(std::string_view bytes) override;
  void written(std::size_t bytes) override;
  void lost(int error_number) override;

  std::size_t pending_output_bytes() const noexcept {
    return link_->unwritten_bytes() + queued_bytes();
  }
  void handle_close();
  void linger_before_close();
  void set_alarm();

  stream_socket* socket_ = nullptr; ///< Deletes itself when it is closed.
  std::optional<wire::link> link_;
  bool was_open_ = false;
  bool flush_scheduled_ = false;
  error connect_failure_;         ///< Why the attempt to connect has failed.
  std::uint64_t linger_until_ms_; ///< Deadline for the peer to read the final message.
  std::uint64_t requested_wakeup_ms_;
  std::optional<std::uint64_t> pending_alarm_ms_; ///< When the earliest pending alarm is due.
};

} // namespace quorate::network
