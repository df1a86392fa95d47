// Tests the input format and the execution of `kv txn`.
#include "apps/quorate/kv/txn_lines.hpp"
#include "tests/apps/command_cluster.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <variant>

namespace quorate::app {

namespace {

using testing::HasSubstr;

result<txn> parse_txn_text(const std::string& text) {
  static const auto table = all_verbs({});
  return parse_txn(text, table);
}

TEST(txn_lines, have_comparisons_and_two_branches) {
  const auto parsed = parse_txn_text("# A comment is no part.\n"
                                     "version(job/7) = 0\n"
                                     "mod(\"a b\") != \"17\"\n"
                                     "value('a)') > x\n"
                                     "lease(k)=7F\r\n"
                                     "create(job/ --prefix) < 9\n"
                                     "\n"
                                     "put job/7 \"n\\x001\" --previous\n"
                                     "del waiting/ --prefix\n"
                                     "\n"
                                     "get job/7 --limit 3\n");
  ASSERT_TRUE(parsed) << parsed.error().message;
  ASSERT_EQ(parsed->when.size(), 5U);
  EXPECT_EQ(parsed->when[0].field, compared_field::version);
  EXPECT_EQ(parsed->when[1].keys.from, "a b");
  EXPECT_EQ(parsed->when[1].how, relation::unequal);
  EXPECT_EQ(parsed->when[1].number, 17U);
  EXPECT_EQ(parsed->when[2].keys.from, "a)");
  EXPECT_EQ(parsed->when[2].value, "x");
  EXPECT_EQ(parsed->when[3].number, 0x7FU);
  EXPECT_EQ(parsed->when[4].keys.to, "job0");
  ASSERT_EQ(parsed->then.size(), 2U);
  const auto& put = std::get<put_request>(parsed->then[0]);
  EXPECT_EQ(put.value, std::string("n\0"
                                   "1",
                                   3));
  EXPECT_TRUE(put.previous);
  EXPECT_EQ(std::get<erase_request>(parsed->then[1]).keys.to, "waiting0");
  ASSERT_EQ(parsed->otherwise.size(), 1U);
  EXPECT_EQ(std::get<range_request>(parsed->otherwise[0]).how.limit, 3U);
}

TEST(txn_lines, start_with_an_empty_line_if_there_are_no_comparisons) {
  const auto parsed = parse_txn_text("\xef\xbb\xbf\nput a b\n\n\n\n");
  ASSERT_TRUE(parsed) << parsed.error().message;
  EXPECT_TRUE(parsed->when.empty());
  EXPECT_EQ(parsed->then.size(), 1U);
}

TEST(txn_lines, end_at_the_first_step_beyond_the_limit) {
  std::string text = "\n";
  for (int step = 0; step < 128; ++step)
    text += "get k\n";
  EXPECT_TRUE(parse_txn_text(text));
  EXPECT_THAT(parse_txn_text(text + "get k\nnonsense\n").error().message,
              HasSubstr("line 130: a transaction is limited to 128"));
}

TEST(txn_lines, report_syntax_errors) {
  const auto refused = [](const std::string& text, const char* message) {
    const auto parsed = parse_txn_text(text);
    ASSERT_FALSE(parsed) << text;
    EXPECT_THAT(parsed.error().message, HasSubstr(message));
  };
  refused("put a b\n", "line 1: a comparison starts with value(");
  refused("size(a) = 1\n", "line 1: a comparison starts with");
  refused("version(a = 1\n", "expected ')' after the key");
  refused("version(a) == 1\n", "a comparison ends with one value");
  refused("version(a) = one\n", "a number from 0");
  refused("version(a) ~ 1\n", "=, !=, < or >");
  refused("value(a) = b c\n", "quote a value that contains spaces");
  refused("value(a) =\n", "the line is incomplete");
  refused("lease(a) = x\n", "hexadecimal");
  refused("\nputt a b\n", "line 2: a step must be put, get, del or enqueue, not 'putt'");
  refused("\nput a\n", "an argument is missing; usage: quorate kv put KEY");
  refused("\nput a b --json\n", "--json isn't allowed in a step");
  refused("\nput a b --cas 7\n", "--cas isn't allowed in a step");
  refused("\nget a --local\n", "--local isn't allowed in a step");
  refused("\nget a --address b\n", "--address isn't allowed in a step");
  refused("\nget --help\n", "'quorate kv get --help'");
  refused("\ndel '' --prefix\n", "add --all to confirm");
  refused("\nput a \"b\n", "a quote isn't closed");
  refused("\n\n\nget a\n", "has three parts");
}

TEST(kv_txn, runs_one_branch_atomically) {
  command_cluster quorate{1};
  const std::string
    claim = "version(job/7) = 0\n\nput job/7 n1\nput busy/n1 7\nget busy/ --prefix\n\n"
            "get job/7\nget busy/ --prefix --count-only\n";
  const auto first = quorate.run({"kv", "txn", "--json"}, claim);
  EXPECT_EQ(first.code, exit_ok) << first;
  const auto done = first.object();
  EXPECT_EQ(done["succeeded"], true);
  ASSERT_EQ(done["steps"].size(), 3U);
  EXPECT_EQ(done["steps"][2]["entries"][0]["value"], "7"); // A step sees earlier steps' writes.
  EXPECT_EQ(done["steps"][2]["entries"][0]["modified"], done["revision"]);
  const auto second = quorate.run({"kv", "txn", "-"}, claim);
  EXPECT_EQ(second.code, exit_failed) << second;
  EXPECT_EQ(second.out, "failed, revision " + std::to_string(done["revision"].get<std::uint64_t>())
                          + "\njob/7 n1\n1\n");
}

TEST(kv_txn, prints_previous_values) {
  command_cluster quorate{1};
  quorate.run({"kv", "put", "a", "1"});
  quorate.run({"kv", "put", "b", "2"});
  const auto done = quorate.run({"kv", "txn"}, "\nput a 3 --previous\ndel b --previous\n");
  EXPECT_THAT(done.out, HasSubstr("\nwas a 1\n1 erased\nwas b 2\n")) << done;
  const auto twice = quorate.run({"kv", "txn", "--json"}, "\nput a 4\nput a 5\n");
  EXPECT_EQ(twice.code, exit_usage) << twice;
  EXPECT_EQ(twice.object()["error"]["code"], "duplicate_key");
  EXPECT_EQ(quorate.run({"kv", "get", "a"}).out, "3");
}

TEST(kv_txn, rejects_an_unreadable_file) {
  command_line quorate;
  const auto refused = quorate.run({"kv", "txn", "/nowhere/claim.txt"});
  EXPECT_EQ(refused.code, exit_usage) << refused;
  EXPECT_THAT(refused.err, HasSubstr("no such readable file"));
  EXPECT_EQ(quorate.run({"kv", "txn", "/"}).code, exit_usage);
}

TEST(kv_txn, refuses_steps_that_can_never_run_and_takes_indented_comments) {
  command_cluster quorate{1};
  const auto grouped = quorate.run({"kv", "txn"}, "\nput a 1\n\nput b 2\n");
  EXPECT_EQ(grouped.code, exit_usage) << grouped;
  EXPECT_THAT(grouped.err, HasSubstr("line 4: this step can never run"));
  EXPECT_NE(quorate.run({"kv", "get", "a"}).code, exit_ok);
  EXPECT_EQ(quorate.run({"kv", "txn"}, "  # A comment.\n\n  put a 1\n\n\n").code, exit_ok);
}

TEST(kv_txn, allows_a_put_within_an_open_ended_delete) {
  command_cluster quorate{1};
  quorate.run({"kv", "txn"}, "\nput x 1\nput y 1\n");
  const auto replaced = quorate.run({"kv", "txn"}, "\ndel '' --prefix --all\nput y 2\n");
  EXPECT_EQ(replaced.code, exit_ok) << replaced;
  EXPECT_EQ(quorate.run({"kv", "get", "", "--prefix"}).out, "y 2\n");
  EXPECT_THAT(quorate.run({"kv", "txn"}, "\ndel y --prefix\nput y 3\n").err,
              HasSubstr("duplicate_key"));
}

} // namespace

} // namespace quorate::app
