// The system calls that connections are made with, with errors as values.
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

/// The addresses of a `host:port` whose host is a number. Errors: `address_unusable`.
result<std::vector<socket_address>> parse_address(const std::string& address);

/// Also looks up names, which blocks for seconds if a name server doesn't answer. The addresses are
/// in the order in which to try them. Errors: `address_unusable`.
result<std::vector<socket_address>> resolve_address(const std::string& address);

/// Whether this machine has the address by now: not one that an interface has yet to get, nor a
/// name that can't be looked up yet. The port doesn't matter. Blocks as `resolve_address`.
bool is_local_address(const std::string& address);

/// Binds and listens. The socket doesn't block. Looks up names, as `resolve_address`.
///
/// Errors: `invalid_argument` if it isn't a `host:port`; `address_unusable`.
result<descriptor> listen_on(const std::string& address);

/// Takes a connection that waits at a listening socket; not an open one if there is none. The
/// connection doesn't block, and small writes leave at once.
///
/// Errors: `overloaded` if the process can open no more files, or the system has no memory. The
/// connection goes on waiting, so try again after a pause.
result<descriptor> accept_connection(int listener);

/// Closes the connection after half a minute in which the other end has acknowledged nothing, or
/// has taken nothing of what was sent. A peer that has lost its power or its network never says so.
void enable_dead_peer_detection(int socket) noexcept;

/// Begins to connect, without blocking. The socket is writable when that has ended, one way or the
/// other. Errors: `unreachable`.
result<descriptor> begin_connect(const socket_address& address);

/// How a connect that was begun has ended: an errno, or 0.
int connect_failure(int socket);

/// Whether a call has failed only because it would have blocked or was interrupted.
bool is_temporary(int error_number) noexcept;

/// The socket's own address, in numbers.
endpoint local_endpoint(int socket);

/// The host at the other end, in numbers.
std::string peer_host(int socket);

/// The system's words for an errno.
std::string message_of(int error_number);

} // namespace quorate::platform
