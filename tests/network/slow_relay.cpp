#include "tests/network/slow_relay.hpp"

#include "platform/sockets.hpp"

#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

namespace quorate::network {

namespace {

constexpr std::chrono::milliseconds relay_interval{5};
/// After a scheduling delay, the relay sends extra bytes for up to this much lost time, so that a
/// busy machine doesn't lower the rate.
constexpr std::chrono::milliseconds compensated_delay_max{250};

/// Limits the kernel's buffers, which would otherwise hide the low rate. They must still hold
/// several 64 KiB loopback segments, or the kernel stalls waiting for space for a whole segment.
void limit_socket_buffers(int socket) {
  constexpr int bytes = 512 << 10;
  ::setsockopt(socket, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof bytes);
  ::setsockopt(socket, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes);
}

} // namespace

slow_relay::slow_relay(std::string target, std::size_t bytes_per_second)
  : target_(std::move(target)),
    bytes_per_ms_(bytes_per_second / 1'000) {
  auto socket = platform::listen_on("127.0.0.1:0");
  EXPECT_TRUE(socket);
  listening_fd_ = socket->release();
  limit_socket_buffers(listening_fd_);
  address_ = "127.0.0.1:" + std::to_string(platform::local_endpoint(listening_fd_).port);
  thread_ = std::thread{[this] { run(); }};
}

slow_relay::~slow_relay() {
  stopping_ = true;
  thread_.join();
  for (const auto& x : socket_pairs_)
    for (const auto socket : x.fds)
      ::close(socket);
  ::close(listening_fd_);
}

void slow_relay::run() {
  using clock = std::chrono::steady_clock;
  auto last = clock::now();
  while (!stopping_) {
    accept_one();
    const auto since = std::chrono::duration_cast<std::chrono::milliseconds>(clock::now() - last);
    last += since;
    const auto ms = static_cast<std::size_t>(std::min(since, compensated_delay_max).count());
    for (int from = 0; from < 2; ++from) {
      auto left = bytes_per_ms_ * ms;
      socket_pairs_.erase(std::remove_if(socket_pairs_.begin(), socket_pairs_.end(),
                                         [&](socket_pair& x) {
                                           if (relay(x, from, left))
                                             return false;
                                           for (const auto socket : x.fds)
                                             ::close(socket);
                                           return true;
                                         }),
                          socket_pairs_.end());
    }
    std::this_thread::sleep_for(relay_interval); // Paces the relay; not test synchronization.
  }
}

void slow_relay::accept_one() {
  const auto taken = ::accept4(listening_fd_, nullptr, nullptr, SOCK_CLOEXEC);
  if (taken < 0)
    return;
  const auto to = platform::parse_address(target_)->front();
  const auto made = ::socket(to.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  limit_socket_buffers(made);
  if (::connect(made, reinterpret_cast<const sockaddr*>(&to.storage), to.size) == 0) {
    socket_pairs_.push_back({{taken, made}});
    return;
  }
  ::close(taken);
  ::close(made);
}

bool slow_relay::relay(socket_pair& sockets, int from, std::size_t& left) {
  static thread_local std::array<char, 64 << 10> buffer;
  while (left > 0) {
    pollfd to{sockets.fds[1 - from], POLLOUT, 0};
    if (::poll(&to, 1, 0) != 1)
      return true; // The receiver isn't reading.
    // Read only as much as the writable receiver can take, because the relay has no buffer.
    const auto got = ::recv(sockets.fds[from], buffer.data(), std::min<std::size_t>(left, 4'096),
                            MSG_DONTWAIT);
    if (got < 0)
      return true;
    if (got == 0)
      return false;
    const auto size = static_cast<std::size_t>(got);
    if (::send(sockets.fds[1 - from], buffer.data(), size, MSG_NOSIGNAL) != got)
      return false;
    left -= size;
    relayed_bytes_[from] += size;
  }
  return true;
}

} // namespace quorate::network
