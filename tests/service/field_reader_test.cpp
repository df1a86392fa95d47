// Tests how the queues' HTTP API reads JSON.
#include "service/json_api/field_reader.hpp"

#include "runtime/base/text/json_text.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::service {

namespace {

using testing::HasSubstr;

/// Returns the payload `v`, or the error message.
std::string payload_in(const std::string& body) {
  field_reader fields{body};
  const auto payload = fields.read_payload("v", "");
  const auto valid = fields.finish();
  return valid ? payload : valid.error().message;
}

/// Returns the integer `n` plus the duration `ms`, or the error message.
std::string sum_in(const std::string& body) {
  field_reader fields{body};
  const auto sum = fields.read_integer("n", 0, -5, 5'000)
                   + fields.read_duration("ms", {}, {}, std::chrono::hours{1}).count();
  const auto valid = fields.finish();
  return valid ? std::to_string(sum) : valid.error().message;
}

TEST(field_reader, keeps_the_text_of_any_json_value) {
  for (const std::string value :
       {R"({"z": 1.10, "a": [123456789012345678901234567890, "],:\"\\", "\udce9"]})", "[]", "-0",
        "1E3", "false"})
    EXPECT_EQ(payload_in("\xEF\xBB\xBF\r\n{ \"v\" :\t" + value + " , \"other\": null}\n"), value);
  EXPECT_EQ(payload_in(R"({"v": "a\n", "v_encoding": "json"})"), R"("a\n")");
  EXPECT_EQ(payload_in(R"({"v": null, "v_encoding": "json"})"), "null");
  EXPECT_EQ(payload_in(R"({"v": null})"), "");
}

TEST(field_reader, keeps_lone_surrogates_apart) {
  EXPECT_EQ(payload_in(R"({"v": "\udce9\uDCE8\uece9"})"), "\xED\xB3\xA9\xED\xB3\xA8\xEE\xB3\xA9");
  EXPECT_EQ(payload_in(R"({"v": "\ud83d\ud83d\ude00\\ud83d"})"), "\xED\xA0\xBD\U0001F600\\ud83d");
}

TEST(field_reader, takes_base64_in_its_usual_forms) {
  for (const std::string text : {"//4=", "//4", "__4", R"(//\r\n4=\n)"})
    EXPECT_EQ(payload_in(R"({"v_encoding": "Base64", "v": ")" + text + "\"}"), "\xFF\xFE") << text;
  for (const std::string text : {"%", "A", "//4=//4="})
    EXPECT_EQ(payload_in(R"({"v_encoding": "base64", "v": ")" + text + "\"}"),
              "The field 'v' isn't valid base64.");
  EXPECT_THAT(payload_in(R"({"v": "", "v_encoding": "hex"})"), HasSubstr("'v_encoding'"));
}

TEST(field_reader, takes_numbers_in_any_notation) {
  for (const auto* body : {R"({"n": 1000.0})", R"({"n": 1e3})", R"({"n": "1000"})",
                           R"({"ms": 999.25})", R"({"n": -5, "ms": 1005})"})
    EXPECT_EQ(sum_in(body), "1000") << body;
  for (const std::string wrong : {"1.5", "5001", "1e99", "true", "[1]", "\"\"", "\"1s\""})
    EXPECT_EQ(sum_in("{\"n\": " + wrong + '}'),
              "The field 'n' must be an integer from -5 to 5000.");
}

TEST(field_reader, names_repeated_and_unknown_fields) {
  EXPECT_THAT(payload_in(R"({"v": 1, "\u0076": 2})"), HasSubstr("'v' occurs twice"));
  EXPECT_EQ(payload_in(R"({"v": 1, "v": 1})"), "1");
  EXPECT_THAT(payload_in(R"({"w": 1})"), HasSubstr("'w' isn't allowed"));
}

TEST(field_reader, gives_the_position_of_a_syntax_error) {
  EXPECT_THAT(payload_in("{\n\"\u00E4\": 1,}"), HasSubstr("line 2, column 8: unexpected '}'"));
  EXPECT_THAT(payload_in("{\"v\": \"caf\xE9\"}"), HasSubstr("ill-formed UTF-8"));
  EXPECT_THAT(payload_in("{\"v\": \"\\"), HasSubstr("line 1, column 9"));
  EXPECT_THAT(payload_in("{}{}"), HasSubstr("line 1, column 3"));
}

TEST(field_reader, limits_depth_fields_and_messages) {
  const auto nested = std::string(127, '[') + std::string(127, ']');
  EXPECT_EQ(payload_in("{\"v\":" + nested + '}'), nested);
  EXPECT_THAT(payload_in("{\"v\":[" + nested + "]}"), HasSubstr("more than 128 levels"));
  std::string many = "{";
  for (int i = 0; i < 1'000; ++i)
    many += "\"v\": 1,";
  EXPECT_THAT(payload_in(many + "\"v\": 1}"), HasSubstr("limit of 100 fields"));
  const std::string name(100'000, 'x');
  EXPECT_LT(payload_in("{\"" + name).size() + payload_in("{\"" + name + "\": 1}").size(), 400U);
}

TEST(json_text, is_invalid_if_it_can_not_be_embedded) {
  for (const auto& text : {std::string{"\xEF\xBB\xBF{}"}, std::string{"1\0 2", 4}, std::string{}})
    EXPECT_FALSE(base::check_json_text(text));
}

} // namespace

} // namespace quorate::service
