#include "apps/quorate/kv/kv_text.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>
#include <string>

namespace quorate::app {

namespace {

using testing::HasSubstr;

TEST(words_on_a_line, are_shown_as_they_are_if_they_are_words) {
  for (const char* plain : {"job/7", "{\"a\":1}", "gr\xc3\xbc\xc3\x9f", "it's", "--x", "a\\b"})
    EXPECT_EQ(quote_token(plain), plain);
  EXPECT_EQ(quote_last_field("two words"), "two words");
  EXPECT_EQ(quote_token("two words"), "\"two words\"");
  EXPECT_EQ(quote_token(""), "\"\"");
  EXPECT_EQ(quote_last_field(" x"), "\" x\"");
  EXPECT_EQ(quote_last_field("a\nb\x1b"), "\"a\\nb\\x1b\"");
  EXPECT_EQ(quote_last_field("\xff\xc3\xbc"), "\"\\xff\\xc3\\xbc\"");
}

TEST(words_on_a_line, are_read_back_to_the_byte) {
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
    line_reader in{shown};
    const auto read = in.next_token();
    ASSERT_TRUE(read) << shown << ": " << read.error().message;
    EXPECT_EQ(*read, bytes) << shown;
    EXPECT_EQ(*in.next_token(), "behind");
    EXPECT_TRUE(in.at_end());
  }
}

TEST(words_on_a_line, may_be_spelt_as_json_has_strings) {
  line_reader in{R"("\u00fc\ud83d\ude00\/\t" 'a "b" \n' plain)"};
  EXPECT_EQ(*in.next_token(), "\xc3\xbc\xf0\x9f\x98\x80/\t");
  EXPECT_EQ(*in.next_token(), "a \"b\" \\n");
  EXPECT_EQ(*in.next_token(), "plain");
  EXPECT_FALSE(in.next_token());
}

TEST(words_on_a_line, that_are_misspelt_are_refused) {
  for (const char* wrong : {"\"open", "'open", "\"\\q\"", "\"\\x4\"", "\"\\xgg\"", "\"\\u12\"",
                            "\"\\ud83d\"", "\"a\"b", "\"a\\"})
    EXPECT_FALSE(line_reader{wrong}.next_token()) << wrong;
}

TEST(input, is_read_to_its_end_or_refused) {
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
