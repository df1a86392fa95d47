// The text formats that all folders share.
#include "runtime/base/random.hpp"
#include "runtime/base/text/base64.hpp"
#include "runtime/base/text/json_syntax.hpp"
#include "runtime/base/text/json_text.hpp"
#include "runtime/base/text/percent.hpp"
#include "runtime/base/text/utc.hpp"
#include "runtime/base/text/utf8.hpp"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <array>
#include <string>
#include <string_view>

namespace quorate::base {

namespace {

std::string draw_bytes(random& rng, std::string_view alphabet) {
  std::string out;
  for (auto left = rng.below(7); left > 0; --left)
    out += alphabet[rng.below(alphabet.size())];
  return out;
}

TEST(utf8, is_told_from_other_bytes) {
  for (const char* good : {"", "plain", "gr\xc3\xbc\xc3\x9f", "\xe2\x82\xac", "\xf0\x9f\x98\x80"})
    EXPECT_TRUE(is_utf8(good)) << good;
  for (const char* bad : {"\xff", "\xc3", "\xc0\x80", "\xe0\x80\x80", "\xed\xa0\x80",
                          "\xf4\x90\x80\x80", "\xf5\x80\x80\x80", "\x80"})
    EXPECT_FALSE(is_utf8(bad));
  EXPECT_TRUE(is_utf8(std::string("\0a", 2)));
}

TEST(base64, is_that_of_rfc_4648) {
  EXPECT_EQ(base::to_base64(""), "");
  EXPECT_EQ(base::to_base64("f"), "Zg==");
  EXPECT_EQ(base::to_base64("fo"), "Zm8=");
  EXPECT_EQ(base::to_base64("foo"), "Zm9v");
  EXPECT_EQ(base::to_base64("foobar"), "Zm9vYmFy");
  EXPECT_EQ(base::to_base64("\xff\xfe"), "//4=");
}

/// The JSON parser has a validator of its own. The bytes are the bounds in RFC 3629, section 4.
TEST(utf8, is_what_a_json_string_can_hold) {
  random rng{1};
  for (int round = 0; round < 20'000; ++round) {
    const auto bytes = draw_bytes(rng, "a\x80\x8f\x90\x9f\xa0\xbf\xc1\xc2\xe0\xed\xef\xf0\xf4\xf5");
    ASSERT_EQ(is_utf8(bytes), nlohmann::json::accept('"' + bytes + '"')) << percent_encoded(bytes);
  }
}

TEST(json_syntax, agrees_with_the_library) {
  constexpr std::array tokens{
    "{",      "}",         "[",         "]",    "[",      "]", ",",  ",",    ":",   "\"",
    "\"k\":", "\"a\\\\\"", "\"\\\"]\"", "\\",   "\\u00e", "0", "1",  "1",    "-",   "+",
    ".",      "e",         "true",      "null", "fals",   " ", "\n", "\xc3", "\xa9"};
  random rng{1};
  int valid_count = 0;
  for (int round = 0; round < 200'000; ++round) {
    std::string text;
    for (auto left = rng.below(6); left > 0; --left)
      text += tokens.at(rng.below(tokens.size()));
    if (rng.chance(60))
      text = rng.chance(50) ? '[' + text + ']' : "{\"k\":" + text + '}';
    const bool is_valid = nlohmann::json::accept(text);
    valid_count += is_valid ? 1 : 0;
    const bool may_be_huge = text.contains("e0") || text.contains("e1") || text.contains("e+");
    ASSERT_TRUE(is_ordinary_json(text) == is_valid || (is_valid && may_be_huge)) << text;
    if (is_valid && text.starts_with('[')) {
      ASSERT_EQ(json_parts{text}.count(), nlohmann::json::parse(text).size()) << text;
    }
  }
  EXPECT_GT(valid_count, 10'000);
}

nlohmann::json draw_json(random& rng, int depth) {
  if (depth == 0 || rng.chance(20))
    return rng.chance(30) ? nlohmann::json(rng.below(100))
                          : nlohmann::json(draw_bytes(rng, "a \\\",:[]{}"));
  auto out = rng.chance(50) ? nlohmann::json::array() : nlohmann::json::object();
  for (auto left = rng.below(6); left > 0; --left)
    (out.is_array() ? out[out.size()] : out[draw_bytes(rng, "k\":}")]) = draw_json(rng, depth - 1);
  return out;
}

/// Builds the value from its parts.
nlohmann::json reassemble(std::string_view value, const json_index* index) {
  if (value.front() != '[' && value.front() != '{')
    return nlohmann::json::parse(value);
  auto out = value.front() == '[' ? nlohmann::json::array() : nlohmann::json::object();
  json_parts parts{value, index};
  for (auto part = parts.next(); !part.empty(); part = parts.next())
    if (out.is_array())
      out.push_back(reassemble(part, index));
    else
      out[decode_json_string(part)] = reassemble(parts.next(), index);
  return out;
}

TEST(json_parts, are_the_same_with_and_without_an_index) {
  random rng{1};
  std::size_t indexed_count = 0;
  for (int round = 0; round < 100; ++round) {
    const auto value = draw_json(rng, 5);
    const auto text = value.dump(rng.chance(50) ? -1 : 2);
    json_index index;
    ASSERT_TRUE(check_json_text(text, &index));
    indexed_count += index.containers.size();
    ASSERT_EQ(reassemble(text, &index), value);
    ASSERT_EQ(reassemble(text, nullptr), value);
  }
  EXPECT_GT(indexed_count, 100U);
}

TEST(json_syntax, leaves_huge_numbers_and_deep_nesting_to_the_full_check) {
  const auto nested = [](std::size_t depth) {
    return std::string(depth, '[') + std::string(depth, ']');
  };
  EXPECT_TRUE(is_ordinary_json(nested(128)));
  EXPECT_FALSE(check_json_text(nested(129)));
  EXPECT_TRUE(check_json_text("1e308"));
  EXPECT_FALSE(check_json_text("1e309"));
  EXPECT_FALSE(check_json_text(std::string(310, '1')));
}

TEST(utf8, is_truncated_between_characters) {
  EXPECT_EQ(truncate_utf8("a\xe2\x82\xac", 3), "a");
  EXPECT_EQ(truncate_utf8("a\xe2\x82\xac", 4), "a\xe2\x82\xac");
}

TEST(percent_encoding, keeps_malformed_escapes) {
  EXPECT_EQ(percent_decoded("%41%zz%4%"), "A%zz%4%");
  EXPECT_EQ(percent_decoded("%2e%2E/%-1%+1"), "../%-1%+1");
}

TEST(percent_encoding, gives_each_name_one_spelling) {
  for (const auto* other : {"%41", "%2f", "/", "%", "%2"})
    EXPECT_FALSE(strictly_percent_decoded(other)) << other;
  random rng{1};
  for (int round = 0; round < 2'000; ++round) {
    const auto bytes = draw_bytes(rng, std::string_view{"%2F5.~/\xff\0", 9});
    ASSERT_EQ(strictly_percent_decoded(percent_encoded(bytes)), bytes);
    ASSERT_EQ(percent_decoded(to_path_segment(bytes)), bytes);
  }
}

TEST(percent_encoding, names_the_directories_of_nodes_as_every_release_has) {
  EXPECT_EQ(to_path_segment("../n_1-\xc3\xa4~"), "%2E.%2Fn_1-%C3%A4%7E");
}

TEST(times, are_written_as_people_and_programs_read_them) {
  EXPECT_EQ(format_utc(0), "1970-01-01T00:00:00Z");
  EXPECT_EQ(format_utc(1'795'757'820), "2026-11-27T05:37:00Z");
  EXPECT_EQ(format_utc(INT64_MAX), "292277026596-12-04T15:30:07Z");
}

} // namespace

} // namespace quorate::base
