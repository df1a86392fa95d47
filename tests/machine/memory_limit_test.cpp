#include "runtime/machine/memory.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>

namespace quorate::machine {

namespace {

TEST(default_memory_limit, scales_with_process_memory_within_bounds) {
  constexpr std::uint64_t mib = 1 << 20;
  EXPECT_EQ(default_memory_limit(std::nullopt), 0U);
  EXPECT_EQ(default_memory_limit(1'120 * mib), 768 * mib);
  EXPECT_EQ(default_memory_limit(512 * mib), 256 * mib);
  EXPECT_EQ(default_memory_limit(64 * mib), 16 * mib);
  EXPECT_EQ(default_memory_limit(64'000 * mib), 47'928 * mib);
  EXPECT_EQ(default_memory_limit(std::uint64_t{1} << 50), std::uint64_t{1} << 40);
}

} // namespace

} // namespace quorate::machine
