// Wrappers of the socket system calls that return errors as values.
//
// Thread safety: free functions without shared state.
#pragma once

#include "quorate/endpoint.hpp"
#include "quorate/result.hpp"
#include "platform/descriptor.hpp"

#include <sys/socket.h>

#include <string>
#include <vector>

namespace quorate::platform {

/// An address as `connect` and `bind` take it.
struct socket_address {
  sockaddr_storage storage{};
  socklen_t size = 0;
};

/// Parses a `host:port` whose host is an IP address. Errors: `address_unusable`.
result<std::vector<socket_address>> parse_address(const std::string& address);

/// Resolves a `host:port`, and returns the addresses in order of preference. Blocks for seconds if
/// DNS doesn't respond. Errors: `address_unusable`.
result<std::vector<socket_address>> resolve_address(const std::string& address);

/// Return the IP addresses of a host name, and the names of an IP address; nothing if the lookup
/// fails. May block like `resolve_address`.
std::vector<std::string> addresses_of_host(const std::string& name);
std::vector<std::string> names_of_address(const std::string& ip_address);

/// Returns whether the host currently resolves to an address of a local interface. Ignores the
/// port. May block like `resolve_address`.
bool is_local_address(const std::string& address);

/// Returns a non-blocking listening socket. Resolves host names like `resolve_address`.
///
/// Errors: `invalid_argument` if `address` isn't a `host:port`; `address_unusable`.
result<descriptor> listen_on(const std::string& address);
/// Like `listen_on`, but the socket accepts no connections. So it shows whether a port is free.
result<descriptor> bind_to(const std::string& address);

/// Accepts a pending connection as a non-blocking socket with TCP_NODELAY. Returns a closed
/// descriptor if no connection is pending.
///
/// Errors: `overloaded` if descriptors or kernel memory are exhausted. The connection stays in the
/// backlog, so retry after a backoff.
result<descriptor> accept_connection(int listener);

/// Makes the kernel close the connection after 30 s in which the peer acknowledges or accepts no
/// data. A peer that loses power or its network never closes the connection itself.
void enable_dead_peer_detection(int socket) noexcept;

/// Starts a non-blocking connect. The socket becomes writable when the attempt succeeds or fails.
/// Errors: `unreachable`.
result<descriptor> begin_connect(const socket_address& address);

/// Returns the `errno` value of a completed non-blocking connect, or 0 on success.
int connect_errno(int socket);

/// Returns whether a system call failed only because it would have blocked or was interrupted.
bool is_retryable_errno(int error_number) noexcept;

/// Returns the socket's local IP address and port.
endpoint local_endpoint(int socket);

/// Returns the peer's IP address.
std::string peer_host(int socket);

/// Returns the system's description of an `errno` value.
std::string errno_message(int error_number);

} // namespace quorate::platform
