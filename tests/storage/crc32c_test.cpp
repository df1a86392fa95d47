#include "platform/rocksdb/crc32c.hpp"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace quorate::storage {
namespace {

// The second and third vectors are from RFC 3720, B.4.
TEST(crc32c, matches_the_standard_test_vectors) {
  for (const auto extend : {extend_crc32c, extend_crc32c_by_table}) {
    EXPECT_EQ(extend(0, "123456789"), 0xe3069283U);
    EXPECT_EQ(extend(0, std::string(32, '\0')), 0x8a9136aaU);
    EXPECT_EQ(extend(0, std::string(32, '\xff')), 0x62a8ab43U);
    EXPECT_EQ(extend(0, ""), 0U);
  }
}

TEST(crc32c, can_be_computed_incrementally) {
  constexpr std::string_view all = "a record of the log, of an odd length";
  for (const auto extend : {extend_crc32c, extend_crc32c_by_table})
    for (std::size_t cut = 0; cut <= all.size(); ++cut)
      EXPECT_EQ(extend(extend(0, all.substr(0, cut)), all.substr(cut)), extend(0, all)) << cut;
}

TEST(crc32c, of_two_parts_combines_to_that_of_the_whole) {
  const auto first = extend_crc32c(0, "a header");
  for (std::string second; second.size() < 3'000'000; second += second + "\xf0") {
    EXPECT_EQ(combine_crc32c(first, extend_crc32c(0, second), second.size()),
              extend_crc32c(first, second))
      << second.size();
    second += std::to_string(second.size());
  }
}

} // namespace
} // namespace quorate::storage
