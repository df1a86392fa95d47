// TCP sockets and name resolution. The simulated hosts have IPv4 only.
#include "simulation/kernel/stream.hpp"
#include "simulation/libc/interpose.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <cstring>

namespace quorate::simulated {

void link_sockets() {
  // nop
}

int reject_real_socket(int descriptor) {
  struct stat status {};
  if (::fstat(descriptor, &status) != 0)
    return -EBADF;
  if (S_ISSOCK(status.st_mode))
    os().unsupported("uses a UDP or Unix socket, or a socket from outside the simulation");
  return -ENOTSOCK;
}

namespace {

template <class Operation>
int with_socket(int descriptor, Operation operation) {
  const auto found = os().files.find<stream>(descriptor);
  return with_errno(found != nullptr ? operation(*found) : reject_real_socket(descriptor));
}

std::optional<socket_name> to_name(const sockaddr* address, socklen_t size) {
  sockaddr_in ipv4{};
  if (size < sizeof ipv4 || address->sa_family != AF_INET)
    return std::nullopt;
  std::memcpy(&ipv4, address, sizeof ipv4);
  return socket_name{ntohl(ipv4.sin_addr.s_addr), ntohs(ipv4.sin_port)};
}

template <class T>
int copy_out(const T& value, void* buffer, socklen_t* size) {
  if (buffer != nullptr) {
    std::memcpy(buffer, &value, std::min<std::size_t>(*size, sizeof value));
    *size = sizeof value;
  }
  return 0;
}

int copy_name(socket_name name, sockaddr* address, socklen_t* size) {
  return copy_out(sockaddr_in{AF_INET, htons(name.port), {htonl(name.address)}, {}}, address, size);
}

int connect_socket(stream& socket, socket_name server) {
  if (const int outcome = socket.connect(server); outcome != -EINPROGRESS || socket.is_nonblocking)
    return outcome;
  const int outcome = retry_blocking(socket, socket.write_timeout, [&socket] {
    return socket.state() == stream::phase::connecting ? -EAGAIN : -socket.take_error();
  });
  return outcome == -EAGAIN ? -EINPROGRESS : outcome;
}

int accept_socket(int descriptor, sockaddr* address, socklen_t* size, int flags) {
  return with_socket(descriptor, [&](stream& listener) {
    std::shared_ptr<stream> accepted;
    if (const int outcome = retry_blocking(listener, listener.read_timeout,
                                           [&] { return listener.accept(accepted); }))
      return outcome;
    copy_name(accepted->peer_name(), address, size);
    return os().files.open(accepted, (flags & SOCK_NONBLOCK) != 0);
  });
}

/// Accepts every option, and applies only the timeouts.
int set_socket_option(stream& socket, int level, int option, const void* value, socklen_t size) {
  if (level == SOL_SOCKET && option == SO_REUSEPORT && size >= sizeof(int))
    socket.reuses_port = *static_cast<const int*>(value) != 0;
  if (level != SOL_SOCKET || (option != SO_RCVTIMEO && option != SO_SNDTIMEO))
    return 0;
  if (size < sizeof(timeval))
    return -EINVAL;
  const auto timeout = to_duration(*static_cast<const timeval*>(value));
  (option == SO_RCVTIMEO ? socket.read_timeout : socket.write_timeout) = timeout == 0ns ? forever
                                                                                        : timeout;
  return 0;
}

int socket_option(stream& socket, int option) {
  switch (option) {
  case SO_ERROR:
    return socket.take_error();
  case SO_TYPE:
    return SOCK_STREAM;
  case SO_SNDBUF:
  case SO_RCVBUF:
    return stream::window_bytes;
  default:
    return 0;
  }
}

std::string resolve_host(const std::string& name) {
  if (name == "localhost")
    return dotted(INADDR_LOOPBACK);
  const auto* found = os().net.find_host(name);
  if (found == nullptr)
    os().record.fail(
      failure_kind::unsupported,
      "Process " + os().current_host().name + " resolves the host name '" + name
        + "', which is outside the simulation. Use a fake, or first start a process of that name.");
  return dotted(found->address);
}

} // namespace
} // namespace quorate::simulated

using namespace quorate::simulated;

/// Other kinds of sockets are real, and fail the seed when they are used for communication. CAF
/// opens a UDP socket only to list the network interfaces.
QUORATE_INTERPOSE int socket(int family, int type, int protocol) noexcept {
  if (const system_call call{}) {
    if (family == AF_INET6)
      return with_errno(-EAFNOSUPPORT);
    if (family == AF_INET && (type & ~(SOCK_NONBLOCK | SOCK_CLOEXEC)) == SOCK_STREAM)
      return os().files.open(std::make_shared<stream>(), (type & SOCK_NONBLOCK) != 0);
  }
  return QUORATE_REAL(socket)(family, type, protocol);
}

