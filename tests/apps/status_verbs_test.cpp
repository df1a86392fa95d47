#include "quorate/internal/replica_health.hpp"
#include "quorate/queue.hpp"
#include "quorate/shards.hpp"
#include "tests/apps/command_cluster.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>

namespace quorate::app {

namespace {

using testing::AnyOf;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

TEST(status, of_a_whole_cluster_is_good) {
  command_cluster quorate{3};
  const auto seen = quorate.run({"status", "--check", "--json"});
  EXPECT_EQ(seen.code, exit_ok) << seen;
  EXPECT_EQ(seen.object()["members"], 3);
  EXPECT_EQ(seen.object()["members_live"], 3);
  EXPECT_EQ(seen.object()["tolerates"], 1);
  EXPECT_EQ(seen.object()["healthy"], true);
  EXPECT_GE(seen.object()["term"], 1);
  const auto text = quorate.run({"status"}).out;
  EXPECT_THAT(text, HasSubstr("VOTERS      3/3 live, 3 wanted\n"));
  EXPECT_THAT(text, HasSubstr("TOLERATES   1 failure\n"));
  EXPECT_THAT(text, HasSubstr("CONTROLLER  running\n"));
  EXPECT_THAT(text, HasSubstr("HEALTH      good\n"));
}

TEST(status, with_a_dead_member_is_degraded_and_only_a_check_ends_with_it) {
  command_cluster quorate{3};
  const auto dead = quorate.leader() == "gamma" ? "beta" : "gamma";
  ASSERT_TRUE(quorate.nodes().kill(dead));
  const auto seen = quorate.run({"status", "--check", "--json"});
  EXPECT_EQ(seen.code, exit_degraded) << seen;
  EXPECT_EQ(seen.object()["ok"], false);
  EXPECT_EQ(seen.object()["healthy"], false);
  EXPECT_EQ(seen.object()["members_live"], 2);
  EXPECT_EQ(seen.object()["tolerates"], 0);
  EXPECT_THAT(seen.object()["reasons"].dump(), HasSubstr(std::string{dead} + " doesn't answer."));
  const auto text = quorate.run({"status"});
  EXPECT_EQ(text.code, exit_ok) << text;
  EXPECT_THAT(text.out, HasSubstr("HEALTH      degraded\n"));
}

TEST(status, with_fewer_members_than_wanted_is_degraded) {
  command_cluster quorate{1};
  const auto seen = quorate.run({"status", "--check"});
  EXPECT_EQ(seen.code, exit_degraded) << seen;
  EXPECT_THAT(seen.out, HasSubstr("1 of 3 target members."));
  ASSERT_EQ(quorate.run({"target", "1"}).code, exit_ok);
  EXPECT_EQ(quorate.run({"status", "--check"}).code, exit_ok);
}

TEST(status, fails_only_the_wider_check_for_problems_of_the_application) {
  command_cluster quorate{3};
  const auto check_all = [&] { return quorate.run({"status", "--check-all", "--json"}); };
  shards_options options;
  options.count = 64;
  {
    const auto carts = shards::join(quorate.nodes().client(), "carts\x1b[0m", {}, options);
    ASSERT_TRUE(carts);
    ASSERT_TRUE(wait_until([&] { return carts->owned().size() == 64; }));
    EXPECT_EQ(check_all().code, exit_ok) << check_all();
  }
  queue mails{quorate.nodes().client(), "mails"};
  ASSERT_TRUE(mails.add("job", ""));
  const auto claimed = mails.claim({});
  ASSERT_TRUE(claimed && *claimed);
  work_options once;
  once.attempts_max = 1;
  ASSERT_TRUE(mails.complete((*claimed)->handle, make_error(errc::malformed), once));

  const auto seen = check_all();
  EXPECT_EQ(seen.code, exit_degraded) << seen;
  EXPECT_EQ(seen.object()["healthy"], true);
  EXPECT_EQ(seen.object()["all_healthy"], false);
  const auto text = quorate.run({"status", "--check"});
  EXPECT_EQ(text.code, exit_ok) << text;
  EXPECT_THAT(text.out, HasSubstr("PROBLEMS    2\n"
                                  "  The shard set 'carts?[0m' has no owner for 64 of 64 shards.\n"
                                  "  The queue 'mails' has 1 failed job.\n"));
}

TEST(status, of_an_unprovisioned_node_says_so_and_ends_with_5) {
  command_cluster quorate{1, {false, std::chrono::milliseconds{300}}};
  const auto seen = quorate.run({"status", "--json"});
  EXPECT_EQ(seen.code, exit_unreachable) << seen;
  EXPECT_THAT(seen.err, HasSubstr("alpha at alpha isn't part of a cluster yet"));
  const auto node = quorate.run({"node", "status", "--json"});
  EXPECT_EQ(node.code, exit_ok) << node;
  EXPECT_EQ(node.object()["cluster"], "");
  EXPECT_EQ(node.object()["id"], nullptr);
}

TEST(node_status, is_what_that_node_says) {
  command_cluster quorate{2};
  const auto seen = quorate.run({"node", "status", "beta", "--json"});
  EXPECT_EQ(seen.code, exit_ok) << seen;
  EXPECT_EQ(seen.object()["name"], "beta");
  EXPECT_EQ(seen.object()["id"], "n2");
  EXPECT_EQ(seen.object()["halted"], nullptr);
  EXPECT_THAT(quorate.run({"node", "status", "alpha"}).out, HasSubstr("NODE       alpha (id:1)\n"));
  EXPECT_EQ(quorate.run({"node", "status", "nobody"}).code, exit_unreachable);
}

TEST(node_ls, hides_those_that_wait_unless_all_are_asked_for) {
  command_cluster quorate{4};
  ASSERT_TRUE(quorate.wait_for("delta", node_state::auto_join, node_role::learner));
  quorate.start("epsilon");
  quorate.start("zeta", true);
  ASSERT_TRUE(quorate.wait_for("epsilon", node_state::auto_join, node_role::outsider));
  ASSERT_TRUE(quorate.wait_for("zeta", node_state::standby, node_role::outsider));
  const auto some = quorate.run({"node", "ls", "--json"});
  EXPECT_EQ(some.code, exit_ok) << some;
  EXPECT_EQ(some.object()["hidden"], 1);
  EXPECT_EQ(some.object()["nodes"].size(), 5U);
  for (const auto& node : some.object()["nodes"])
    EXPECT_EQ(node["health"], node["role"] == "outsider" ? "-" : "ok") << some;
  const auto all = quorate.run({"node", "ls", "--all"});
  EXPECT_THAT(all.out, HasSubstr("epsilon  auto_join  outsider"));
  EXPECT_THAT(quorate.run({"node", "ls"}).out, HasSubstr("1 more node is waiting to join"));
}

TEST(node_explain, says_what_a_node_waits_for) {
  command_cluster quorate{3};
  quorate.start("delta", true);
  ASSERT_TRUE(quorate.wait_for("delta", node_state::standby, node_role::outsider));
  const auto why = quorate.run({"node", "explain", "delta", "--json"});
  EXPECT_EQ(why.code, exit_ok) << why;
  EXPECT_EQ(why.object()["next"][0]["event"], "activate");
  const auto text = quorate.run({"node", "explain", "delta"}).out;
  EXPECT_THAT(text,
              HasSubstr("activate by operator, standby/outsider to auto_join/outsider: not now"));
  EXPECT_THAT(text, HasSubstr("named_by_operator"));
  EXPECT_EQ(quorate.run({"node", "explain", "n99"}).code, exit_refused);
}

// -- what health is, without a cluster ------------------------------------------------------------

node_row member(std::uint32_t id) {
  node_row row;
  row.record.id = node_id{id};
  row.record.name = 'm' + std::to_string(id);
  row.record.state = node_state::member;
  row.role = node_role::voter;
  return row;
}

struct three_members {
  nodes_page page;
  replica_reports heard;

