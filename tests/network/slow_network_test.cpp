// On a slow network, each value is transmitted only once.
#include "tests/network/network.hpp"
#include "tests/network/slow_relay.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::network {
namespace {

constexpr std::size_t mib = std::size_t{1} << 20;

/// A node that a client reaches through a bandwidth-limited relay.
class a_slow_network : public ::testing::Test {
protected:
  void connect(std::size_t bytes_per_second,
               std::chrono::milliseconds deadline = std::chrono::seconds{20}) {
    ASSERT_TRUE(node_.provision(quick_policy()));
    ASSERT_TRUE(node_.client().put("k", "v"));
    relay_ = std::make_unique<slow_relay>(node_.address(), bytes_per_second);
    auto options = remote_to({relay_->address()});
    options.deadline = deadline;
    auto connected = remote_cluster::connect(options);
    ASSERT_TRUE(connected);
    cluster_ = std::make_unique<remote_cluster>(std::move(connected).value());
  }

  static node start_node() {
    auto x = node::start(options_of("n1"));
    EXPECT_TRUE(x) << (x ? "" : to_string(x.error()));
    return std::move(x).value();
  }

  node node_ = start_node();
  std::unique_ptr<slow_relay> relay_;
  std::unique_ptr<remote_cluster> cluster_;
};

TEST_F(a_slow_network, transmits_each_write_once) {
  connect(8 * mib);
  constexpr std::size_t writes = 16;
  // Avoid a compaction, which would add a log entry.
  ASSERT_TRUE(node_.client().limit_history(64 * mib));
  const auto before = node_.status()->commit;
  auto client = cluster_->client();
  std::vector<std::future<result<revision>>> all;
  for (std::size_t i = 0; i < writes; ++i)
    all.push_back(client.async_put("k" + std::to_string(i), std::string(mib - 100, 'v')));
  for (auto& x : all) {
    const auto done = x.get();
    EXPECT_TRUE(done) << to_string(done.error());
  }
  EXPECT_LT(relay_->bytes_to_target(), (writes + 1) * mib);
  EXPECT_EQ(node_.status()->commit.value, before.value + writes + 1) << "with the session's own";
}

TEST_F(a_slow_network, does_not_transmit_expired_requests) {
  connect(4 * mib, std::chrono::milliseconds{500});
  auto client = cluster_->client();
  std::vector<std::future<result<revision>>> all;
  for (std::size_t i = 0; i < 24; ++i)
    all.push_back(client.async_put("k" + std::to_string(i), std::string(mib - 100, 'v')));
  for (auto& x : all)
    static_cast<void>(x.get());
  ASSERT_TRUE(wait_until([&] {
    const auto before = relay_->bytes_to_target();
    // Check whether the traffic has stopped.
    std::this_thread::sleep_for(std::chrono::milliseconds{200});
    return relay_->bytes_to_target() < before + mib / 8;
  }));
  EXPECT_LT(relay_->bytes_to_target(), 12 * mib);
}

TEST_F(a_slow_network, delivers_replies_that_exceed_the_send_window) {
  connect(48 * mib);
  ASSERT_TRUE(node_.client().put("k", std::string(mib - 100, 'v')));
  constexpr std::size_t reads = 60;
  auto client = cluster_->client();
  std::vector<std::future<result<std::optional<versioned_value>>>> all;
  for (std::size_t i = 0; i < reads; ++i)
    all.push_back(client.async_get("k"));
  for (auto& x : all) {
    const auto found = x.get();
    EXPECT_TRUE(found) << to_string(found.error());
  }
  EXPECT_LT(relay_->bytes_from_target(), (reads + 1) * mib);
}

} // namespace
} // namespace quorate::network
