#include "tests/support/json_schema.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

namespace quorate::app {

namespace {

using nlohmann::json;
using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;

const char* const folder = "docs/schemas";

TEST(json_schema, reports_a_wrong_value_also_behind_a_reference) {
  const auto valid = json::parse(R"({"schema":"cli-kv-erasure/1","verb":"kv del","ok":true,
    "exit":0,"count":0,"previous":[],"revision":2})");
  EXPECT_THAT(violations(valid, folder), IsEmpty());
  const auto with = [&valid](const char* patch) {
    auto changed = valid;
    changed.merge_patch(json::parse(patch));
    return violations(changed, folder);
  };
  EXPECT_THAT(with(R"({"revision":null})"), Contains(HasSubstr("revision")));
  EXPECT_THAT(with(R"({"revision":"2"})"), Contains(HasSubstr("[revision]")));
  EXPECT_THAT(with(R"({"previous":[{}]})"), Contains(HasSubstr("[previous][0]")));
  EXPECT_THAT(with(R"({"surplus":1})"), Contains(HasSubstr("surplus")));
}

TEST(json_schemas, of_the_command_have_the_name_of_their_file_and_say_who_they_are) {
  int files = 0;
  for (const auto& each : std::filesystem::directory_iterator{folder}) {
    std::ifstream in{each.path()};
    const auto schema = json::parse(in);
    EXPECT_EQ(schema.at("$id"), each.path().filename().string());
    if (schema.contains("properties")) {
      EXPECT_EQ(schema["properties"]["schema"]["const"], each.path().stem().string() + "/1");
    }
    ++files;
  }
  EXPECT_GT(files, 10);
}

} // namespace

} // namespace quorate::app
