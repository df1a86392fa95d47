#include "actors/network/listening_socket.hpp"

#include "platform/sockets.hpp"

namespace quorate::network {

namespace {

/// Limits the accepts per event-loop iteration, so that other sockets aren't starved.
constexpr int accepts_per_event_max = 16;

} // namespace

listening_socket::listening_socket(caf::io::network::default_multiplexer& loop, int socket,
                                   listening_owner& owner)
  : read_handler(loop, socket, owner) {
  // nop
}

void listening_socket::handle_event(operation op) {
  if (op != operation::read)
    return;
  for (int i = 0; i < accepts_per_event_max && owner() != nullptr && reads(); ++i) {
    auto socket = platform::accept_connection(fd());
    if (!socket) {
      pause();
      return owner()->exhausted();
    }
    if (!socket->is_open())
      return;
    owner()->accepted(socket->release());
  }
}

} // namespace quorate::network
