// A node keeps serving its sockets during an operation that spans many event-loop iterations.
#include "tests/network/network.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <future>
#include <string>
#include <utility>

namespace quorate::network {
namespace {

constexpr std::size_t keys_to_erase = 50'000;

bool put_keys_to_erase(client& store) {
  constexpr std::size_t batch_size = 100;
  for (std::size_t first = 0; first < keys_to_erase; first += batch_size) {
    txn some;
    for (auto key = first; key < first + batch_size; ++key)
      some.then.emplace_back(put_request{"k/" + std::to_string(key), "v"});
    if (!store.run(std::move(some)))
      return false;
  }
  return true;
}

TEST(a_node_that_erases_very_many_keys, serves_status_requests_meanwhile) {
  auto all = joined_nodes(1);
  auto store = all[0].client();
  auto other = remote_cluster::connect(remote_to({all[0].address()}));
  ASSERT_TRUE(other && other->status());
  bool saw_partial_state = false;
  // Retry, because on a busy machine the deletion may finish before this thread observes it in
  // progress.
  for (int attempt = 0; attempt < 10 && !saw_partial_state; ++attempt) {
    ASSERT_TRUE(put_keys_to_erase(store));
    auto erased = store.async_erase({prefix("k/")});
    while (erased.wait_for(std::chrono::seconds{0}) != std::future_status::ready)
      if (const auto now = other->status())
        saw_partial_state = saw_partial_state || (now->keys != 0 && now->keys < keys_to_erase);
    ASSERT_TRUE(erased.get());
  }
  EXPECT_TRUE(saw_partial_state);
}

} // namespace
} // namespace quorate::network