QUORATE_INTERPOSE int bind(int descriptor, const sockaddr* address, socklen_t size) noexcept {
  if (const system_call call{}) {
    const auto name = to_name(address, size);
    return with_socket(descriptor, [&](stream& x) { return name ? x.bind(*name) : -EINVAL; });
  }
  return QUORATE_REAL(bind)(descriptor, address, size);
}

QUORATE_INTERPOSE int listen(int descriptor, int backlog) noexcept {
  if (const system_call call{})
    return with_socket(descriptor, std::mem_fn(&stream::listen));
  return QUORATE_REAL(listen)(descriptor, backlog);
}

QUORATE_INTERPOSE int connect(int descriptor, const sockaddr* address, socklen_t size) {
  if (const system_call call{}) {
    const auto name = to_name(address, size);
    return with_socket(descriptor,
                       [&](stream& x) { return name ? connect_socket(x, *name) : -EINVAL; });
  }
  return QUORATE_REAL(connect)(descriptor, address, size);
}

QUORATE_INTERPOSE int accept(int descriptor, sockaddr* address, socklen_t* size) {
  if (const system_call call{})
    return accept_socket(descriptor, address, size, 0);
  return QUORATE_REAL(accept)(descriptor, address, size);
}

QUORATE_INTERPOSE int accept4(int descriptor, sockaddr* address, socklen_t* size, int flags) {
  if (const system_call call{})
    return accept_socket(descriptor, address, size, flags);
  return QUORATE_REAL(accept4)(descriptor, address, size, flags);
}

QUORATE_INTERPOSE int shutdown(int descriptor, int direction) noexcept {
  if (const system_call call{}) {
    return with_socket(descriptor, [direction](stream& x) { return x.shutdown(direction); });
  }
  return QUORATE_REAL(shutdown)(descriptor, direction);
}

QUORATE_INTERPOSE int getsockname(int descriptor, sockaddr* address, socklen_t* size) noexcept {
  if (const system_call call{}) {
    return with_socket(descriptor,
                       [&](stream& x) { return copy_name(x.local_name(), address, size); });
  }
  return QUORATE_REAL(getsockname)(descriptor, address, size);
}

QUORATE_INTERPOSE int getpeername(int descriptor, sockaddr* address, socklen_t* size) noexcept {
  if (const system_call call{}) {
    return with_socket(descriptor, [&](stream& x) {
      return x.state() == stream::phase::connected ? copy_name(x.peer_name(), address, size)
                                                   : -ENOTCONN;
    });
  }
  return QUORATE_REAL(getpeername)(descriptor, address, size);
}

QUORATE_INTERPOSE int setsockopt(int descriptor, int level, int option, const void* value,
                                 socklen_t size) noexcept {
  if (const system_call call{}) {
    return with_socket(descriptor,
                       [&](stream& x) { return set_socket_option(x, level, option, value, size); });
  }
  return QUORATE_REAL(setsockopt)(descriptor, level, option, value, size);
}

QUORATE_INTERPOSE int getsockopt(int descriptor, int level, int option, void* value,
                                 socklen_t* size) noexcept {
  if (const system_call call{}) {
    return with_socket(descriptor, [&](stream& x) {
      return copy_out(level == SOL_SOCKET ? socket_option(x, option) : 0, value, size);
    });
  }
  return QUORATE_REAL(getsockopt)(descriptor, level, option, value, size);
}

/// The real function gets only numeric hosts, so it never queries a name server.
QUORATE_INTERPOSE int getaddrinfo(const char* name, const char* service, const addrinfo* hints,
                                  addrinfo** found) {
  if (const system_call call{}) {
    auto numeric = hints != nullptr ? *hints : addrinfo{};
    const bool may_resolve = name != nullptr && (numeric.ai_flags & AI_NUMERICHOST) == 0;
    numeric.ai_flags = (numeric.ai_flags | AI_NUMERICHOST) & ~AI_ADDRCONFIG;
    if (name == nullptr)
      numeric.ai_family = AF_INET;
    if (numeric.ai_socktype == 0)
      numeric.ai_socktype = SOCK_STREAM; // Sorting several results would open real sockets.
    const int outcome = QUORATE_REAL(getaddrinfo)(name, service, &numeric, found);
    if (outcome != EAI_NONAME || !may_resolve)
      return outcome;
    return QUORATE_REAL(getaddrinfo)(resolve_host(name).c_str(), service, &numeric, found);
  }
  return QUORATE_REAL(getaddrinfo)(name, service, hints, found);
}

// NOLINTNEXTLINE(readability-function-size): the C library sets the number of parameters.
QUORATE_INTERPOSE int getnameinfo(const sockaddr* address, socklen_t size, char* name,
                                  socklen_t name_size, char* service, socklen_t service_size,
                                  int flags) {
  if (const system_call call{})
    flags |= NI_NUMERICHOST;
  return QUORATE_REAL(getnameinfo)(address, size, name, name_size, service, service_size, flags);
}
