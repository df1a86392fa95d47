#include "platform/sockets.hpp"

#include "quorate/internal/port_places.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>
#include <system_error>
#include <utility>

namespace quorate::platform {

namespace {

using socket_addresses = std::vector<socket_address>;

/// How long a peer may be unresponsive before its connection counts as lost.
constexpr int dead_peer_timeout_ms = 30'000;

const sockaddr* as_sockaddr(const socket_address& address) {
  return reinterpret_cast<const sockaddr*>(&address.storage);
}

struct address_lookup_result {
  socket_addresses addresses;
  int getaddrinfo_error = 0; ///< The return value of `getaddrinfo`.
};

address_lookup_result look_up_addresses(const endpoint& target, int flags) {
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  address_lookup_result out;
  out.getaddrinfo_error = ::getaddrinfo(target.host.empty() ? nullptr : target.host.c_str(),
                                        std::to_string(target.port).c_str(), &hints, &found);
  if (out.getaddrinfo_error != 0)
    return out;
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner{found, &::freeaddrinfo};
  for (const auto* entry = found; entry != nullptr; entry = entry->ai_next) {
    socket_address address;
    std::memcpy(&address.storage, entry->ai_addr, entry->ai_addrlen);
    address.size = entry->ai_addrlen;
    out.addresses.push_back(address);
  }
  return out;
}

result<socket_addresses> addresses_or_error(const std::string& address,
                                            address_lookup_result found) {
  if (found.getaddrinfo_error != 0)
    return make_error(errc::address_unusable,
                      address + ": " + ::gai_strerror(found.getaddrinfo_error) + '.');
  return std::move(found.addresses);
}

bool is_ipv6(const socket_address& address) {
  return address.storage.ss_family == AF_INET6;
}

bool is_loopback_address(const socket_address& address) {
  return is_ipv6(address)
           ? IN6_IS_ADDR_LOOPBACK(&reinterpret_cast<const sockaddr_in6&>(address.storage).sin6_addr)
           : ntohl(reinterpret_cast<const sockaddr_in&>(address.storage).sin_addr.s_addr) >> 24
               == 127;
}

bool are_loopback(const socket_addresses& addresses) {
  return std::all_of(addresses.begin(), addresses.end(), is_loopback_address);
}

bool set_option(int socket, int level, int option, int value) noexcept {
  return ::setsockopt(socket, level, option, &value, sizeof value) == 0;
}

descriptor open_socket(const socket_address& address) {
  return descriptor{
    ::socket(address.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
}

/// Returns the addresses to bind, in order of preference. An empty host yields the dual-stack
/// wildcard, and then the IPv4 wildcard for systems without IPv6.
address_lookup_result addresses_to_listen_on(const endpoint& target) {
  if (target.host.empty()) {
    auto all = look_up_addresses({"::", target.port}, AI_PASSIVE | AI_NUMERICHOST);
    const auto ipv4 = look_up_addresses({"0.0.0.0", target.port}, AI_PASSIVE | AI_NUMERICHOST);
    all.addresses.insert(all.addresses.end(), ipv4.addresses.begin(), ipv4.addresses.end());
    return all;
  }
  auto found = look_up_addresses(target, AI_PASSIVE);
  // `localhost` resolves to two addresses. Prefer IPv4, because users often connect to 127.0.0.1.
  if (are_loopback(found.addresses))
    std::stable_partition(found.addresses.begin(), found.addresses.end(),
                          [](const socket_address& address) { return !is_ipv6(address); });
  return found;
}

/// Returns whether the bind error justifies trying the host's next address. Returns false for a
/// port that is in use, because binding another address would hide the conflict.
bool is_address_unavailable(int error_number) {
  return error_number == EAFNOSUPPORT || error_number == EADDRNOTAVAIL;
}

/// Returns the IP address as text, or an empty string on failure.
std::string host_of(const socket_address& address) {
  char host[NI_MAXHOST] = {};
  return ::getnameinfo(as_sockaddr(address), address.size, host, sizeof host, nullptr, 0,
                       NI_NUMERICHOST)
             == 0
           ? host
           : std::string{};
}

/// Converts an IPv4-mapped address, as a dual-stack listener reports it, to IPv4.
socket_address unmapped(const socket_address& address) {
  const auto& ipv6 = reinterpret_cast<const sockaddr_in6&>(address.storage);
  if (!is_ipv6(address) || !IN6_IS_ADDR_V4MAPPED(&ipv6.sin6_addr))
    return address;
  sockaddr_in ipv4{};
  ipv4.sin_family = AF_INET;
  ipv4.sin_port = ipv6.sin6_port;
  std::memcpy(&ipv4.sin_addr, &ipv6.sin6_addr.s6_addr[12], sizeof ipv4.sin_addr);
  socket_address out;
  std::memcpy(&out.storage, &ipv4, sizeof ipv4);
  out.size = sizeof ipv4;
  return out;
}

/// Returns 0 or an `errno` value.
int try_bind(int socket, const socket_address& address) {
  // SO_REUSEADDR lets a restarted process bind while its old connections are in TIME_WAIT.
  if (socket < 0 || !set_option(socket, SOL_SOCKET, SO_REUSEADDR, 1)
      || (is_ipv6(address) && !set_option(socket, IPPROTO_IPV6, IPV6_V6ONLY, 0))
      || ::bind(socket, as_sockaddr(address), address.size) != 0)
    return errno;
  return 0;
}

error make_listen_error(const std::string& address, const std::string& reason) {
  return make_error(errc::address_unusable, "Can't listen on " + address + ": " + reason + '.');
}

bool is_resource_exhaustion(int error_number) {
  return error_number == EMFILE || error_number == ENFILE || error_number == ENOBUFS
         || error_number == ENOMEM;
}

} // namespace

result<socket_addresses> parse_address(const std::string& address) {
  const auto at = parse_endpoint(address);
  if (!at)
    return at.error();
  return addresses_or_error(address, look_up_addresses(*at, AI_NUMERICHOST));
}

result<socket_addresses> resolve_address(const std::string& address) {
  const auto target = parse_endpoint(address);
  if (!target)
    return target.error();
  auto found = look_up_addresses(*target, AI_ADDRCONFIG);
  // AI_ADDRCONFIG omits ::1 if only the loopback interface has IPv6, but a server may listen there.
  const bool may_be_incomplete = found.getaddrinfo_error != 0 ? found.getaddrinfo_error != EAI_AGAIN
                                                              : are_loopback(found.addresses);
  return addresses_or_error(address,
                            may_be_incomplete ? look_up_addresses(*target, 0) : std::move(found));
}

std::vector<std::string> addresses_of_host(const std::string& name) {
  const auto found = look_up_addresses({name, 0}, 0).addresses;
  std::vector<std::string> out(found.size());
  std::transform(found.begin(), found.end(), out.begin(), host_of);
  return out;
}

std::vector<std::string> names_of_address(const std::string& ip_address) {
  std::vector<std::string> out;
  for (const auto& found : look_up_addresses({ip_address, 0}, AI_NUMERICHOST).addresses) {
    const auto address = unmapped(found); // The hosts file matches only the IPv4 form.
    std::array<char, NI_MAXHOST> name{};
    if (::getnameinfo(as_sockaddr(address), address.size, name.data(), name.size(), nullptr, 0,
                      NI_NAMEREQD)
        == 0)
      out.emplace_back(name.data());
  }
  return out;
}

bool is_local_address(const std::string& address) {
  auto at = parse_endpoint(address);
  if (!at)
    // Treat a malformed address as local. Otherwise callers would wait forever for the address to
    // be assigned to an interface.
    return true;
  at->port = 0;
  const auto found = look_up_addresses(*at, AI_PASSIVE);
  return std::any_of(found.addresses.begin(), found.addresses.end(), [](const auto& candidate) {
    const auto socket = open_socket(candidate);
    return !socket.is_open() || ::bind(socket.get(), as_sockaddr(candidate), candidate.size) == 0
           || errno != EADDRNOTAVAIL;
  });
}

result<descriptor> bind_to(const std::string& address) {
  const auto at = parse_endpoint(address);
  if (!at)
    return make_error(errc::invalid_argument, at.error().message);
  const auto found = addresses_to_listen_on(*at);
  if (found.getaddrinfo_error != 0)
    return make_listen_error(address, ::gai_strerror(found.getaddrinfo_error));
  int problem = EADDRNOTAVAIL;
  for (const auto& candidate : found.addresses) {
    auto socket = open_socket(candidate);
    problem = try_bind(socket.get(), candidate);
    if (problem == 0)
      return socket;
    if (!is_address_unavailable(problem))
      break;
  }
  return make_listen_error(address, errno_message(problem));
}

result<descriptor> listen_on(const std::string& address) {
  auto socket = bind_to(address);
  if (socket && ::listen(socket->get(), waiting_connections_max) != 0)
    return make_listen_error(address, errno_message(errno));
  return socket;
}

result<descriptor> accept_connection(int listener) {
  for (;;) {
    descriptor socket{::accept4(listener, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC)};
    if (socket.is_open()) {
      set_option(socket.get(), IPPROTO_TCP, TCP_NODELAY, 1);
      return socket;
    }
    const auto problem = errno;
    if (is_resource_exhaustion(problem))
      return make_error(errc::overloaded,
                        "The process can't open more files: " + errno_message(problem) + '.');
    // After an interrupt or an aborted connection, try the next pending connection.
    if (problem != EINTR && problem != ECONNABORTED && problem != EPROTO)
      return descriptor{};
  }
}

void enable_dead_peer_detection(int socket) noexcept {
  // Keep-alive probes detect a dead peer on an idle connection. TCP_USER_TIMEOUT detects a dead
  // peer while sent data is unacknowledged. Errors are ignored, because they only delay the
  // detection.
  set_option(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, 15);
  set_option(socket, IPPROTO_TCP, TCP_KEEPINTVL, 5);
  set_option(socket, IPPROTO_TCP, TCP_KEEPCNT, 3);
  set_option(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, dead_peer_timeout_ms);
}

result<descriptor> begin_connect(const socket_address& address) {
  auto socket = open_socket(address);
  if (!socket.is_open())
    return make_error(errc::unreachable, "Can't open a socket: " + errno_message(errno) + '.');
  set_option(socket.get(), IPPROTO_TCP, TCP_NODELAY, 1);
  if (::connect(socket.get(), as_sockaddr(address), address.size) == 0 || errno == EINPROGRESS)
    return socket;
  return make_error(errc::unreachable, errno_message(errno) + '.');
}

int connect_errno(int socket) {
  int problem = 0;
  socklen_t size = sizeof problem;
  return ::getsockopt(socket, SOL_SOCKET, SO_ERROR, &problem, &size) == 0 ? problem : errno;
}

bool is_retryable_errno(int error_number) noexcept {
  return error_number == EAGAIN || error_number == EWOULDBLOCK || error_number == EINTR;
}

endpoint local_endpoint(int socket) {
  socket_address address;
  address.size = sizeof address.storage;
  if (::getsockname(socket, reinterpret_cast<sockaddr*>(&address.storage), &address.size) != 0)
    return {};
  return {host_of(address),
          ntohs(is_ipv6(address) ? reinterpret_cast<const sockaddr_in6&>(address.storage).sin6_port
                                 : reinterpret_cast<const sockaddr_in&>(address.storage).sin_port)};
}

std::string peer_host(int socket) {
  socket_address address;
  address.size = sizeof address.storage;
  return ::getpeername(socket, reinterpret_cast<sockaddr*>(&address.storage), &address.size) == 0
           ? host_of(address)
           : std::string{};
}

std::string errno_message(int error_number) {
  return std::generic_category().message(error_number);
}

} // namespace quorate::platform
