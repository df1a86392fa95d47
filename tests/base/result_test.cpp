// Tests the accessors and conversions of `result`.
#include "quorate/result.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace quorate {
namespace {

result<std::vector<std::string>> three_strings() {
  return std::vector<std::string>{"a", "b", "c"};
}

TEST(a_result, returns_by_value_from_a_temporary) {
  std::string all;
  for (const auto& each : *three_strings()) // A returned reference would dangle here.
    all += each;
  EXPECT_EQ(all, "abc");
  static_assert(std::is_same_v<decltype(*three_strings()), std::vector<std::string>>);
}

TEST(a_result, can_be_moved_out_of) {
  result<std::unique_ptr<int>> held{std::make_unique<int>(7)};
  const std::unique_ptr<int> taken = *std::move(held);
  EXPECT_EQ(*taken, 7);
}

TEST(a_result, value_or_returns_the_fallback_on_error) {
  const result<std::string> good{"yes"};
  EXPECT_EQ(good.value_or("no"), "yes");
  EXPECT_EQ(result<std::string>{make_error(errc::no_leader)}.value_or("no"), "no");
}

TEST(a_result, is_constructible_from_a_convertible_value) {
  const auto say = []() -> result<std::string> { return "text"; };
  EXPECT_EQ(*say(), "text");
}

} // namespace
} // namespace quorate
