// Tests the serialization of the fields of entity messages.
#include "quorate/entities/fields.hpp"

#include "runtime/base/random.hpp"
#include "tests/entities/order.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::entity_tests {
namespace {

constexpr std::size_t generous_size_limit = 1U << 20;

template <class T>
std::string encode_fields(const T& x) {
  std::string out;
  EXPECT_TRUE(fields::write(x, out, generous_size_limit));
  return out;
}

TEST(entity_fields, arrive_as_they_were_sent) {
  const auto bytes = encode_fields(make_fully_populated_order());
  order decoded;
  ASSERT_TRUE(fields::read(bytes, decoded));
  EXPECT_EQ(decoded.lines[1].count, -70'000);
  EXPECT_EQ(decoded.enum_field, color::red);
  EXPECT_EQ(decoded.pair.first, std::numeric_limits<std::int64_t>::min());
  EXPECT_EQ(decoded.sub_orders.at(1).large_number, std::numeric_limits<std::uint64_t>::max());
  EXPECT_EQ(std::get<std::string>(decoded.variant_field), "text");
  EXPECT_EQ(encode_fields(decoded), bytes);
}

TEST(entity_fields, are_not_modified_by_serialization) {
  // The constant is in read-only memory, so any write to it crashes.
  static constexpr std::tuple constant{
    'c', -1, 1U, 1.5, color::red, std::chrono::seconds{1}, std::chrono::system_clock::time_point{}};
  std::remove_const_t<decltype(constant)> decoded;
  ASSERT_TRUE(fields::read(encode_fields(constant), decoded));
  EXPECT_TRUE(decoded == constant);
}

TEST(entity_fields, reject_duplicate_keys_in_containers) {
  const std::map<std::string, std::set<int>> sent{{"a", {1, 2}}, {"b", {}}};
  std::map<std::string, std::set<int>> got;
  ASSERT_TRUE(fields::read(encode_fields(sent), got));
  EXPECT_EQ(got, sent);
  std::set<int> twice;
  EXPECT_FALSE(fields::read(encode_fields(std::vector<int>{1, 1}), twice));
}

TEST(entity_fields, reject_truncated_input_and_trailing_bytes) {
  const auto bytes = encode_fields(make_fully_populated_order());
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    order x;
    EXPECT_FALSE(fields::read(std::string_view{bytes}.substr(0, size), x)) << size;
  }
  order x;
  EXPECT_FALSE(fields::read(bytes + '\0', x));
}

/// Any input is either rejected or the canonical encoding of its value.
TEST(entity_fields, have_a_canonical_encoding) {
  const auto good = encode_fields(make_fully_populated_order());
  base::random rng{7};
  std::size_t understood = 0;
  for (int i = 0; i < 20'000; ++i) {
    auto bytes = good;
    for (auto flips = 1 + rng.below(3); flips > 0; --flips)
      bytes[rng.below(bytes.size())] = static_cast<char>(rng.below(256));
    order x;
    if (!fields::read(bytes, x))
      continue;
    ++understood;
    EXPECT_EQ(encode_fields(x), bytes);
  }
  EXPECT_GT(understood, 100U);
}

TEST(entity_fields, reject_lengths_that_exceed_the_input) {
  std::string count;
  ASSERT_TRUE(fields::write(std::uint64_t{1} << 40, count, generous_size_limit));
  std::vector<empty_struct> many;
  EXPECT_FALSE(fields::read(count + std::string(100, '\0'), many));
  EXPECT_TRUE(many.empty());
  std::string text;
  EXPECT_FALSE(fields::read(count + "abc", text));
}

/// Without a depth limit, a short message could overflow the reader's stack.
TEST(entity_fields, are_refused_when_they_are_nested_too_deeply) {
  order nested; // Its `pair` field adds a second level.
  for (std::size_t depth = 2; depth < fields::depth_max; ++depth) {
    order outer;
    outer.sub_orders.push_back(std::move(nested));
    nested = std::move(outer);
  }
  order read;
  EXPECT_TRUE(fields::read(encode_fields(nested), read));
  order one_more;
  one_more.sub_orders.push_back(std::move(nested));
  std::string out;
  EXPECT_FALSE(fields::write(one_more, out, generous_size_limit));
}

TEST(entity_fields, respect_the_size_limit) {
  std::string out;
  EXPECT_TRUE(fields::write(std::string(98, 'x'), out, 99));
  out.clear();
  EXPECT_FALSE(fields::write(std::string(99, 'x'), out, 99));
}

} // namespace
} // namespace quorate::entity_tests
