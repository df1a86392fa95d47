// Blocking TCP sockets for the tests of this folder.
#pragma once

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <string>

namespace simulation_test {

/// Owns a new TCP socket, or any other descriptor.
struct test_socket {
  explicit test_socket(int owned = ::socket(AF_INET, SOCK_STREAM, 0)) : fd(owned) {
    // nop
  }
  test_socket(const test_socket&) = delete;
  test_socket& operator=(const test_socket&) = delete;
  ~test_socket() {
    ::close(fd);
  }

  /// These two return the bound port, or zero.
  int bind(const std::string& host, int port = 0) const {
    sockaddr_in bound{};
    socklen_t size = sizeof bound;
    if (with_address(::bind, host, port) == 0)
      ::getsockname(fd, reinterpret_cast<sockaddr*>(&bound), &size);
    return ntohs(bound.sin_port);
  }
  int listen(const std::string& host, int port = 0) const {
    const int bound = bind(host, port);
    return ::listen(fd, 8) == 0 ? bound : 0;
  }
  /// Returns `errno`, or zero.
  int connect(const std::string& host, int port) const {
    return with_address(::connect, host, port);
  }
  test_socket accept() const {
    return test_socket{::accept(fd, nullptr, nullptr)};
  }
  /// Returns the byte, zero at the end of the stream, or a negative `errno`.
  int read_byte() const {
    unsigned char byte = 0;
    return ::read(fd, &byte, 1) < 0 ? -errno : byte;
  }

  const int fd;

private:
  int with_address(decltype(::connect)* function, const std::string& host, int port) const {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found) != 0)
      return EINVAL;
    const int problem = function(fd, found->ai_addr, found->ai_addrlen) == 0 ? 0 : errno;
    ::freeaddrinfo(found);
    return problem;
  }
};

} // namespace simulation_test
