// Tests that each documentation check reports a faulty page, and accepts correct pages.
#include "tests/repository/documents.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace quorate::repository {

namespace {

using message_list = std::vector<std::string>;

/// Returns the names of a small tree with a class, an enum, a script and the command reference.
source_tree_names make_sample_source_names() {
  source_tree_names known;
  collect_names("runtime/driver/driver.hpp",
                "namespace quorate::driver {\n"
                "class QUORATE_LOCAL driver final : public base::thing {\n"
                "  /// See gone_function().\n"
                "  void hand_over_to(const membership::hand_over& x);\n"
                "  void run() { other_function(1); }\n"
                "  int marker_ = 0;\n"
                "};\n"
                "enum class errc : int { none = 0, no_leader, };\n"
                "}\n",
                known);
  collect_names("scripts/test", "case $1 in\n--long) long ;;\nesac\n", known);
  collect_names("docs/command.md",
                "# C\n\n| `quorate status` | a |\n| `quorate node explain` | b |\n", known);
  collect_names("docs/raft.md", "`gone_option`\n", known);
  collect_names("docs/internals/adr/0003-a-log.md", "", known);
  return known;
}

message_list code_span_errors(const std::string& text) {
  message_list all;
  for (const auto& found : check_code_spans("docs/x.md", text, make_sample_source_names()))
    all.push_back(found.what);
  return all;
}

TEST(code_spans, that_name_existing_things_are_accepted) {
  EXPECT_EQ(
    code_span_errors("`driver::hand_over_to`, `driver::marker_`, `errc::no_leader`, `driver.hpp`,\n"
                     "`runtime/driver`, `runtime/driver/`, `raft.md`, `scripts/test --long`,\n"
                     "`quorate node explain n3`, `quorate status`, `quorate node`, `no_leader`,\n"
                     "`driver::run(x)`, `std::some_thing`, `n1.pem`, `a/b`, `word`\n"),
    message_list{});
}

TEST(code_spans, that_name_a_missing_file_are_found) {
  EXPECT_EQ(code_span_errors("see\n`store.hpp`"), message_list{"no such file: store.hpp"});
  EXPECT_EQ(code_span_errors("`runtime/raft/`"), message_list{"no such file: runtime/raft/"});
}

TEST(code_spans, that_name_a_missing_function_are_found) {
  // Parameter types and called functions aren't members.
  EXPECT_EQ(code_span_errors("`driver::hand_over`"),
            message_list{"no such name: driver::hand_over"});
  EXPECT_EQ(code_span_errors("`driver::other_function`"),
            message_list{"no such name: driver::other_function"});
  EXPECT_EQ(code_span_errors("`errc::no_luck`"), message_list{"no such name: errc::no_luck"});
}

TEST(code_spans, that_name_a_missing_error_metric_or_option_are_found) {
  EXPECT_EQ(code_span_errors("`no_luck`"), message_list{"no such name: no_luck"});
  EXPECT_EQ(code_span_errors("`quorate_luck_total{a=\"b\"}`"),
            message_list{"no such name: quorate_luck_total"});
  EXPECT_EQ(code_span_errors("`gone_function()`"), message_list{"no such name: gone_function"});
  EXPECT_EQ(code_span_errors("`gone_option`"), message_list{"no such name: gone_option"});
  EXPECT_EQ(code_span_errors("`scripts/test --short=1`"), message_list{"no such option: --short"});
}

TEST(code_spans, that_name_a_missing_verb_are_found_in_examples_too) {
  EXPECT_EQ(code_span_errors("`quorate node why n3`"),
            message_list{"the command has no such verb: node why"});
  EXPECT_EQ(code_span_errors("```sh\nquorate stats  # quorate luck\n```\n"),
            message_list{"the command has no such verb: stats "});
  EXPECT_EQ(code_span_errors("```text\nquorate stats\n```\n"), message_list{});
}

TEST(pages, that_code_references_must_exist) {
  const auto found = [](const std::string& text) {
    return check_doc_references("a.cpp", text, make_sample_source_names()).size();
  };
  EXPECT_EQ(found("// See docs/raft.md. And (docs/internals/adr/0003), docs/.\n"), 0U);
  EXPECT_EQ(found("// See docs/kv.md.\n"), 1U);
  EXPECT_EQ(found("// See docs/internals/adr/0004.\n"), 1U);
}

TEST(anchors, are_made_of_headings) {
  EXPECT_EQ(anchors_of("# A `b_c`, D-e!\n## Two\ntext\n```\n# no\n```\n### Two\n"),
            (std::set<std::string>{"a-b_c-d-e", "two", "two-1"}));
}

TEST(anchors, must_match_a_heading) {
  const auto read = [](const std::string& path) -> std::optional<std::string> {
    return path == "docs/b.md" ? std::optional<std::string>{"# There\n"} : std::nullopt;
  };
  const auto found = [&read](const std::string& text) {
    return check_anchors("docs/a.md", text, read).size();
  };
  EXPECT_EQ(found("# Here\n[a](#here) [b](b.md#there) [c](https://x.org/#y) [d](b.md)\n"), 0U);
  EXPECT_EQ(found("[a](#here)\n"), 1U);
  EXPECT_EQ(found("[b](b.md#gone) [c](c.md#there)\n"), 2U);
}

TEST(figures, must_match_their_source) {
  const std::string source = "| puts | 5,449 | 51,755 |\n| reads | 7,438 |\n";
  const auto found = [&source](const std::string& row) {
    return check_performance_figures(
             "README.md", "## Limits\n| 1 |\n## Performance\n" + row + "\n## End\n| 2 |\n", source)
      .size();
  };
  EXPECT_EQ(found("| puts of 64 | 51,755 | 5,449 us |"), 0U);
  EXPECT_EQ(found("| puts of 64 | 51,756 | 5,449 |"), 1U);
  // The numbers come from two different rows.
  EXPECT_EQ(found("| puts of 64 | 51,755 | 7,438 |"), 1U);
}

TEST(quantities, must_match_their_source) {
  const std::string source = "A key has 1 KiB, 0.7 GB are 1,000,000 keys; 4 GiB.\n";
  const auto found = [&source](const std::string& row) {
    return check_table_quantities("README.md", "In 9 ms.\n" + row + "\n", source).size();
  };
  EXPECT_EQ(found("| keys: 1 KiB, 9 of them | 1,000,000 in [0.7 GB](a.md) |"), 0U);
  EXPECT_EQ(found("| keys | 2 KiB |"), 1U);
  EXPECT_EQ(found("| keys | 1 MiB | 1,000,001 |"), 2U);
}

} // namespace

} // namespace quorate::repository
