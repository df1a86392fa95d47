// A node keeps serving its sockets during an operation that spans many event-loop iterations.
#include "tests/network/network.hpp"

#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <future>
#include <set>
#include <string>
#include <thread>
#include <utility>

namespace quorate::network {
namespace {

constexpr std::size_t keys_to_erase = 150'000;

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

/// Sends requests to a node from other threads, without using a socket.
class local_load {
public:
  explicit local_load(node& target) {
    for (auto& thread : threads_)
      thread = std::thread{[this, &target] {
        for (; !is_stopped_; std::this_thread::sleep_for(std::chrono::milliseconds{1}))
          EXPECT_TRUE(target.wait_until_joined(std::chrono::seconds{30}));
      }};
  }
  ~local_load() {
    is_stopped_ = true;
    for (auto& thread : threads_)
      thread.join();
  }

private:
  std::atomic<bool> is_stopped_{false};
  std::array<std::thread, 4> threads_;
};

TEST(a_node_that_erases_very_many_keys, serves_status_requests_meanwhile) {
  constexpr std::size_t partial_states_min = 4; // The deletion takes 15 steps.
  auto all = joined_nodes(1);
  auto store = all[0].client();
  auto other = remote_cluster::connect(remote_to({all[0].address()}));
  ASSERT_TRUE(other && other->status());
  std::set<std::uint64_t> partial_key_counts;
  // Retry, because on a busy machine the deletion may finish before this thread observes it in
  // progress.
  for (int attempt = 0; attempt < 10 && partial_key_counts.size() < partial_states_min; ++attempt) {
    partial_key_counts.clear();
    ASSERT_TRUE(put_keys_to_erase(store));
    const local_load load{all[0]};
    auto erased = store.async_erase({prefix("k/")});
    while (erased.wait_for(std::chrono::seconds{0}) != std::future_status::ready)
      if (const auto now = other->status(); now && now->keys != 0 && now->keys < keys_to_erase)
        partial_key_counts.insert(now->keys);
    ASSERT_TRUE(erased.get());
  }
  EXPECT_GE(partial_key_counts.size(), partial_states_min);
}

} // namespace
} // namespace quorate::network
