// Tests the names of subcommands in JSON, and the small accessors of the public types.
#include "quorate/quorate.hpp"
#include "tests/apps/command_cluster.hpp"
#include "tests/support/wait_until.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <sstream>

namespace quorate::app {

namespace {

TEST(json_output, names_the_subcommand_as_its_verb) {
  command_cluster quorate{1};
  using arguments = std::vector<std::string>;
  const std::vector<std::pair<arguments, std::string>> commands{
    {{"kv", "del", "k"}, "kv del"},
    {{"rm", "k"}, "kv del"},
    {{"shard", "ls"}, "shard ls"},
    {{"bootstrap", "alpha"}, "bootstrap"}};
  for (auto [typed, name] : commands) {
    typed.emplace_back("--json");
    const auto done = quorate.run(typed);
    EXPECT_EQ(done.code, exit_ok) << done;
    EXPECT_EQ(done.object().at("verb"), name);
  }
}

TEST(errors, print_their_names) {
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

TEST(accessors, of_sharding_reach_the_owner) {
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

TEST(accessors, of_the_store_take_effect) {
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
