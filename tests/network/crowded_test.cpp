// A node at its client limit still admits nodes and operators, and tells refused clients why.
#include "runtime/wire/messages.hpp"
#include "tests/network/network.hpp"
#include "tests/network/raw_peer.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::network {
namespace {

using std::chrono::milliseconds;

/// A bootstrapped node whose client slots are all in use.
class a_node_at_its_client_limit : public ::testing::Test {
protected:
  a_node_at_its_client_limit() : node_(start_limited_node()) {
    EXPECT_TRUE(node_.provision(quick_policy()));
    for (int i = 0; i < 16; ++i)
      EXPECT_TRUE(std::holds_alternative<wire::hello>(connect_as(wire::peer_role::client)));
  }

  static node start_limited_node() {
    auto options = options_of("n1");
    options.connections_max = 16;
    options.link_timeout = milliseconds{60'000}; // The test peers send no heartbeats.
    options.handshake_timeout = milliseconds{60'000};
    auto x = node::start(options);
    EXPECT_TRUE(x) << (x ? "" : to_string(x.error()));
    return std::move(x).value();
  }

  /// Connects with `role`, and returns the node's handshake reply.
  std::variant<error, wire::hello> connect_as(wire::peer_role role) {
    auto& peer = peers_.emplace_back(node_.address());
    peer.say(framed(greeting(role, "g" + std::to_string(peers_.size()))));
    wire::frame_reader reader;
    std::optional<wire::frame> frame;
    EXPECT_TRUE(wait_until([&] {
      const auto bytes = peer.hear(milliseconds{10});
      std::string_view left{bytes};
      auto read = reader.feed(left);
      EXPECT_TRUE(read);
      frame = std::move(read).value();
      return frame.has_value();
    }));
    auto reply = wire::read(*frame);
    EXPECT_TRUE(reply);
    return std::get<wire::hello_ack>(std::move(reply).value()).answer;
  }

  node node_;
  std::vector<raw_peer> peers_;
};

TEST_F(a_node_at_its_client_limit, refuses_another_client_with_a_reason) {
  const auto answer = connect_as(wire::peer_role::client);
  const auto* refusal = std::get_if<error>(&answer);
  ASSERT_NE(refusal, nullptr);
  EXPECT_EQ(refusal->code, errc::overloaded);
  EXPECT_NE(refusal->message.find("connections_max"), std::string::npos) << refusal->message;
  EXPECT_TRUE(peers_.back().is_closed());
}

TEST_F(a_node_at_its_client_limit, admits_other_nodes) {
  const auto answer = connect_as(wire::peer_role::node);
  EXPECT_TRUE(std::holds_alternative<wire::hello>(answer));
}

TEST_F(a_node_at_its_client_limit, serves_operators_but_refuses_store_requests) {
  auto options = remote_to({node_.address()});
  auto operators = remote_cluster::connect(options);
  ASSERT_TRUE(operators);
  const auto status = operators->status();
  ASSERT_TRUE(status) << to_string(status.error());
  const auto table = operators->membership().nodes();
  EXPECT_TRUE(table) << to_string(table.error());
  options.deadline = milliseconds{700};
  auto clients = remote_cluster::connect(options);
  ASSERT_TRUE(clients);
  auto put = clients->client().put("k", "v");
  EXPECT_TRUE(wait_until([&] { // Under load, the deadline may pass before the refusal arrives.
    if (put || put.error().message.find("accepts no more clients") != std::string::npos)
      return true;
    put = clients->client().put("k", "v");
    return false;
  }));
  ASSERT_FALSE(put);
  EXPECT_EQ(put.error().code, errc::deadline_exceeded) << put.error().message;
  peers_.clear();
  options.deadline = milliseconds{20'000};
  auto later = remote_cluster::connect(options);
  ASSERT_TRUE(later);
  EXPECT_TRUE(later->client().put("k", "v")) << "there is room again";
}

} // namespace
} // namespace quorate::network
