// A requested snapshot makes progress without waiting for ticks.
#include "messages/store.hpp"
#include "actors/client/client_handle.hpp"
#include "tests/actors/deterministic_cluster.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::actors {
namespace {

TEST(a_requested_snapshot, completes_without_a_tick) {
  deterministic_cluster c{1};
  c.grow(1, 1);
  auto client = c.nodes().client();
  const std::string value(500'000, 'x');
  for (int i = 0; i < 10; ++i) // Enough data for 80 snapshot steps.
    ASSERT_TRUE(c.get(client.async_put("key " + std::to_string(i), value)));
  const auto* node = c.pure(c.leader().value());
  const auto handle = c.nodes().open_client();
  handle->submit(kv::store_request{kv::image_request{kv::image_id{7}, {}, 0}},
                 [](const client_side::client_reply&) {});
  ASSERT_TRUE(c.run_to([&] { return node->state_machine()->is_snapshotting(); }));
  c.settle(); // Process all pending messages without advancing the clock.
  EXPECT_FALSE(node->state_machine()->is_snapshotting());
}

} // namespace
} // namespace quorate::actors
