// Tests `kv lease`, `kv lock` and `kv elect`.
#include "apps/quorate/kv/guarded.hpp"
#include "tests/apps/command_cluster.hpp"
#include "tests/support/temporary_directory.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <filesystem>
#include <future>
#include <thread>

namespace quorate::app {

namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

TEST(kv_lease, is_granted_shown_kept_alive_and_revoked) {
  command_cluster quorate{1};
  const auto granted = quorate.run({"kv", "lease", "grant", "1h"});
  ASSERT_EQ(granted.code, exit_ok) << granted;
  const auto id = granted.out.substr(0, granted.out.size() - 1);
  EXPECT_EQ(id.size(), 16U);
  EXPECT_EQ(quorate.run({"kv", "lease", "grant", "1h", "--id", id}).code, exit_refused);
  auto store = quorate.nodes().client();
  ASSERT_TRUE(store.put(put_request{"here", "x", store.leases()->front().id}));
  const auto shown = quorate.run({"kv", "lease", "show", id, "--json"});
  EXPECT_EQ(shown.object()["ttl_ms"], 3'600'000) << shown;
  EXPECT_EQ(shown.object()["keys"][0]["key"], "here");
  EXPECT_THAT(quorate.run({"kv", "lease", "show", id}).out, HasSubstr("here\n"));
  EXPECT_EQ(quorate.run({"kv", "lease", "ls"}).out, id + " 1h\n");
  EXPECT_EQ(quorate.run({"kv", "lease", "ls", "--json"}).object()["leases"][0]["lease"], id);
  EXPECT_EQ(quorate.run({"kv", "lease", "keep-alive", id, "--once"}).code, exit_ok);
  EXPECT_EQ(quorate.run({"kv", "lease", "revoke", id, "--json"}).code, exit_ok);
  EXPECT_EQ(quorate.run({"kv", "get", "here"}).code, exit_failed);
  EXPECT_EQ(quorate.run({"kv", "lease", "revoke", id}).code, exit_refused);
  EXPECT_EQ(quorate.run({"kv", "lease", "keep-alive", id}).code, exit_failed);
  EXPECT_EQ(quorate.run({"kv", "lease", "show", id, "--json"}).object()["ttl_ms"], 0);
}

TEST(kv_lease, fails_if_a_signal_interrupts_its_only_keep_alive) {
  command_cluster quorate{1};
  ASSERT_TRUE(quorate.nodes().kill("alpha"));
  const termination_signals blocked; // Keeps the signal pending until the command waits for it.
  ASSERT_EQ(std::raise(SIGTERM), 0);
  const auto interrupted = quorate.run({"kv", "lease", "keep-alive", "7f", "--once"});
  EXPECT_EQ(interrupted.code, exit_unknown) << interrupted;
}

TEST(kv_lock, passes_the_token_and_returns_the_commands_exit_code) {
  command_cluster quorate{1};
  EXPECT_EQ(quorate.run({"kv", "lock", "job", "true"}).code, exit_ok);
  EXPECT_EQ(quorate
              .run({"kv", "lock", "job", "--", "sh", "-c",
                    "test \"$QUORATE_LOCK_TOKEN\" -gt 1 && test \"$QUORATE_LOCK_KEY\" && exit 7"})
              .code,
            7);
  EXPECT_EQ(quorate.run({"kv", "lock", "job", "--", "sh", "-c", "kill -9 $$"}).code, 137);
  const auto none = quorate.run({"kv", "lock", "job", "--", "/no/such/command"});
  EXPECT_EQ(none.code, exit_usage) << none;
  EXPECT_THAT(none.err, HasSubstr("can't be started"));
}

/// Runs a CLI command while another client holds the lock `name`.
outcome run_while_lock_is_held(const std::string& name, const std::vector<std::string>& command) {
  command_cluster quorate{1};
  auto store = quorate.nodes().client();
  const auto held = store.lock(name);
  EXPECT_TRUE(held);
  return quorate.run(command);
}

TEST(kv_lock, times_out_while_another_client_holds_the_lock) {
  const auto late = run_while_lock_is_held("job", {"kv", "lock", "job", "--wait", "200ms", "true"});
  EXPECT_EQ(late.code, exit_failed) << late;
  EXPECT_THAT(late.err, HasSubstr("another client holds the lock"));
}

TEST(kv_elect, times_out_while_another_client_leads) {
  const auto late = run_while_lock_is_held("scheduler",
                                           {"kv", "elect", "scheduler", "n2", "--wait", "200ms"});
  EXPECT_EQ(late.code, exit_failed) << late;
  EXPECT_THAT(late.err, HasSubstr("another client holds the lock"));
}

/// Runs `kv lock job` with this script, and takes the lock away once it has created the file `$0`.
outcome run_and_lose_lock(const std::string& script) {
  const temporary_directory scratch;
  const std::string started = scratch / "started";
  command_cluster quorate{1};
  auto store = quorate.nodes().client();
  auto running = std::async(std::launch::async, [&] {
    return quorate.run({"kv", "lock", "job", "--", "sh", "-c", script, started});
  });
  EXPECT_TRUE(wait_until([&] { return std::filesystem::exists(started); }));
  const auto found = store.range(prefix("job/"));
  EXPECT_TRUE(found && store.erase(found->entries.at(0).key));
  return running.get();
}

TEST(kv_lock, terminates_the_command_when_the_lock_is_lost) {
  const auto ended = run_and_lose_lock(": >\"$0\"; exec sleep 60");
  EXPECT_EQ(ended.code, 128 + 15) << ended;
  EXPECT_THAT(ended.err, HasSubstr("'job' is lost"));
}

TEST(kv_lock, never_exits_with_0_after_losing_the_lock) {
  const auto ended = run_and_lose_lock(
    "trap 'exit 0' TERM; : >\"$0\"; while :; do sleep 0.01; done");
  EXPECT_NE(ended.code, exit_ok) << "'kv lock job -- this && that' would go on";
}

TEST(kv_lock, reports_an_unreachable_cluster_instead_of_contention) {
  command_cluster quorate{1, {true, 3s}};
  auto store = quorate.nodes().client();
  const auto held = store.lock("job");
  ASSERT_TRUE(held) << to_string(held.error());
  ASSERT_TRUE(quorate.nodes().kill("alpha"));
  const auto late = quorate.run({"kv", "lock", "job", "--wait", "1ms", "true"});
  EXPECT_EQ(late.code, exit_unreachable) << late;
  const auto never = quorate.run({"kv", "elect", "job", "n2", "--wait", "1m"});
  EXPECT_EQ(never.code, exit_unreachable) << never;
}

TEST(kv_elect, prints_the_current_leader) {
  command_cluster quorate{1};
  EXPECT_EQ(quorate.run({"kv", "elect", "scheduler", "--once"}).code, exit_failed);
  lock_options options;
  options.value = "n1:80";
  auto store = quorate.nodes().client();
  const auto held = store.lock("scheduler", options);
  ASSERT_TRUE(held);
  EXPECT_EQ(quorate.run({"kv", "elect", "scheduler", "--once"}).out,
            std::to_string(held->token().value) + " n1:80\n");
  EXPECT_EQ(quorate.run({"kv", "elect", "scheduler", "--once", "--json"}).object()["value"],
            "n1:80");
}

} // namespace

} // namespace quorate::app
