#include "runtime/kv/stored_value.hpp"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <utility>

namespace quorate::kv {

namespace {

/// Sizes on both sides of each threshold between representations.
constexpr std::size_t boundary_sizes[] = {
  0, 1, 8, 9, stored_value::copy_threshold_bytes, stored_value::copy_threshold_bytes + 1};

std::string make_test_string(std::size_t size) {
  std::string out;
  for (std::size_t i = 0; i < size; ++i)
    out += static_cast<char>('a' + (size + i) % 26);
  return out;
}

TEST(a_stored_value, outlives_its_source_bytes) {
  for (const auto size : boundary_sizes) {
    const stored_value taken{shared_bytes{make_test_string(size)}};
    const auto copied = stored_value::copy_of(make_test_string(size));
    const auto answer = stored_value{taken}.bytes();
    EXPECT_EQ(taken.view(), make_test_string(size));
    EXPECT_EQ(copied.view(), make_test_string(size));
    EXPECT_EQ(answer.view(), make_test_string(size));
  }
}

TEST(a_stored_value, is_assignable_across_all_sizes) {
  for (const auto before : boundary_sizes)
    for (const auto size : boundary_sizes) {
      auto next = stored_value::copy_of(make_test_string(size));
      auto copied = stored_value::copy_of(make_test_string(before));
      auto moved = copied;
      copied = next;
      moved = std::move(next);
      EXPECT_EQ(copied.view(), make_test_string(size)) << before;
      EXPECT_EQ(moved.view(), make_test_string(size)) << before;
    }
}

TEST(a_stored_value, shares_the_command_buffer_only_if_long) {
  const shared_bytes command{make_test_string(2 * stored_value::copy_threshold_bytes)};
  for (const auto size : boundary_sizes) {
    const stored_value part{command.share(command.view().substr(0, size))};
    EXPECT_EQ(part.view().data() == command.view().data(),
              size > stored_value::copy_threshold_bytes)
      << size;
  }
}

} // namespace

} // namespace quorate::kv
