#include "apps/quorate/kv/kv_text.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>
#include <string>

namespace quorate::app {

namespace {

using testing::HasSubstr;

TEST(line_tokens, are_quoted_only_when_necessary) {
  for (const char* plain : {"job/7", "{\"a\":1}", "gr\xc3\xbc\xc3\x9f", "it's", "--x", "a\\b"})
    EXPECT_EQ(quote_token(plain), plain);
  EXPECT_EQ(quote_last_field("two words"), "two words");
  EXPECT_EQ(quote_token("two words"), "\"two words\"");
  EXPECT_EQ(quote_token(""), "\"\"");
  EXPECT_EQ(quote_last_field(" x"), "\" x\"");
  EXPECT_EQ(quote_last_field("a\nb\x1b"), "\"a\\nb\\x1b\"");
  EXPECT_EQ(quote_last_field("\xff\xc3\xbc"), "\"\\xff\\xc3\\xbc\"");
}

TEST(line_tokens, round_trip_arbitrary_bytes) {
  std::string every_byte;
  for (int i = 0; i < 256; ++i)
    every_byte += static_cast<char>(i);
  for (const std::string& bytes :
       {every_byte, std::string{}, std::string{"\"quoted\""}, std::string{"'quoted'"},
        std::string{"a b"},
        std::string{"\xc2\x9b"
                    "2J"},
        std::string{"gr\xc3\xbc\xc3\x9f\n"}, std::string{"\\"}, std::string{"\xc2\xa3 1"}}) {
    const auto shown = quote_token(bytes) + " behind";
    EXPECT_EQ(shown.find('\n'), std::string::npos);
    line_reader reader{shown};
    const auto read = reader.next_token();
    ASSERT_TRUE(read) << shown << ": " << read.error().message;
    EXPECT_EQ(*read, bytes) << shown;
    EXPECT_EQ(*reader.next_token(), "behind");
    EXPECT_TRUE(reader.at_end());
  }
}

TEST(line_tokens, accept_json_escapes) {
  line_reader in{R"("\u00fc\ud83d\ude00\/\t" 'a "b" \n' plain)"};
  EXPECT_EQ(*in.next_token(), "\xc3\xbc\xf0\x9f\x98\x80/\t");
  EXPECT_EQ(*in.next_token(), "a \"b\" \\n");
  EXPECT_EQ(*in.next_token(), "plain");
  EXPECT_FALSE(in.next_token());
}

TEST(line_tokens, reject_malformed_quotes_and_escapes) {
  for (const char* wrong : {"\"open", "'open", "\"\\q\"", "\"\\x4\"", "\"\\xgg\"", "\"\\u12\"",
                            "\"\\ud83d\"", "\"a\"b", "\"a\\"})
    EXPECT_FALSE(line_reader{wrong}.next_token()) << wrong;
}

TEST(read_all, enforces_the_size_limit) {
  std::istringstream in{std::string(1U << 20U, 'x')};
  EXPECT_EQ(read_all(in, 1U << 20U, "it")->size(), 1U << 20U);
  std::istringstream longer{std::string((1U << 20U) + 1, 'x')};
  const auto refused = read_all(longer, 1U << 20U, "it");
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, errc::value_too_large);
  EXPECT_THAT(refused.error().message, HasSubstr("it has more than 1 MiB"));
}

} // namespace

} // namespace quorate::app