  three_members() {
    page.nodes.policy.target_members = 3;
    page.nodes.leader = node_id{1};
    for (const std::uint32_t id : {1U, 2U, 3U}) {
      page.nodes.rows.push_back(member(id));
      node_status status;
      status.id = node_id{id};
      status.name = page.nodes.rows.back().record.name;
      status.has_log = true;
      status.commit = log_index{100};
      status.applied = log_index{100 - 10 * id};
      heard.statuses.emplace(node_id{id}, status);
    }
  }
  cluster_health health() const {
    return assess_replicas(page.nodes, heard);
  }
  node_status& of(std::uint32_t id) {
    return *heard.statuses.at(node_id{id});
  }
};

TEST(health, of_three_that_answer_tolerates_one_failure) {
  const auto seen = three_members{}.health();
  EXPECT_EQ(seen.members_live, 3U);
  EXPECT_EQ(seen.tolerates, 1);
  EXPECT_THAT(seen.reasons, IsEmpty());
}

TEST(health, counts_who_is_halted_lost_silent_or_somebody_else_as_dead) {
  three_members seen;
  seen.of(1).halted = make_error(errc::storage_corrupt);
  EXPECT_EQ(health_of(seen.page.nodes.rows[0], seen.heard), node_health::halted);
  EXPECT_EQ(seen.health().tolerates, 0);
  seen.page.nodes.rows[1].record.lost = true;
  EXPECT_EQ(health_of(seen.page.nodes.rows[1], seen.heard), node_health::lost);
  EXPECT_EQ(seen.health().tolerates, -1);
  EXPECT_THAT(seen.health().reasons, Contains("There is no quorum of live members."));
  seen.of(3).id = node_id{7};
  EXPECT_EQ(health_of(seen.page.nodes.rows[2], seen.heard), node_health::mistaken);
  seen.of(3).id = node_id{}; // It has nothing on its disk, as after a re-imaging.
  EXPECT_EQ(health_of(seen.page.nodes.rows[2], seen.heard), node_health::mistaken);
  seen.heard.statuses.at(node_id{3}) = make_error(errc::unreachable);
  EXPECT_EQ(health_of(seen.page.nodes.rows[2], seen.heard), node_health::silent);
  seen.heard.statuses.erase(node_id{3});
  EXPECT_EQ(health_of(seen.page.nodes.rows[2], seen.heard), node_health::unknown);
}

TEST(health, of_a_full_disk_is_degraded_though_its_node_votes) {
  three_members seen;
  seen.of(2).room = disk_room::low;
  EXPECT_EQ(health_of(seen.page.nodes.rows[1], seen.heard), node_health::disk_low);
  EXPECT_EQ(seen.health().members_live, 3U);
  EXPECT_THAT(seen.health().reasons, ElementsAre("The disk of m2 is almost full."));
  seen.of(2).room = disk_room::none;
  EXPECT_EQ(health_of(seen.page.nodes.rows[1], seen.heard), node_health::disk_none);
}

TEST(health, of_data_that_has_almost_filled_its_memory_is_degraded_before_writes_are_refused) {
  three_members seen;
  seen.of(2).counters = {{"memory_bytes", "", 799}, {"memory_limit_bytes", "", 1'000}};
  EXPECT_EQ(health_of(seen.page.nodes.rows[1], seen.heard), node_health::ok);
  seen.of(2).counters.front().value = 851;
  EXPECT_EQ(health_of(seen.page.nodes.rows[1], seen.heard), node_health::memory_low);
  EXPECT_EQ(seen.health().members_live, 3U);
  EXPECT_THAT(seen.health().reasons, ElementsAre("The data of m2 uses 85 % of its memory limit."));
}

TEST(health, is_degraded_while_the_leader_reports_a_diverged_member) {
  three_members seen;
  seen.of(1).counters = {{"state_diverged", "n2", 0}};
  EXPECT_TRUE(seen.health().reasons.empty());
  seen.of(1).counters.front().value = 1;
  EXPECT_THAT(seen.health().reasons,
              ElementsAre("The data of n2 differs from the data of the leader m1."));
}

TEST(health, tolerates_no_failure_while_a_member_loads_or_has_diverged) {
  for (const auto* name :
       {"load_remaining_bytes", "load_remaining_entries", "local_state_diverged"}) {
    three_members seen;
    seen.of(2).counters = {{name, "", 1}};
    EXPECT_EQ(seen.health().tolerates, 0) << name;
    EXPECT_FALSE(seen.health().reasons.empty()) << name;
  }
}

TEST(health, warns_of_a_member_in_memory_among_others_on_disk) {
  three_members seen;
  const auto say = [&](std::uint32_t id, std::uint64_t in_memory) {
    seen.of(id).counters = {{"storage_in_memory", "", in_memory}};
  };
  say(2, 1);
  EXPECT_THAT(seen.health().warnings, IsEmpty()) << "others are of a build that doesn't say";
  say(1, 1);
  say(3, 1);
  EXPECT_THAT(seen.health().warnings, IsEmpty()) << "it is meant";
  say(1, 0);
  say(3, 0);
  EXPECT_THAT(seen.health().warnings, ElementsAre(HasSubstr("m2 keeps its data in memory")));
  EXPECT_THAT(seen.health().reasons, IsEmpty());
}

TEST(health, counts_on_members_that_have_written_what_the_leader_sent_since_the_question) {
  three_members seen;
  seen.heard.probe.emplace();
  for (const std::uint32_t id : {1U, 2U, 3U})
    seen.heard.probe->nodes.push_back({node_id{id}, true, true, 0, 0});
  EXPECT_THAT(seen.health().reasons, IsEmpty());
  seen.heard.probe->nodes[1] = {node_id{2}, true, false, 7, 0};
  EXPECT_EQ(health_of(seen.page.nodes.rows[1], seen.heard), node_health::silent);
  EXPECT_EQ(seen.health().members_live, 2U);
  EXPECT_THAT(seen.health().reasons, Contains(HasSubstr("it lags by 7 entries")));
  // Its leader doesn't know it as one that takes part any more.
  seen.heard.probe->nodes.pop_back();
  EXPECT_EQ(seen.health().members_live, 1U);
  // A learner is fed, and may take its time.
  auto& learner = seen.page.nodes.rows[2];
  learner.record.state = node_state::auto_join;
  learner.record.learner = true;
  learner.role = node_role::learner;
  EXPECT_EQ(health_of(learner, seen.heard), node_health::ok);
}

TEST(health, names_a_silent_spare_instead_of_its_certificates) {
  three_members seen;
  auto& spare = seen.page.nodes.rows.emplace_back(member(4));
  spare.record.state = node_state::auto_join;
  spare.role = node_role::learner;
  seen.heard.statuses.emplace(node_id{4}, make_error(errc::unreachable));
  health_facts facts;
  facts.certificates = certificates_of_replicas(seen.page.nodes, seen.heard);
  EXPECT_TRUE(assess_health(facts).is_healthy());
  EXPECT_TRUE(seen.health().reasons.empty());
  EXPECT_EQ(verdict_of(seen.health(), assess_health(facts)).message,
            "The spare m4 doesn't answer.");
  EXPECT_THAT(seen.health().warnings, ElementsAre("The spare m4 doesn't answer."));
  seen.heard.statuses.at(node_id{4}) = make_error(errc::permission_denied);
  facts.certificates = certificates_of_replicas(seen.page.nodes, seen.heard);
  EXPECT_FALSE(assess_health(facts).is_healthy());
}

TEST(lag, is_what_the_leader_has_committed_and_the_node_not_applied) {
  three_members seen;
  EXPECT_EQ(lag_of(node_id{3}, seen.page.nodes, seen.heard), 30U);
  seen.of(3).applied = log_index{200};
  EXPECT_EQ(lag_of(node_id{3}, seen.page.nodes, seen.heard), 0U);
  seen.heard.statuses.at(node_id{1}) = make_error(errc::unreachable);
  EXPECT_FALSE(lag_of(node_id{3}, seen.page.nodes, seen.heard));
}

} // namespace

} // namespace quorate::app
