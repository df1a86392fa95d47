// Tests concurrent requests to the rate limiter while its rate changes.
#include "platform/rocksdb/rate_limiter.hpp"

#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <thread>

namespace quorate::storage {
namespace {

/// In this scenario, RocksDB's own limiter aborts or blocks a thread forever.
TEST(a_rate_limiter, serves_all_threads_while_the_rate_changes) {
  constexpr std::int64_t fast = std::int64_t{1} << 30;
  constexpr std::int64_t slow = std::int64_t{16} << 20;
  constexpr std::int64_t refill_us = 1'000;
  rate_limiter limiter{fast, refill_us};
  std::atomic<int> running{4};
  std::array<std::thread, 4> writers;
  for (auto& each : writers)
    each = std::thread{[&] {
      for (int i = 0; i < 200; ++i)
        limiter.Request(limiter.GetSingleBurstBytes(), rocksdb::Env::IO_HIGH, nullptr);
      --running;
    }};
  for (bool is_fast = false; running > 0; is_fast = !is_fast)
    limiter.SetBytesPerSecond(is_fast ? fast : slow);
  for (auto& each : writers)
    each.join();
  EXPECT_GT(limiter.GetTotalBytesThrough(rocksdb::Env::IO_TOTAL), 0);
}

} // namespace
} // namespace quorate::storage
