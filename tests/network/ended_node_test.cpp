// A node that halts on an internal failure.
#include "tests/network/network.hpp"
#include "tests/support/throwing_store.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <vector>

namespace quorate::network {
namespace {

TEST(a_halted_node, reports_the_same_error_to_all_waiters) {
  std::promise<void> breaks;
  auto options = options_of("n1");
  options.in_memory = false;
  options.storage = std::make_shared<throwing_store>(breaks.get_future().share());
  auto failing = node::start(options);
  ASSERT_TRUE(failing);
  std::vector<std::future<result<void>>> waiting;
  for (int i = 0; i < 8; ++i)
    waiting.push_back(std::async(
      std::launch::async, [&] { return failing->wait_until_joined(std::chrono::seconds{30}); }));
  breaks.set_value();
  for (auto& waiter : waiting) {
    const auto joined = waiter.get();
    ASSERT_FALSE(joined);
    EXPECT_EQ(joined.error().code, errc::node_halted) << to_string(joined.error());
  }
}

} // namespace
} // namespace quorate::network
