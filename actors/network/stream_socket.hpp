// One TCP connection in CAF's multiplexer.
#pragma once

#include <caf/io/network/default_multiplexer.hpp>
#include <caf/io/network/event_handler.hpp>

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>

namespace quorate::network {

/// The owner of a socket: an actor that runs in the multiplexer's thread. These are called there,
/// but outside of the actor's own turn, so it must not `quit` in them.
class stream_owner {
public:
  virtual void connected() = 0;
  virtual void received(std::string_view bytes) = 0;
  /// Must not close the socket.
  virtual void written(std::size_t bytes) = 0;
  /// The connection has ended, by an errno or 0 if the peer has closed it. The socket closes
  /// itself.
  virtual void lost(int error_number) = 0;

protected:
  ~stream_owner() = default;
};

/// Replaces CAF's scribe, which sends every piece as a message of its own, zeroes its buffer for
/// each read, waits at its end for a peer that doesn't read, and can't tell a reset from an end
/// (docs/internals/adr/0017).
///
/// Output goes to the system at once, unless some waits already. `close` deletes the object, and
/// nothing else may.
///
/// Thread safety: none; the multiplexer's thread only.
class stream_socket final : public caf::io::network::event_handler {
public:
  /// `connecting`: the socket comes from `begin_connect`.
  stream_socket(caf::io::network::default_multiplexer& loop, int socket, bool connecting,
                stream_owner& owner);

  /// Begins to call the owner.
  void start();
  void write(std::string bytes);
  /// Stops reading until `resume`.
  void pause();
  void resume();
  /// Ends the output when all of it is written.
  void finish();
  /// The owner isn't called any more, and unwritten output is lost.
  void close();

  /// Bytes that wait for the system.
  std::size_t waiting() const noexcept {
    return waiting_;
  }

  // -- of the multiplexer -------------------------------------------------------------------------

  void handle_event(caf::io::network::operation op) override;
  void removed_from_loop(caf::io::network::operation op) override;
  void graceful_shutdown() override;

private:
  ~stream_socket() override = default;

  void read_some();
  void write_some();
  /// False: the connection is gone, or the system takes no more for now.
  bool send_front();
  void lose(int error_number);
  void shut_down_if_done();

  stream_owner* owner_; ///< Null: closed.
  bool connecting_;
  bool reads_ = false;
  bool writes_ = false; ///< Waits until the system takes more.
  bool finishing_ = false;
  int removals_ = 0; ///< Pending calls of `removed_from_loop`.
  std::deque<std::string> queue_;
  std::size_t front_sent_ = 0;
  std::size_t waiting_ = 0;
  int failure_ = 0; ///< Of the last write.
};

} // namespace quorate::network
