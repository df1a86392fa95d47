// Tests the balance of shard assignments, and how many shards move.
#include "runtime/sharding/plan.hpp"

#include "runtime/base/random.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace quorate::sharding {
namespace {

/// A model of a shard set whose members follow the plan immediately.
class shard_set_model {
public:
  explicit shard_set_model(std::size_t shards) : move_counts_(shards, 0) {
    input_.shards.resize(shards);
  }

  member_index join(std::uint64_t weight = 1) {
    input_.members.push_back({weight, ++now_});
    return input_.members.size() - 1;
  }
  void leave(member_index member) {
    input_.members[member].weight = 0;
    for (auto& each : input_.shards)
      if (each.assigned_to == member)
        each.assigned_to = no_member;
  }

  /// Follows the plan until it has nothing to change. Returns how many shards have moved.
  std::size_t apply_plans_until_stable() {
    std::size_t out = 0;
    for (auto changes = plan_shards(input_, true); !changes.empty();
         changes = plan_shards(input_, true))
      for (const auto& change : changes) {
        auto& shard = input_.shards[change.shard_number];
        shard.assigned_to = change.new_owner;
        if (change.new_owner == no_member)
          continue;
        shard.last_move_revision = ++now_;
        ++move_counts_[change.shard_number];
        ++out;
      }
    return out;
  }

  std::size_t shard_count(member_index member) const {
    return static_cast<std::size_t>(
      std::count_if(input_.shards.begin(), input_.shards.end(),
                    [member](const shard_in_plan& x) { return x.assigned_to == member; }));
  }
  std::size_t max_moves_of_any_shard() const {
    return *std::max_element(move_counts_.begin(), move_counts_.end());
  }
  void reset_move_counts() {
    std::fill(move_counts_.begin(), move_counts_.end(), 0);
  }
  plan_input& input() {
    return input_;
  }

private:
  plan_input input_;
  std::vector<std::size_t> move_counts_; ///< The number of moves of each shard.
  std::uint64_t now_ = 0;
};

TEST(a_plan, assigns_shards_in_proportion_to_weight) {
  shard_set_model model{64};
  const auto first = model.join();
  EXPECT_EQ(model.apply_plans_until_stable(), 64U);
  const auto second = model.join();
  const auto third = model.join(2);
  EXPECT_EQ(model.apply_plans_until_stable(), 48U);
  EXPECT_EQ(model.shard_count(first), 16U);
  EXPECT_EQ(model.shard_count(second), 16U);
  EXPECT_EQ(model.shard_count(third), 32U);
}

TEST(a_plan, moves_no_more_than_a_newcomer_gets) {
  shard_set_model model{100};
  for (std::size_t count = 1; count <= 30; ++count) {
    model.join();
    const auto moved = model.apply_plans_until_stable();
    EXPECT_LE(moved, count == 1 ? 100 : 100 / count + 1) << count << " processes";
    EXPECT_EQ(plan_shards(model.input(), true).size(), 0U);
  }
}

TEST(a_plan, moves_only_the_shards_of_a_leaving_process) {
  shard_set_model model{100};
  std::vector<member_index> members(7);
  for (auto& each : members)
    each = model.join();
  model.apply_plans_until_stable();
  const auto had = model.shard_count(members[3]);
  model.leave(members[3]);
  EXPECT_EQ(model.apply_plans_until_stable(), had);
}

/// Restarts in random order. A replacement joins either before or after the old process leaves.
TEST(a_plan, moves_each_shard_twice_at_most_in_a_rolling_restart) {
  for (std::uint64_t seed = 0; seed < 1'000; ++seed) {
    base::random rng{seed};
    shard_set_model model{rng.between(1, 200)};
    std::vector<member_index> members(rng.between(2, 14));
    for (auto& each : members)
      each = model.join();
    model.apply_plans_until_stable();
    model.reset_move_counts();
    for (std::size_t i = members.size(); rng.chance(70) && i > 1; --i)
      std::swap(members[i - 1], members[rng.below(i)]);
    const bool comes_first = rng.chance(30);
    for (const auto each : members) {
      if (comes_first)
        model.join();
      model.apply_plans_until_stable();
      model.leave(each);
      model.apply_plans_until_stable();
      if (!comes_first)
        model.join();
      model.apply_plans_until_stable();
    }
    EXPECT_LE(model.max_moves_of_any_shard(), 2U) << "seed " << seed;
  }
}

TEST(a_plan, does_not_assign_a_shard_until_it_is_released) {
  shard_set_model model{1};
  const auto first = model.join();
  model.input().shards[0].is_owned = true;
  EXPECT_EQ(model.apply_plans_until_stable(), 0U);
  model.input().shards[0].is_owned = false;
  EXPECT_EQ(model.apply_plans_until_stable(), 1U);
  EXPECT_EQ(model.shard_count(first), 1U);
}

TEST(a_plan, avoids_a_member_that_failed_to_claim_the_shard) {
  shard_set_model model{1};
  const auto first = model.join();
  const auto second = model.join();
  model.input().shards[0].avoided_member = second;
  model.apply_plans_until_stable();
  EXPECT_EQ(model.shard_count(first), 1U);
  model.leave(first);
  model.apply_plans_until_stable();
  EXPECT_EQ(model.shard_count(second), 1U) << "there is no other";
}

TEST(a_plan, gives_a_new_member_shards_that_avoid_other_members) {
  shard_set_model model{4};
  const auto first = model.join();
  const auto second = model.join();
  model.apply_plans_until_stable();
  for (auto& each : model.input().shards)
    each.avoided_member = each.assigned_to == first ? second : first;
  const auto newcomer = model.join();
  EXPECT_EQ(model.apply_plans_until_stable(), 1U);
  EXPECT_EQ(model.shard_count(newcomer), 1U);
}

TEST(a_plan, is_empty_without_eligible_members) {
  shard_set_model model{8};
  EXPECT_EQ(model.apply_plans_until_stable(), 0U);
  model.join(0);
  EXPECT_EQ(model.apply_plans_until_stable(), 0U);
}

} // namespace
} // namespace quorate::sharding
