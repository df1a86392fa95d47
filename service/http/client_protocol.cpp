#include "service/http/client_protocol.hpp"

#include "platform/sockets.hpp"

#include <poll.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <string_view>

namespace quorate::web {

namespace {

bool has_peer_closed(int socket) noexcept {
  pollfd end{socket, POLLRDHUP, 0};
  return ::poll(&end, 1, 0) > 0;
}

} // namespace

client_protocol detect_protocol(int socket) noexcept {
  constexpr std::string_view preface = "PRI * HTTP/2.0"; // RFC 9113, section 3.4.
  std::array<char, preface.size()> buffer{};
  const auto count = ::recv(socket, buffer.data(), buffer.size(), MSG_PEEK | MSG_DONTWAIT);
  const std::string_view received{buffer.data(),
                                  static_cast<std::size_t>(std::max<ssize_t>(count, 0))};
  const bool needs_more = count > 0 && received.size() < preface.size()
                          && preface.substr(0, received.size()) == received
                          && !has_peer_closed(socket);
  // Raises the low-water mark, because the peeked bytes would otherwise keep waking the server.
  const int wanted = needs_more ? static_cast<int>(preface.size()) : 1;
  if (count > 0)
    ::setsockopt(socket, SOL_SOCKET, SO_RCVLOWAT, &wanted, sizeof wanted);
  if (needs_more || (count < 0 && platform::is_retryable_errno(errno)))
    return client_protocol::undecided;
  return received == preface ? client_protocol::http_2 : client_protocol::http_1;
}

} // namespace quorate::web
