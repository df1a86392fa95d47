// Learners that only an operator may promote.
#include "runtime/membership/added_learners.hpp"

#include "runtime/membership/answers/explain.hpp"
#include "runtime/membership/intents.hpp"
#include "tests/membership/observing_leader.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace quorate::membership {
namespace {

using namespace situations;

observations observe_manual_learner(const nodes_config& config, const sight& reported = {}) {
  auto seen = see(config, reported);
  auto latest = report(config, reported, seen.now_ms());
  latest.replicas.back().awaits_promotion = true;
  seen.record_report(latest);
  return seen;
}

TEST(an_added_learner, is_found_by_id_or_peer_url) {
  auto cluster = three_members_and_a_spare();
  cluster.row(4).address = "n4:2380";
  for (const auto* value :
       {"1 3\n9 4 learner -\n", "1 3\n\nx\n9 0 learner - http://a:1 https://n4:2380\n"})
    EXPECT_THAT(manually_added_learners(cluster.config(), value), testing::ElementsAre(node_id{4}))
      << value;
  for (const auto* value :
       {"", "1 3", "1 33\n9 4 learner -\n", "1 3\n9 4 member -\n", "1 3\n9 0 learner",
        "1 3\n9 0 learner - http://n4:23800\n", "1 3\n9 5 learner - http://n4:2380\n"})
    EXPECT_THAT(manually_added_learners(cluster.config(), value), testing::IsEmpty()) << value;
}

TEST(an_added_learner, fills_no_vacancy_until_an_operator_names_it) {
  const auto config = written_cluster{}.members({1, 2}).learners({3}).config();
  const auto seen = observe_manual_learner(config);
  EXPECT_FALSE(next_transition(config, seen));
  EXPECT_THAT(explain(config, seen, node_id{3}, {})->summary, testing::HasSubstr("member promote"));
  EXPECT_TRUE(
    make_plan(config, wanted(lifecycle_event::reconfigure, initiator::operator_, {1, 2, 3}), seen));
}

TEST(an_added_learner, replaces_no_dead_or_removed_voter) {
  const auto config = three_members_and_a_spare().config();
  const auto seen = observe_manual_learner(config, with_dead_nodes({3}));
  EXPECT_TRUE(next_transition(config, see(config, with_dead_nodes({3}))));
  EXPECT_FALSE(next_transition(config, seen));
  EXPECT_THAT(to_proposal({{}, {}, remove_intent{node_id{3}}}, config, seen).replacement_learners,
              testing::IsEmpty());
}

} // namespace
} // namespace quorate::membership
