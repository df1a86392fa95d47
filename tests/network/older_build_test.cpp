// Tests that a client sends a leader with an older build only the queries that this build supports.
#include "platform/sockets.hpp"
#include "runtime/wire/messages.hpp"
#include "tests/network/network.hpp"

#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <string>
#include <thread>
#include <utility>
#include <variant>

namespace quorate::network {
namespace {

/// A proxy that makes a node look like a build below feature level 3: it rewrites the handshake,
/// and closes the connection on a newer query. Serves one connection at a time.
class older_build_proxy {
public:
  explicit older_build_proxy(std::string node)
    : node_address_(std::move(node)),
      listening_fd_(platform::listen_on("127.0.0.1:0").value().release()),
      thread_([this] { serve(); }) {
    // nop
  }
  ~older_build_proxy() {
    stopping_ = true;
    thread_.join();
    ::close(listening_fd_);
  }
  older_build_proxy(const older_build_proxy&) = delete;
  older_build_proxy& operator=(const older_build_proxy&) = delete;

  std::string address() const {
    return "127.0.0.1:" + std::to_string(platform::local_endpoint(listening_fd_).port);
  }
  int unsupported_queries() const {
    return unsupported_query_count_;
  }

private:
  void serve() {
    while (!stopping_)
      if (is_readable(listening_fd_)) {
        const int client = ::accept(listening_fd_, nullptr, nullptr);
        const auto to = platform::parse_address(node_address_).value().front();
        const int node = ::socket(to.storage.ss_family, SOCK_STREAM, 0);
        if (::connect(node, reinterpret_cast<const sockaddr*>(&to.storage), to.size) == 0)
          relay(client, node);
        ::close(client);
        ::close(node);
      }
  }

  static bool is_readable(int socket) {
    pollfd poll_entry{socket, POLLIN, 0};
    return ::poll(&poll_entry, 1, 5) > 0;
  }

  /// Relays frames until either side closes or sends an unsupported query.
  void relay(int client, int node) {
    wire::frame_reader from_client{limits::frame_payload_bytes_max};
    wire::frame_reader from_node{limits::frame_payload_bytes_max};
    while (!stopping_) {
      if (is_readable(client) && !relay_frames(client, from_client, node))
        return;
      if (is_readable(node) && !relay_frames(node, from_node, client))
        return;
    }
  }

  bool relay_frames(int from, wire::frame_reader& frames, int to) {
    std::array<char, 65'536> piece{};
    const auto got = ::recv(from, piece.data(), piece.size(), 0);
    if (got <= 0)
      return false;
    std::string_view bytes{piece.data(), static_cast<std::size_t>(got)};
    std::string out;
    wire::frame_writer writer{out};
    while (!bytes.empty()) {
      const auto next = frames.feed(bytes);
      if (!next || !*next)
        break;
      auto decoded = wire::read(**next).value();
      if (auto* greeting = std::get_if<wire::hello_ack>(&decoded))
        std::get<wire::hello>(greeting->answer).versions.feature_level = 2;
      const auto* asked = std::get_if<wire::call<ops::question>>(&decoded);
      if (asked != nullptr && ops::feature_level_of(asked->content) > 2) {
        ++unsupported_query_count_;
        return false;
      }
      EXPECT_TRUE(wire::write(writer, decoded));
    }
    return ::send(to, out.data(), out.size(), MSG_NOSIGNAL) >= 0;
  }

  std::string node_address_;
  int listening_fd_;
  std::atomic<bool> stopping_{false};
  std::atomic<int> unsupported_query_count_{0};
  std::thread thread_;
};

TEST(a_leader_of_an_older_build, receives_only_queries_that_it_supports) {
  auto all = joined_nodes(1);
  older_build_proxy leader{all[0].address()};
  auto remote = remote_cluster::connect(remote_to({leader.address()}));
  ASSERT_TRUE(remote) << to_string(remote.error());
  auto operators = remote->membership();
  const auto page = operators.find_nodes();
  ASSERT_TRUE(page) << to_string(page.error());
  EXPECT_EQ(page->nodes.rows.size(), 1U);
  EXPECT_TRUE(page->nodes.history.empty());
  const auto health = operators.check_health();
  ASSERT_FALSE(health);
  EXPECT_EQ(health.error().code, errc::feature_level_too_low) << to_string(health.error());
  EXPECT_EQ(leader.unsupported_queries(), 0);
}

} // namespace
} // namespace quorate::network
