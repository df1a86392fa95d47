// Tests that the standard names and the released spellings mean the same (docs/compatibility.md).
#include "quorate/quorate.hpp"
#include "apps/quorate/command/aliases.hpp"
#include "apps/quorate/command/manual.hpp"
#include "tests/apps/command_cluster.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <sstream>

namespace quorate::app {

namespace {

struct renamed_option {
  const char* subcommand;
  const char* released;
  const char* standard;
};

constexpr std::array<renamed_option, 8> renamed_options{
  {{"backup restore", "nothing-followed", "keep-revision"},
   {"schedule add", "all-missed", "catch-up"},
   {"queue work", "at-a-time", "concurrency"},
   {"queue work", "attempts", "max-attempts"},
   {"queue work", "crashes", "max-crashes"},
   {"queue work", "deadline", "timeout"},
   {"queue work", "work-lease", "process-ttl"},
   {"queue work", "work-name", "process-name"}}};

TEST(released_options, are_accepted_and_not_shown) {
  const auto table = all_verbs({});
  const auto manual = manual_markdown(table);
  for (const auto& each : renamed_options) {
    const auto subcommand = std::find_if(table.begin(), table.end(),
                                         [&](const verb& x) { return x.path == each.subcommand; });
    ASSERT_NE(subcommand, table.end()) << each.subcommand;
    const auto* found = find_option(*subcommand, each.released);
    ASSERT_NE(found, nullptr) << each.released;
    EXPECT_EQ(found->name, each.standard);
    EXPECT_THAT(manual, testing::Not(testing::HasSubstr(std::string{"--"} + each.released)));
  }
}

TEST(released_subcommands, run_the_standard_subcommand_and_stay_the_verb_in_json) {
  command_cluster quorate{1};
  using arguments = std::vector<std::string>;
  const std::vector<std::pair<arguments, std::string>> commands{
    {{"kv", "del", "k"}, "kv erase"},      {{"kv", "erase", "k"}, "kv erase"},
    {{"erase", "k"}, "kv erase"},          {{"rm", "k"}, "kv erase"},
    {{"shard", "ls"}, "shards"},           {{"shards"}, "shards"},
    {{"bootstrap", "alpha"}, "provision"}, {{"provision", "alpha"}, "provision"}};
  for (auto [typed, released] : commands) {
    typed.emplace_back("--json");
    const auto done = quorate.run(typed);
    EXPECT_EQ(done.code, exit_ok) << done;
    EXPECT_EQ(done.object().at("verb"), released);
  }
  EXPECT_THAT(quorate.run({"help", "provision"}).out,
              testing::StartsWith("usage: quorate bootstrap"));
}

TEST(standard_error_codes, print_their_names) {
  std::ostringstream out;
  out << make_error(errc::permission_denied, "No.") << ' ' << revision{17};
  EXPECT_EQ(out.str(), "permission_denied: No. 17");
  EXPECT_EQ(make_error(errc::response_lost).message, message_of(errc::response_lost));
}

TEST(results, have_the_accessors_of_std_expected) {
  EXPECT_TRUE(result<int>{1}.has_value());
  EXPECT_FALSE(result<int>{make_error(errc::no_leader)}.has_value());
  const result<void> failed{make_error(errc::no_leader)};
  EXPECT_FALSE(failed.has_value());
  result<void>{}.value();
  EXPECT_DEATH(failed.value(), "no_leader");
}

TEST(standard_names, of_sharding_reach_the_owner) {
  command_cluster quorate{1};
  shard_callbacks callbacks;
  callbacks.on_call = [](incoming_call incoming) {
    incoming.allow_next_call();
    incoming.reply(std::to_string(incoming.owned_shard().number));
  };
  const auto set = shards::join(quorate.nodes().client(), "feeds", callbacks, {4}).value();
  EXPECT_TRUE(set.check_joined());
  EXPECT_EQ(set.call("ann", "").value(), std::to_string(set.shard_of("ann")));
  EXPECT_TRUE(wait_until([&] { return set.owned().size() == 4 && set.owner(3); }));
}

TEST(standard_names, of_the_store_take_effect) {
  command_cluster quorate{1};
  auto store = quorate.nodes().client();
  const auto created = store.put("k", "v").value();
  txn check;
  check.when = {was_created_at("k", created)};
  EXPECT_TRUE(store.run(check).value().succeeded);
  EXPECT_GT(store.lease(std::chrono::hours{1}).value().remaining(), std::chrono::minutes{30});
  call_limits expired;
  expired.until = std::chrono::steady_clock::now();
  EXPECT_EQ(store.with_limits(expired).get("k").error().code, errc::deadline_exceeded);

  policy_change change;
  EXPECT_TRUE(set_policy_value(change, settings_of({}).front().name, "5"));
  EXPECT_FALSE(set_policy_value(change, "no_such_setting", "5"));
}

} // namespace

} // namespace quorate::app
