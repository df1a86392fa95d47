#include "tests/membership/observing_leader.hpp"

#include "runtime/membership/answers/replies.hpp"

#include <gtest/gtest.h>

namespace quorate::membership::situations {

observing_leader& observing_leader::advance(std::uint64_t for_ms, sight reported) {
  reported.leader = observations_.leader().value;
  for (const auto end_ms = observations_.now_ms() + for_ms; observations_.now_ms() < end_ms;)
    observations_.record_report(report(config_, reported, observations_.now_ms() + 1 * seconds));
  return *this;
}

std::optional<proposal> observing_leader::next_proposal() const {
  auto proposed = next_transition(config_, observations_);
  if (proposed) {
    auto planned = make_plan(config_, *proposed, observations_);
    EXPECT_TRUE(planned) << (planned ? "" : to_string(planned.error()));
  }
  return proposed;
}

std::string observing_leader::apply_all_proposals() {
  std::string events;
  for (auto i = 0; i < 40; ++i) {
    auto proposed = next_proposal();
    if (!proposed)
      return events;
    events += std::string{to_string(proposed->event)} + ' ';
    EXPECT_TRUE(config_.apply(make_plan(config_, *proposed, observations_).value().change));
    if (config_.is_joint()) {
      EXPECT_TRUE(config_.apply(make_leave_joint_delta(config_)));
    }
    config_.check_invariants();
    advance(20 * seconds);
  }
  ADD_FAILURE() << "the policy never comes to rest: " << events;
  return events;
}

sight with_dead_nodes(std::set<std::uint32_t> nodes) {
  sight out;
  out.dead = std::move(nodes);
  return out;
}

sight with_lagging_nodes(std::set<std::uint32_t> nodes) {
  sight out;
  out.behind = std::move(nodes);
  return out;
}

void expect_proposal(const std::optional<proposal>& proposed, lifecycle_event event,
                     numbers subjects, numbers incoming) {
  ASSERT_TRUE(proposed) << "nothing is wanted, not even " << to_string(event);
  EXPECT_EQ(to_string(proposed->event), to_string(event));
  EXPECT_EQ(proposed->initiated_by, initiator::policy);
  EXPECT_EQ(proposed->target_nodes, ids(subjects));
  EXPECT_EQ(proposed->replacement_learners, ids(incoming));
}

written_cluster three_members_and_a_spare() {
  return written_cluster{}.members({1, 2, 3}).learners({4});
}

} // namespace quorate::membership::situations
