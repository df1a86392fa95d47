#include "bench/calls/echo.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstddef>
#include <stdexcept>

namespace quorate::bench {

namespace {

void throw_unless(bool done, const char* step) {
  if (!done)
    throw std::runtime_error{std::string{"the connection to compare with: "} + step};
}

void disable_nagle(int socket) {
  const int on = 1;
  throw_unless(::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0, "no option");
}

void write_all(int to, const char* bytes, std::size_t count) {
  for (std::size_t done = 0; done < count;) {
    const auto transferred = ::write(to, bytes + done, count - done);
    throw_unless(transferred > 0, "it can't be written to");
    done += static_cast<std::size_t>(transferred);
  }
}

void serve_one_connection(int listener) {
  const auto socket = ::accept(listener, nullptr, nullptr);
  throw_unless(socket >= 0, "nobody connects");
  disable_nagle(socket);
  char buffer[4096];
  for (ssize_t got = 0; (got = ::read(socket, buffer, sizeof buffer)) > 0;)
    write_all(socket, buffer, static_cast<std::size_t>(got));
}

} // namespace

echo::echo() {
  const auto listener = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in at{};
  at.sin_family = AF_INET;
  at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof at;
  auto* const address = reinterpret_cast<sockaddr*>(&at);
  throw_unless(::bind(listener, address, size) == 0 && ::listen(listener, 1) == 0
                 && ::getsockname(listener, address, &size) == 0,
               "no free port");
  server_.emplace([listener] { serve_one_connection(listener); });
  ::close(listener);
  socket_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  throw_unless(::connect(socket_, address, size) == 0, "nobody answers");
  disable_nagle(socket_);
}

echo::~echo() {
  ::close(socket_);
}

void echo::send_and_wait(const std::string& bytes) {
  write_all(socket_, bytes.data(), bytes.size());
  char buffer[4096];
  for (std::size_t received = 0; received < bytes.size();) {
    const auto transferred = ::read(socket_, buffer, sizeof buffer);
    throw_unless(transferred > 0, "it has ended");
    received += static_cast<std::size_t>(transferred);
  }
}

} // namespace quorate::bench
