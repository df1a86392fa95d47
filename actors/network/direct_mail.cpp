#include "actors/network/direct_mail.hpp"

#include "platform/sockets.hpp"
#include "runtime/wire/link.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <list>
#include <string>
#include <utility>

namespace quorate::network {

namespace {

/// Delivers one message over a dedicated connection: performs the handshake, sends the message and
/// closes.
class single_message_connection {
public:
  single_message_connection(platform::descriptor socket, wire::link_options options,
                            const node_mail& message)
    : socket_(std::move(socket)),
      link_(std::move(options), 0),
      message_(message),
      output_(link_.take_output()) {
    // nop
  }

  pollfd poll_entry() const {
    return {socket_.get(), static_cast<short>(output_.empty() ? POLLIN : POLLIN | POLLOUT), 0};
  }

  /// Performs the pending socket I/O. Returns false when the delivery is over: the connection has
  /// failed, or the receiver has read the message and closed it.
  bool perform_io() {
    std::array<char, 4'096> buffer{};
    const auto received = ::recv(socket_.get(), buffer.data(), buffer.size(), 0);
    if (received == 0 || (received < 0 && !platform::is_retryable_errno(errno)))
      return false;
    if (received > 0)
      link_.on_bytes_received({buffer.data(), static_cast<std::size_t>(received)}, 0);
    if (link_.phase() == wire::link_phase::open) {
      // A failure is ignored: the peer's build may be too old for this message.
      static_cast<void>(link_.send(message_));
      link_.close({});
    }
    output_ += link_.take_output();
    if (output_.empty())
      return true;
    const auto sent = ::send(socket_.get(), output_.data(), output_.size(), MSG_NOSIGNAL);
    if (sent < 0)
      return platform::is_retryable_errno(errno);
    output_.erase(0, static_cast<std::size_t>(sent));
    return true;
  }

private:
  platform::descriptor socket_;
  wire::link link_;
  const node_mail& message_;
  std::string output_;
};

std::list<single_message_connection> start_deliveries(const network_settings& network,
                                                      const std::vector<node_mail>& messages) {
  wire::link_options options;
  options.dialed = true;
  options.own_hello = network.own_hello->get();
  if (network.tls != nullptr)
    options.credentials = network.tls->current();
  std::list<single_message_connection> out;
  for (const auto& message : messages) {
    const auto addresses = platform::resolve_address(message.to);
    if (!addresses)
      continue;
    options.peer_host = host_in(message.to);
    for (const auto& address : *addresses)
      if (auto socket = platform::begin_connect(address))
        out.emplace_back(std::move(*socket), options, message);
  }
  return out;
}

} // namespace

void send_bypassing_actors(const network_settings& network, const std::vector<node_mail>& messages,
                           std::chrono::milliseconds timeout) {
  if (messages.empty())
    return;
  auto deliveries = start_deliveries(network, messages);
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (!deliveries.empty()) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(
      deadline - std::chrono::steady_clock::now());
    if (left.count() <= 0)
      return;
    std::vector<pollfd> sockets;
    sockets.reserve(deliveries.size());
    for (const auto& delivery : deliveries)
      sockets.push_back(delivery.poll_entry());
    ::poll(sockets.data(), sockets.size(), static_cast<int>(left.count()));
    auto delivery = deliveries.begin();
    for (const auto& socket : sockets)
      delivery = socket.revents == 0 || delivery->perform_io() ? std::next(delivery)
                                                               : deliveries.erase(delivery);
  }
}

} // namespace quorate::network
