// Frames of wire version 1.0, which every later build of major version 1 has to read and write.
#include "runtime/base/codec.hpp"
#include "runtime/wire/late_fields.hpp"
#include "tests/support/hexadecimal.hpp"
#include "tests/wire/examples.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <fstream>
#include <map>
#include <regex>
#include <set>
#include <string>
#include <utility>

namespace quorate::wire {
namespace {

std::map<std::string, std::string> golden() {
  std::ifstream from{QUORATE_WIRE_TESTS "/version_1.txt"};
  EXPECT_TRUE(from) << "version_1.txt isn't there";
  std::map<std::string, std::string> out;
  std::string name;
  std::string digits;
  while (from >> name >> digits)
    EXPECT_TRUE(out.emplace(name, digits).second) << name << " is there twice";
  return out;
}

TEST(version_1, is_written_as_it_was) {
  std::map<std::string, std::string> written;
  std::string now;
  for (const auto& [name, x] : examples()) {
    written[name] = base::hexadecimal(frame_of(x));
    now += name + ' ' + written[name] + '\n';
  }
  EXPECT_EQ(written, golden())
    << "Nodes of the builds before wouldn't understand that. If kinds were added, with a new minor "
       "version, add their lines. As it is written now:\n"
    << now;
}

TEST(version_1, means_what_it_meant) {
  const auto lines = golden();
  for (const auto& [name, x] : examples()) {
    const auto line = lines.find(name);
    ASSERT_NE(line, lines.end()) << name;
    const auto bytes = base::from_hexadecimal(line->second);
    std::string_view left{bytes};
    frame_reader reader{limits::frame_payload_bytes_max};
    const auto whole = reader.feed(left);
    ASSERT_TRUE(whole && *whole && left.empty()) << name;
    const auto got = read(**whole);
    ASSERT_TRUE(got) << name << ": " << to_string(got.error());
    EXPECT_EQ(text_of(*got), text_of(x)) << name;
  }
}

/// The first two columns of the rows in docs/internals/wire.md that look like that.
std::set<std::pair<std::string, std::string>> described(const std::string& row) {
  std::ifstream from{QUORATE_WIRE_TESTS "/../../docs/internals/wire.md"};
  EXPECT_TRUE(from) << "docs/internals/wire.md isn't there";
  std::set<std::pair<std::string, std::string>> out;
  const std::regex wanted{row};
  for (std::string line; std::getline(from, line);) {
    std::smatch match;
    if (std::regex_match(line, match, wanted))
      out.emplace(match[1], match[2]);
  }
  return out;
}

TEST(version_1, is_described) {
  std::set<std::pair<std::string, std::string>> kinds;
  for (int number = 0; number < 256; ++number)
    if (const auto name = to_string(static_cast<kind>(number)); !name.empty())
      kinds.emplace(std::to_string(number), name);
  EXPECT_EQ(described(R"(\| (\d+) \| `(\w+)` \|.*)"), kinds);
}

TEST(version_1, has_its_late_fields_described) {
  std::set<std::pair<std::string, std::string>> all;
  for (auto& [name, x] : examples()) {
    const auto add_field = [&, of = name.substr(0, name.find('.'))](std::uint8_t number,
                                                                    const auto&) {
      all.emplace(of, std::to_string(number));
    };
    const auto add_part = [&](auto& part) { late_fields(add_field, part); };
    late_field_traverser{add_part}.traverse(x);
  }
  EXPECT_EQ(described(R"(\| `([\w.]+)` \| (\d+) \|.*)"), all);
}

} // namespace
} // namespace quorate::wire
