// Idle connections send heartbeats, including from the dialing side.
#include "runtime/base/limits.hpp"
#include "runtime/wire/messages.hpp"
#include "tests/network/network.hpp"
#include "tests/network/raw_peer.hpp"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <string>
#include <string_view>

namespace quorate::network {
namespace {

using std::chrono::milliseconds;

/// A listening socket on which the test performs the handshake manually.
class test_listener {
public:
  test_listener() : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in endpoint{};
    endpoint.sin_family = AF_INET;
    endpoint.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof endpoint;
    auto* generic = reinterpret_cast<sockaddr*>(&endpoint);
    EXPECT_EQ(::bind(socket_, generic, size), 0);
    EXPECT_EQ(::listen(socket_, 8), 0);
    EXPECT_EQ(::getsockname(socket_, generic, &size), 0);
    address_ = "127.0.0.1:" + std::to_string(ntohs(endpoint.sin_port));
  }
  ~test_listener() {
    ::close(socket_);
  }
  test_listener(const test_listener&) = delete;
  test_listener& operator=(const test_listener&) = delete;

  const std::string& address() const noexcept {
    return address_;
  }
  raw_peer accept() {
    return raw_peer{::accept4(socket_, nullptr, nullptr, SOCK_CLOEXEC)};
  }

private:
  int socket_;
  std::string address_;
};

template <class T>
std::string encode_frame(const T& x) {
  std::string out;
  wire::frame_writer to{out};
  EXPECT_TRUE(wire::write(to, x));
  return out;
}

std::size_t count_heartbeats(std::string_view bytes, wire::frame_reader& reader) {
  std::size_t count = 0;
  for (;;) {
    const auto next = reader.feed(bytes);
    EXPECT_TRUE(next) << (next ? "" : to_string(next.error()));
    if (!next || !*next)
      return count;
    count += (*next)->type == wire::kind::heartbeat ? 1 : 0;
  }
}

TEST(a_connection, dialed_by_a_node_sends_heartbeats_while_idle) {
  test_listener seed;
  auto options = options_of("n1");
  options.seeds = {seed.address()};
  const auto node = node::start(options);
  ASSERT_TRUE(node) << to_string(node.error());
  auto other_end = seed.accept();
  ASSERT_TRUE(other_end.connected());
  auto self = greeting(wire::peer_role::node, "n2");
  self.address = seed.address();
  other_end.say(encode_frame(wire::hello_ack{self}));
  wire::frame_reader reader{limits::frame_payload_bytes_max};
  std::size_t heartbeats = 0;
  const auto enough = [&] {
    other_end.say(encode_frame(wire::heartbeat{}));
    heartbeats += count_heartbeats(other_end.hear(milliseconds{50}), reader);
    return heartbeats >= 10;
  };
  EXPECT_TRUE(wait_until(enough, std::chrono::seconds{20}))
    << heartbeats << " in 20 s: after 3 s of silence, the other end gives the connection up";
}

} // namespace
} // namespace quorate::network
