// Keeps `driver::driver` from absorbing features that belong in classes of their own.
#include "tests/repository/rules.hpp"
#include "tests/repository/text.hpp"
#include "tests/repository/tree.hpp"

#include <gtest/gtest.h>

#include <cstddef>
#include <regex>
#include <string>
#include <string_view>

namespace quorate::repository {

namespace {

/// Counts the private methods and constructors of the top-level classes in a formatted header.
std::size_t count_private_methods(std::string_view header) {
  static const std::regex declaration{R"(^  (\S[^=({]*[ *&~])?\w+\()"};
  std::size_t count = 0;
  bool is_private = false;
  for (const auto& line : lines_of(without_comments(header))) {
    if (starts_with(line, "class ") || starts_with(line, "private:"))
      is_private = true;
    else if (starts_with(line, "public:") || starts_with(line, "};"))
      is_private = false;
    else if (is_private && std::regex_search(line, declaration))
      ++count;
  }
  return count;
}

TEST(the_private_method_count, ignores_public_methods_fields_and_comments) {
  EXPECT_EQ(count_private_methods("class example {\n"
                                  "public:\n"
                                  "  void visible();\n"
                                  "private:\n"
                                  "  example();\n"
                                  "  // void removed();\n"
                                  "  const thing& wrapped(int first,\n"
                                  "                       int second = fallback()) const;\n"
                                  "  bool defined() {\n"
                                  "    return other();\n"
                                  "  }\n"
                                  "  int field_ = initial();\n"
                                  "  std::function<void(int)> callback_;\n"
                                  "};\n"),
            3U);
}

TEST(the_driver, gains_no_private_methods) {
  constexpr std::size_t limit = 88;
  const auto count = count_private_methods(read_file(root / "runtime/driver/driver.hpp"));
  EXPECT_LE(count, limit)
    << "Put the new logic into a class that owns its state, like the services "
       "in runtime/driver/store.";
  EXPECT_GE(count, limit) << "The driver has shrunk: lower the limit in this test.";
}

TEST(the_driver, has_no_friend_classes) {
  const auto header = without_comments(read_file(root / "runtime/driver/driver.hpp"));
  ASSERT_NE(header.find("class driver"), std::string::npos);
  EXPECT_EQ(header.find("friend "), std::string::npos);
}

} // namespace

} // namespace quorate::repository
