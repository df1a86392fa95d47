// Tests the subcommands `kv watch` and `kv status`.
#include "tests/apps/command_cluster.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <iterator>
#include <string>
#include <thread>

namespace quorate::app {

namespace {

using testing::HasSubstr;

/// A cluster with four writes at consecutive revisions, starting at `first_revision`.
class cluster_with_history : public command_cluster {
public:
  cluster_with_history() : command_cluster(1) {
    first_revision = std::to_string(
      run({"kv", "put", "job/1", "a b", "--json"}).object().value("revision", std::uint64_t{0}));
    run({"kv", "put", "job/1", "c"});
    run({"kv", "put", "other", "x"});
    run({"kv", "del", "job/1"});
  }

  std::string first_revision;
};

TEST(kv_watch, prints_each_change_in_order) {
  cluster_with_history quorate;
  const auto second = std::to_string(std::stoull(quorate.first_revision) + 1);
  const auto fourth = std::to_string(std::stoull(quorate.first_revision) + 3);
  const auto seen = quorate.run(
    {"kv", "watch", "job/", "--prefix", "--rev", quorate.first_revision, "--events", "3"});
  EXPECT_EQ(seen.code, exit_ok) << seen;
  EXPECT_EQ(seen.out, quorate.first_revision + " put job/1 a b\n" + second + " put job/1 c\n"
                        + fourth + " erase job/1\n");
  const auto with_previous = quorate.run(
    {"kv", "watch", "job/1", "--rev", second, "--events", "1", "--previous"});
  EXPECT_EQ(with_previous.out, second + " was job/1 a b\n" + second + " put job/1 c\n");
}

TEST(kv_watch, prints_one_json_object_per_line) {
  cluster_with_history quorate;
  const auto seen = quorate
                      .run({"kv", "watch", "job/1", "--rev", quorate.first_revision, "--events",
                            "3", "--previous", "--json"})
                      .objects();
  ASSERT_EQ(seen.size(), 3U);
  EXPECT_EQ(seen[0]["event"], "put");
  EXPECT_TRUE(seen[0]["previous"].is_null());
  EXPECT_EQ(seen[1]["value"], "c");
  EXPECT_EQ(seen[1]["version"], 2);
  EXPECT_EQ(seen[2]["event"], "erase");
  EXPECT_EQ(seen[2]["previous"]["value"], "c");
}

TEST(kv_watch, receives_live_changes) {
  command_cluster quorate{1};
  outcome seen;
  command_line other;
  other.connect = quorate.connect;
  std::thread watcher{[&] { seen = other.run({"kv", "watch", "k", "--events", "1"}); }};
  while (quorate.run({"kv", "status", "--json"}).object()["watches"] == 0)
    std::this_thread::sleep_for(std::chrono::milliseconds{5});
  EXPECT_EQ(quorate.run({"kv", "put", "k", "now"}).code, exit_ok);
  watcher.join();
  EXPECT_THAT(seen.out, HasSubstr(" put k now\n"));
}

TEST(kv_watch, runs_a_command_for_each_change) {
  cluster_with_history quorate;
  const auto path = testing::TempDir() + "quorate_watch_test_" + std::to_string(getpid());
  const auto script = "printf '%s %s %s %s %s|' \"$QUORATE_WATCH_EVENT\" \"$QUORATE_WATCH_KEY\" "
                      "\"$QUORATE_WATCH_VALUE\" \"$QUORATE_WATCH_PREVIOUS\" \"$(cat)\" >>"
                      + path + "; test \"$QUORATE_WATCH_REVISION\" != " + quorate.first_revision;
  const auto seen = quorate.run({"kv", "watch", "job/1", "--rev", quorate.first_revision,
                                 "--events", "3", "--previous", "--exec", script});
  EXPECT_EQ(seen.code, exit_failed) << seen;
  EXPECT_THAT(seen.err, HasSubstr("revision " + quorate.first_revision
                                  + ": the command exited with code 1."));
  EXPECT_EQ(seen.out, "");
  std::ifstream in{path};
  const std::string written{std::istreambuf_iterator<char>{in}, {}};
  EXPECT_EQ(written, "put job/1 a b  a b|put job/1 c a b c|erase job/1  c |");
  static_cast<void>(std::remove(path.c_str()));
}

TEST(kv_watch, reports_the_oldest_revision_after_compaction) {
  cluster_with_history quorate;
  const auto last = std::to_string(std::stoull(quorate.first_revision) + 3);
  ASSERT_EQ(quorate.run({"kv", "compact", last}).code, exit_ok);
  const auto seen = quorate.run({"kv", "watch", "job/1", "--rev", quorate.first_revision});
  EXPECT_EQ(seen.code, exit_refused) << seen;
  EXPECT_THAT(seen.err, HasSubstr("History starts at revision " + last));
}

TEST(kv_status, shows_the_store_and_its_history) {
  cluster_with_history quorate;
  const auto now = quorate.run({"kv", "status", "--json"}).object();
  EXPECT_EQ(now["revision"], std::stoull(quorate.first_revision) + 3);
  EXPECT_EQ(now["keys"], 1);
  EXPECT_EQ(now["history_events"], 4);
  EXPECT_EQ(now["history_limit"], 1U << 20U) << "by which the leader compacts while nobody watches";
  EXPECT_EQ(quorate.run({"kv", "limit-history", "2MiB"}).code, exit_ok);
  EXPECT_THAT(quorate.run({"kv", "status"}).out, HasSubstr("2097152"));
}

} // namespace

} // namespace quorate::app
