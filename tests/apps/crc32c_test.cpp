#include "apps/quorate/crc32c.hpp"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace quorate::app {
namespace {

std::uint32_t checksum_of(std::string_view bytes, std::uint32_t before = 0) {
  return crc32c(before, bytes.data(), bytes.size());
}

// The second and third vectors are from RFC 3720, B.4.
TEST(crc32c, matches_the_standard_test_vectors) {
  if (!has_crc32c())
    GTEST_SKIP() << "this processor has no instruction for it";
  EXPECT_EQ(checksum_of("123456789"), 0xe3069283U);
  EXPECT_EQ(checksum_of(std::string(32, '\0')), 0x8a9136aaU);
  EXPECT_EQ(checksum_of(std::string(32, '\xff')), 0x62a8ab43U);
  EXPECT_EQ(checksum_of(""), 0U);
}

TEST(crc32c, can_be_computed_incrementally) {
  if (!has_crc32c())
    GTEST_SKIP() << "this processor has no instruction for it";
  constexpr std::string_view all = "a record of the log, of an odd length";
  for (std::size_t cut = 0; cut <= all.size(); ++cut)
    EXPECT_EQ(checksum_of(all.substr(cut), checksum_of(all.substr(0, cut))), checksum_of(all))
      << cut;
}

} // namespace
} // namespace quorate::app
