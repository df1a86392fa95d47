// Tests the `kv` subcommands on key ranges and past revisions.
#include "tests/apps/command_cluster.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace quorate::app {

namespace {

using testing::HasSubstr;

/// Writes the pairs, and returns the revision of the last write.
std::uint64_t put_all(command_cluster& quorate,
                      const std::vector<std::pair<std::string, std::string>>& all) {
  std::uint64_t last = 0;
  for (const auto& [key, value] : all) {
    const auto written = quorate.run({"kv", "put", "--json", "--", key, value});
    EXPECT_EQ(written.code, exit_ok) << written;
    last = written.object().value("revision", std::uint64_t{0});
  }
  return last;
}

TEST(kv_ranges, list_keys_and_values_in_order) {
  command_cluster quorate{1};
  put_all(quorate, {{"job/2", "two words"}, {"job/1", "a"}, {"job\x01", "x"}, {"other", "b"}});
  EXPECT_EQ(quorate.run({"kv", "ls"}).out, "\"job\\x01\"\njob/1\njob/2\nother\n");
  EXPECT_EQ(quorate.run({"kv", "ls", "job/"}).out, "job/1\njob/2\n");
  EXPECT_EQ(quorate.run({"kv", "ls", "none"}).code, exit_ok);
  EXPECT_EQ(quorate.run({"kv", "ls", "job/", "--count-only"}).out, "2\n");
  EXPECT_EQ(quorate.run({"kv", "get", "--prefix", "job/"}).out, "job/1 a\njob/2 two words\n");
  EXPECT_EQ(quorate.run({"kv", "get", "job/2", "--to", "p"}).out, "job/2 two words\nother b\n");
  EXPECT_EQ(quorate.run({"kv", "get", "job/2", "--to", ""}).out, "job/2 two words\nother b\n");
  EXPECT_EQ(quorate.run({"kv", "ls", "--sort-by", "modified", "--descending", "--limit", "2"}).out,
            "other\n\"job\\x01\"\n");
}

TEST(kv_ranges, include_key_metadata_in_json) {
  command_cluster quorate{1};
  const auto last = put_all(quorate, {{"a", "1"}, {"a", "2"}, {"b", "\xff"}, {"c", "3"}});
  const auto found = quorate.run({"kv", "get", "a", "--to", "z", "--limit", "2", "--json"})
                       .object();
  EXPECT_EQ(found["revision"], last);
  EXPECT_EQ(found["more"], true);
  EXPECT_TRUE(found["count"].is_null());
  ASSERT_EQ(found["entries"].size(), 2U);
  EXPECT_EQ(found["entries"][0]["version"], 2);
  EXPECT_EQ(found["entries"][0]["created"], last - 3);
  EXPECT_EQ(found["entries"][0]["modified"], last - 2);
  EXPECT_TRUE(found["entries"][0]["lease"].is_null());
  EXPECT_EQ(found["entries"][1]["value"], "/w==");
  const auto alone = quorate.run({"kv", "get", "a", "--keys-only", "--json"}).object();
  ASSERT_EQ(alone["entries"].size(), 1U);
  EXPECT_FALSE(alone["entries"][0].contains("value"));
}

TEST(kv_ranges, read_past_revisions_until_compaction) {
  command_cluster quorate{1};
  const auto first = put_all(quorate, {{"k", "old"}});
  const auto then = std::to_string(first);
  const auto last = std::to_string(put_all(quorate, {{"k", "new"}, {"l", "x"}}));
  EXPECT_EQ(quorate.run({"kv", "get", "k", "--rev", then}).out, "old");
  EXPECT_EQ(quorate.run({"kv", "get", "k", "--rev", then, "--json"}).object()["revision"], first);
  EXPECT_EQ(quorate.run({"kv", "get", "l", "--rev", then}).code, exit_failed);
  EXPECT_EQ(quorate.run({"kv", "ls", "--rev", then}).out, "k\n");
  const auto later = quorate.run({"kv", "ls", "--rev", "1000000", "--json"});
  EXPECT_EQ(later.code, exit_refused) << later;
  EXPECT_EQ(later.object()["error"]["code"], "future_revision");

  const auto done = quorate.run({"kv", "compact", last, "--json"});
  EXPECT_EQ(done.code, exit_ok) << done;
  EXPECT_EQ(done.object()["changed"], true);
  const auto again = quorate.run({"kv", "compact", then, "--json"});
  EXPECT_EQ(again.code, exit_ok) << again;
  EXPECT_EQ(again.object()["changed"], false);
  EXPECT_EQ(std::to_string(again.object()["readable"].get<std::uint64_t>()), last);
  const auto gone = quorate.run({"kv", "get", "k", "--rev", then, "--json"});
  EXPECT_EQ(gone.code, exit_refused) << gone;
  EXPECT_EQ(gone.object()["error"]["code"], "compacted");
  EXPECT_EQ(std::to_string(gone.object()["error"]["revision"].get<std::uint64_t>()), last);
  EXPECT_EQ(quorate.run({"kv", "get", "k", "--rev", last}).out, "new");
}

TEST(kv_ranges, erase_all_keys_only_with_confirmation) {
  command_cluster quorate{1};
  put_all(quorate, {{"a/1", "x"}, {"a/2", "y"}, {"b", "z"}});
  const auto erased = quorate.run({"kv", "del", "a/", "--prefix", "--previous", "--json"}).object();
  EXPECT_EQ(erased["count"], 2);
  EXPECT_EQ(erased["previous"][1]["value"], "y");
  EXPECT_EQ(quorate.run({"kv", "ls"}).out, "b\n");
  for (const auto& args : {std::vector<std::string>{"kv", "del", "", "--prefix"},
                           std::vector<std::string>{"kv", "del", "", "--to", ""},
                           std::vector<std::string>{"kv", "del", ""}})
    EXPECT_EQ(quorate.run(args).code, exit_usage);
  EXPECT_EQ(quorate.run({"kv", "ls"}).out, "b\n");
  EXPECT_THAT(quorate.run({"kv", "del", "", "--prefix", "--all"}).out, HasSubstr("1 key erased"));
  EXPECT_EQ(quorate.run({"kv", "ls", "--count-only"}).out, "0\n");
}

TEST(kv_ranges, reject_invalid_arguments_without_connecting) {
  command_line quorate;
  quorate.connect = [](const remote_options&) -> result<std::unique_ptr<cluster_access>> {
    ADD_FAILURE() << "it connects";
    return make_error(errc::unreachable);
  };
  const auto refused = [&](const std::vector<std::string>& args, const char* message) {
    const auto ended = quorate.run(args);
    EXPECT_EQ(ended.code, exit_usage) << ended;
    EXPECT_THAT(ended.err, HasSubstr(message));
  };
  refused({"kv", "get", "a", "--prefix", "--to", "b"}, "--prefix and --to are mutually exclusive");
  refused({"kv", "get", "b", "--to", "a"}, "--to must be a key after 'b'");
  refused({"kv", "get", "a", "--rev", "x"}, "--rev: expected a number from 1");
  refused({"kv", "ls", "--sort-by", "size"}, "--sort-by must be key, version");
  refused({"kv", "put", "a", "b", "--lease", "xyz"},
          "--lease: a lease id has up to 16 hexadecimal");
  refused({"kv", "put", "a", "b", "--lease", "1", "--keep-lease"}, "are mutually exclusive");
  refused({"kv", "del", "a", "--prefix", "--cas", "7"}, "--cas applies to one key");
  refused({"kv", "compact", "0"}, "REVISION: expected a number from 1");
  refused({"kv", "limit-history", "64"}, "SIZE: '64' has no unit");
  refused({"kv", "watch", "a", "--events", "0"}, "--events: expected a number from 1");
}

} // namespace

} // namespace quorate::app
