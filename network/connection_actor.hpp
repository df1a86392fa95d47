// One end of a connection between processes: runs a `wire::link`.
#pragma once

#include "actors/framework/broker.hpp"
#include "actors/process.hpp"
#include "actors/signals.hpp"
#include "network/network_settings.hpp"
#include "network/stream_socket.hpp"
#include "platform/descriptor.hpp"
#include "runtime/wire/link.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

namespace quorate::network {

/// Owns a socket and a link, and passes bytes and time from one to the other. Runs in the thread of
/// CAF's multiplexer, so nothing is handed over from thread to thread.
///
/// Works in batches as a node does: what was sent since the last `flush` goes out in one write.
///
/// Derived: `outbound_connection_actor` for connections that this process makes, and
/// `inbound_connection_actor` for those that others make to it.
class connection_actor : public actors::broker, private stream_owner {
public:
  connection_actor(caf::actor_config& config, actors::process shared,
                   std::shared_ptr<const network_settings> network);
  ~connection_actor() override;

protected:
  // -- events for the derived class ---------------------------------------------------------------

  virtual void on_connected();
  /// Decides whether a peer with this greeting may stay: `none`, or why not.
  virtual error admit(const wire::hello& peer_hello);
  virtual void on_open() = 0;
  /// Takes one message that the peer is allowed to send. Called outside of the actor's turn: must
  /// not quit.
  virtual void on_message(wire::message& x) = 0;
  /// Called after all messages that came together, also if there were none.
  virtual void on_batch_end();
  /// Called when `has_room` is true again.
  virtual void on_send_capacity();
  /// Bytes that the derived class keeps until then.
  virtual std::size_t queued_bytes() const noexcept;
  /// The link has ended, or the attempt to connect has. Called within the actor's turn, when the
  /// socket is closed.
  virtual void on_closed(wire::close_cause end, const error& reason) = 0;

  // -- for the derived class ----------------------------------------------------------------------

  /// Takes over the socket.
  void take_socket(int socket, bool connecting);
  /// Starts the link. The socket has to be connected.
  void start_handshake(bool dialed);
  bool has_socket() const noexcept {
    return socket_ != nullptr;
  }
  /// Null: there is no connection.
  wire::link* link() noexcept {
    return link_ ? &*link_ : nullptr;
  }
  bool is_open() const noexcept {
    return link_ && link_->phase() == wire::link_phase::open;
  }
  /// Whether large messages may be sent now. Else they should wait for `on_room`: a message that
  /// was sent can't be taken back when its caller gives up, and small urgent ones have to wait
  /// behind it.
  bool has_send_capacity() const noexcept {
    return is_open() && link_->unwritten_bytes() < send_buffer_bytes_max;
  }
  /// Writes the link's output, behind all that waits in the mailbox.
  void flush_soon();
  void flush_now();
  /// Closes the connection at once. Output that isn't written yet is lost.
  void drop();
  /// A connection for somebody else to carry on.
  struct released_connection {
    platform::descriptor socket;
    wire::link link;
  };
  /// This actor has none from then on. Nothing: what was said isn't written yet, or the process may
  /// open no more files. Called within the actor's turn.
  std::optional<released_connection> release();
  /// Every derived class has to handle `flush` and `alarm` by these.
  void handle(actors::flush);
  void handle(actors::alarm x);
  std::uint64_t now_ms() const {
    return process_.now_ms(clock());
  }
  /// Calls `on_alarm` at that time. Replaces the last request.
  void wake_at(std::uint64_t at_ms);
  virtual void on_alarm();
  void on_exit() override;

  actors::process process_;
  std::shared_ptr<const network_settings> network_;

  /// Bytes that may be sent before the system has taken them: enough to keep a fast network busy
  /// until the actor's next turn.
  static constexpr std::size_t send_buffer_bytes_max = std::size_t{1} << 20;

private:
  // -- of the socket ------------------------------------------------------------------------------
  void connected() override;
  void received(std::string_view bytes) override;
  void written(std::size_t bytes) override;
  void lost(int error_number) override;

  std::size_t unread_bytes() const noexcept {
    return link_->unwritten_bytes() + queued_bytes();
  }
  void handle_messages();
  void handle_close();
  void linger();
  void set_alarm();

  stream_socket* socket_ = nullptr; ///< Deletes itself when it is closed.
  std::optional<wire::link> link_;
  bool was_open_ = false;
  bool flush_scheduled_ = false;
  error failure_;                 ///< Why the attempt to connect has failed.
  std::uint64_t linger_until_ms_; ///< How long the peer may take to read the last message.
  std::uint64_t wake_ms_;
  std::optional<std::uint64_t> alarm_ms_; ///< When the earliest pending alarm is due.
};

} // namespace quorate::network
