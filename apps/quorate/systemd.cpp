#include "apps/quorate/systemd.hpp"

#include "platform/descriptor.hpp"

#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <cstddef>
#include <string_view>
#include <system_error>

namespace quorate::app {

result<void> notify_ready(const std::string& socket_name) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (socket_name.size() >= sizeof address.sun_path)
    return make_error(errc::address_unusable, "NOTIFY_SOCKET is too long.");
  socket_name.copy(address.sun_path, socket_name.size());
  if (address.sun_path[0] == '@') // A leading '@' denotes Linux's abstract socket namespace.
    address.sun_path[0] = '\0';
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + socket_name.size());
  const platform::descriptor socket{::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
  constexpr std::string_view message = "READY=1";
  if (!socket.is_open()
      || ::sendto(socket.get(), message.data(), message.size(), MSG_DONTWAIT | MSG_NOSIGNAL,
                  reinterpret_cast<const sockaddr*>(&address), size)
           < 0)
    return make_error(errc::address_unusable, "NOTIFY_SOCKET can't be reached: "
                                                + std::generic_category().message(errno) + '.');
  return {};
}

} // namespace quorate::app
