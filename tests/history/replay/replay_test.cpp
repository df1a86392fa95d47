// Tests the replay checker by corrupting single replies of a valid history.
#include "tests/history/replay/replay.hpp"

#include "tests/history/replay/txn_history_reader.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>
#include <string>
#include <vector>

namespace quorate::history {

namespace {

using testing::HasSubstr;

/// A valid history: a put of `a`; a transaction that reads it and puts `b`; a transaction whose
/// else branch erases both; an unacknowledged put and erase; and a watch on all keys.
const std::vector<std::string> valid_history{
  R"({"op":"watch","watch":0,"keys":["k","l"],"call":1,"return":2,"revision":2})",
  R"({"client":0,"op":"put","key":"k1","value":"a","pre":"none","expect":0,"call":10,"return":20,"outcome":"ok","revision":2})",
  R"({"client":1,"op":"txn","call":30,"return":40,"outcome":"ok","revision":3,"succeeded":true,)"
  R"("when":[{"keys":["k1"],"field":"modified","how":"equal","number":2},{"keys":["k2"],"field":"version","how":"less","number":1}],)"
  R"("then":[{"put":"k2","value":"b","previous":true},{"range":["k1","k3"]}],"otherwise":[],)"
  R"("answers":[{"entries":[],"count":0,"more":false},{"entries":[["k1","a",2,2,1],["k2","b",3,3,1]],"count":2,"more":false}]})",
  R"({"client":1,"op":"txn","call":50,"return":60,"outcome":"ok","revision":4,"succeeded":false,)"
  R"("when":[{"keys":["k1","k3"],"field":"value","how":"greater","value":"a"}],)"
  R"("then":[{"put":"k1","value":"never"}],"otherwise":[{"erase":["k1","k3"],"previous":true}],)"
  R"("answers":[{"entries":[["k1","a",2,2,1],["k2","b",3,3,1]],"count":2,"more":false}]})",
  R"({"client":0,"op":"put","key":"k3","value":"c","pre":"none","expect":0,"call":70,"return":null,"outcome":"unknown","revision":0})",
  R"({"client":2,"op":"txn","call":71,"return":null,"outcome":"unknown","revision":0,"when":[],"then":[{"erase":["k3","k9"]}],"otherwise":[]})",
  R"({"client":3,"op":"range","call":80,"return":90,"outcome":"ok","revision":5,"succeeded":true,"when":[],)"
  R"("then":[{"range":["k4","l"]},{"range":["k1","l"],"limit":1,"descending":true,"keys_only":true}],"otherwise":[],)"
  R"("answers":[{"entries":[],"count":0,"more":false},{"entries":[["k3",null,5,5,1]],"count":1,"more":false}]})",
  R"({"client":3,"op":"get","key":"k3","value":null,"pre":"none","expect":0,"call":100,"return":110,"outcome":"ok","revision":0})",
  R"({"client":3,"op":"put","key":"k1","value":"d","pre":"absent","expect":0,"call":120,"return":130,"outcome":"ok","revision":7})",
  R"({"client":3,"op":"erase","key":"k9","value":null,"pre":"none","expect":0,"call":140,"return":150,"outcome":"ok","revision":7})",
  R"({"client":3,"op":"put","key":"k1","value":"e","pre":"absent","expect":0,"call":160,"return":170,"outcome":"precondition_failed","revision":7})",
  R"({"op":"told","watch":0,"at":25,"revision":2,"events":[["k1","a",2,2,1]]})",
  R"({"op":"told","watch":0,"at":45,"revision":3,"events":[["k2","b",3,3,1]]})",
  R"({"op":"told","watch":0,"at":65,"revision":4,"events":[["k1"],["k2"]]})",
  R"({"op":"told","watch":0,"at":180,"revision":5,"events":[["k3","c",5,5,1]]})",
  R"({"op":"told","watch":0,"at":180,"revision":6,"events":[["k3"]]})",
  R"({"op":"told","watch":0,"at":180,"revision":7,"events":[["k1","d",7,7,1]]})",
  R"({"op":"end","watch":0,"revision":7})"};

verdict check_lines(const std::vector<std::string>& lines) {
  std::stringstream file;
  for (const auto& x : lines)
    file << x << '\n';
  return check(read_txn_history(file));
}

std::vector<std::string> history_with_replacement(std::size_t line, const std::string& from,
                                                  const std::string& to) {
  auto out = valid_history;
  auto& text = out.at(line - 1);
  const auto position = text.rfind(from);
  EXPECT_NE(position, std::string::npos) << from;
  text.replace(position, from.size(), to);
  return out;
}

std::vector<std::string> history_without_line(std::size_t line) {
  auto out = valid_history;
  out.erase(out.begin() + static_cast<std::ptrdiff_t>(line) - 1);
  return out;
}

void expect_violation(const std::vector<std::string>& lines, const std::string& reason) {
  const auto found = check_lines(lines);
  EXPECT_EQ(found.result, decision::not_linearizable) << reason;
  EXPECT_THAT(found.reason, HasSubstr(reason));
}

TEST(replay, accepts_a_valid_history) {
  const auto found = check_lines(valid_history);
  EXPECT_EQ(found.result, decision::linearizable) << found.reason;
  EXPECT_EQ(found.revisions, 7u);
  EXPECT_EQ(found.gaps, 2u);
  EXPECT_TRUE(check_lines({}));
}

TEST(replay, finds_a_wrong_branch) {
  expect_violation(
    history_with_replacement(3, R"("number":2)", R"("number":3)"),
    "line 3 (txn of client 1, revision 3) took effect though its comparisons didn't hold");
  expect_violation(history_with_replacement(4, R"("value":"a"}])", R"("value":""}])"),
                   "took the other branch though its comparisons held");
}

TEST(replay, finds_a_wrong_answer_of_a_step) {
  expect_violation(history_with_replacement(3, R"(["k2","b",3,3,1])", R"(["k2","b",3,3,2])"),
                   "step 2, was told");
  expect_violation(history_with_replacement(3, R"(["k1","a",2,2,1],)", ""),
                   "step 2, was told k2 = 'b'");
  expect_violation(
    history_with_replacement(3, R"("entries":[],)", R"("entries":[["k2","a",2,2,1]],)"),
    "step 1, was told");
  expect_violation(history_with_replacement(4, R"("count":2)", R"("count":3)"),
                   "3 keys; there was");
  expect_violation(history_with_replacement(7, R"("count":1)", R"("count":0)"), "step 2, was told");
}

TEST(replay, finds_a_stale_range) {
  expect_violation(history_with_replacement(7, R"("revision":5)", R"("revision":4)"),
                   "there was nothing");
  // A range that is correct for its revision must also be recent enough.
  auto old = history_with_replacement(7, R"([["k3",null,5,5,1]],"count":1)", R"([],"count":0)");
  const auto replace = [&](const std::string& from, const std::string& to) {
    old[6].replace(old[6].find(from), from.size(), to);
  };
  replace(R"("revision":5)", R"("revision":4)");
  EXPECT_TRUE(check_lines(old)) << check_lines(old).reason;
  replace(R"("call":80,"return":90)", R"("call":135,"return":137)");
  expect_violation(old, "though the store had come to 7 before it began");
}

TEST(replay, finds_writes_out_of_order) {
  expect_violation(
    history_with_replacement(2, R"("call":10,"return":20)", R"("call":43,"return":44)"),
    "though the store had come to 3 before it began");
}

TEST(replay, finds_an_event_received_before_its_write) {
  expect_violation(history_with_replacement(17, R"("at":180)", R"("at":115)"),
                   "before it began: line 17 (a watch)");
}

TEST(replay, finds_an_unknown_write_with_two_revisions) {
  expect_violation(
    history_with_replacement(15, R"(["k3","c",5,5,1])", R"(["k3","c",5,5,1],["k4","c",6,6,1])"),
    "too: line 5");
}

TEST(replay, finds_a_lost_write) {
  auto lost = history_with_replacement(8, R"("key":"k3")", R"("key":"k1")");
  lost[7].replace(lost[7].find(R"("call":100,"return":110)"), 23, R"("call":135,"return":137)");
  expect_violation(lost, "found no value where there was one");
}

TEST(replay, finds_stale_reads_of_one_key) {
  expect_violation(
    history_with_replacement(
      8,
      R"("value":null,"pre":"none","expect":0,"call":100,"return":110,"outcome":"ok","revision":0)",
      R"("value":"c","pre":"none","expect":0,"call":135,"return":137,"outcome":"ok","revision":5)"),
    "saw a stale value: the key was written again at revision 6");
  expect_violation(history_with_replacement(11, R"("revision":7)", R"("revision":5)"),
                   "saw what its key never was");
}

TEST(replay, finds_an_erase_that_left_its_key) {
  expect_violation(history_with_replacement(10, R"("key":"k9")", R"("key":"k1")"),
                   "changed nothing, though it had to change");
}

TEST(replay, finds_events_that_a_watch_missed) {
  for (const std::size_t line : {12, 13, 14, 17})
    expect_violation(history_without_line(line), "the watch of line 1 missed revision");
  expect_violation(history_with_replacement(14, R"(["k1"],)", ""),
                   "was told k2 erased of revision 4");
}

TEST(replay, finds_duplicate_watch_events) {
  auto lines = valid_history;
  lines.insert(lines.begin() + 13, lines[12]);
  expect_violation(lines, "heard of revision 3 again, or too late");
  lines = valid_history;
  std::swap(lines[11], lines[12]);
  expect_violation(lines, "missed revision 2");
}

TEST(replay, finds_spurious_watch_events) {
  expect_violation(
    history_with_replacement(13, R"(["k2","b",3,3,1])", R"(["k2","b",3,3,1],["k7"])"),
    "k7 erased of revision 3, and it changed k2");
  expect_violation(history_with_replacement(12, R"(["k1","a",2,2,1])", R"(["k1","a",2,2,7])"),
                   "of revision 2");
}

TEST(replay, lets_a_watch_miss_what_is_compacted) {
  auto lines = history_without_line(13);
  lines[12] = R"({"op":"compacted","watch":0,"at":65,"revision":4})";
  EXPECT_TRUE(check_lines(lines)) << check_lines(lines).reason;
  lines[12] = R"({"op":"compacted","watch":0,"at":65,"revision":3})";
  expect_violation(lines, "missed revision 4");
}

TEST(replay, is_undecided_if_the_writer_of_a_revision_is_ambiguous) {
  const std::vector<std::string> lines{
    R"({"client":0,"op":"put","key":"k1","value":"a","pre":"none","expect":0,"call":1,"return":null,"outcome":"unknown","revision":0})",
    R"({"client":1,"op":"put","key":"k2","value":"b","pre":"none","expect":0,"call":1,"return":null,"outcome":"unknown","revision":0})",
    R"({"client":2,"op":"put","key":"k3","value":"c","pre":"none","expect":0,"call":1,"return":9,"outcome":"ok","revision":3})"};
  EXPECT_EQ(check_lines(lines).result, decision::undecided);
  EXPECT_EQ(check_lines({lines[0], lines[2]}).result, decision::linearizable);
  expect_violation({lines[2]}, "revision 3 was seen after at most 1 writes");
}

TEST(replay, reports_the_number_of_an_invalid_line) {
  for (const auto* line :
       {"", "{", "[]", "7", "{}", R"({"op":"told","watch":7,"revision":1,"at":1})",
        R"({"op":"txn","client":1})"}) {
    std::stringstream file{valid_history[0] + '\n' + line + '\n'};
    EXPECT_THROW(
      {
        try {
          read_txn_history(file);
        } catch (const bad_history& wrong) {
          EXPECT_THAT(wrong.what(), HasSubstr("line 2: "));
          throw;
        }
      },
      bad_history)
      << line;
  }
}

} // namespace

} // namespace quorate::history
