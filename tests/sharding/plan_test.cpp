// Who should have which shard, and how many of them move for it.
#include "runtime/client/sharding/plan.hpp"

#include "runtime/base/random.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace quorate::sharding {
namespace {

/// Processes that take and give back at once what the plan says.
class service {
public:
  explicit service(std::size_t shards) : moves_(shards, 0) {
    picture_.shards.resize(shards);
  }

  member_index join(std::uint64_t weight = 1) {
    picture_.members.push_back({weight, ++now_});
    return picture_.members.size() - 1;
  }
  void leave(member_index which) {
    picture_.members[which].weight = 0;
    for (auto& each : picture_.shards)
      if (each.assigned_to == which)
        each.assigned_to = no_member;
  }

  /// Follows the plan until it has nothing to change. Returns how many shards have moved.
  std::size_t settle() {
    std::size_t out = 0;
    for (auto changes = plan_shards(picture_, true); !changes.empty();
         changes = plan_shards(picture_, true))
      for (const auto& each : changes) {
        auto& shard = picture_.shards[each.number];
        shard.assigned_to = each.new_owner;
        if (each.new_owner == no_member)
          continue;
        shard.moved_at = ++now_;
        ++moves_[each.number];
        ++out;
      }
    return out;
  }

  std::size_t has(member_index which) const {
    return static_cast<std::size_t>(
      std::count_if(picture_.shards.begin(), picture_.shards.end(),
                    [which](const shard_in_plan& x) { return x.assigned_to == which; }));
  }
  std::size_t most_moves() const {
    return *std::max_element(moves_.begin(), moves_.end());
  }
  void forget_moves() {
    std::fill(moves_.begin(), moves_.end(), 0);
  }
  plan_input& picture() {
    return picture_;
  }

private:
  plan_input picture_;
  std::vector<std::size_t> moves_; ///< Of each shard.
  std::uint64_t now_ = 0;
};

TEST(a_plan, gives_each_process_its_part) {
  service one{64};
  const auto first = one.join();
  EXPECT_EQ(one.settle(), 64U);
  const auto second = one.join();
  const auto third = one.join(2);
  EXPECT_EQ(one.settle(), 48U);
  EXPECT_EQ(one.has(first), 16U);
  EXPECT_EQ(one.has(second), 16U);
  EXPECT_EQ(one.has(third), 32U);
}

TEST(a_plan, moves_no_more_than_a_newcomer_gets) {
  service one{100};
  for (std::size_t count = 1; count <= 30; ++count) {
    one.join();
    const auto moved = one.settle();
    EXPECT_LE(moved, count == 1 ? 100 : 100 / count + 1) << count << " processes";
    EXPECT_EQ(plan_shards(one.picture(), true).size(), 0U);
  }
}

TEST(a_plan, moves_only_what_a_leaving_process_had) {
  service one{100};
  std::vector<member_index> all(7);
  for (auto& each : all)
    each = one.join();
  one.settle();
  const auto had = one.has(all[3]);
  one.leave(all[3]);
  EXPECT_EQ(one.settle(), had);
}

/// In any order, with each newcomer behind or before the one that it replaces.
TEST(a_plan, moves_each_shard_twice_at_most_in_a_rolling_restart) {
  for (std::uint64_t seed = 0; seed < 1'000; ++seed) {
    base::random draw{seed};
    service one{draw.between(1, 200)};
    std::vector<member_index> all(draw.between(2, 14));
    for (auto& each : all)
      each = one.join();
    one.settle();
    one.forget_moves();
    for (std::size_t i = all.size(); draw.chance(70) && i > 1; --i)
      std::swap(all[i - 1], all[draw.below(i)]);
    const bool comes_first = draw.chance(30);
    for (const auto each : all) {
      if (comes_first)
        one.join();
      one.settle();
      one.leave(each);
      one.settle();
      if (!comes_first)
        one.join();
      one.settle();
    }
    EXPECT_LE(one.most_moves(), 2U) << "seed " << seed;
  }
}

TEST(a_plan, leaves_a_shard_to_its_holder_until_that_gives_it_back) {
  service one{1};
  const auto first = one.join();
  one.picture().shards[0].held = true;
  EXPECT_EQ(one.settle(), 0U);
  one.picture().shards[0].held = false;
  EXPECT_EQ(one.settle(), 1U);
  EXPECT_EQ(one.has(first), 1U);
}

TEST(a_plan, gives_a_shard_to_another_than_the_one_that_did_not_take_it) {
  service one{1};
  const auto first = one.join();
  const auto second = one.join();
  one.picture().shards[0].avoided_member = second;
  one.settle();
  EXPECT_EQ(one.has(first), 1U);
  one.leave(first);
  one.settle();
  EXPECT_EQ(one.has(second), 1U) << "there is no other";
}

TEST(a_plan, gives_a_newcomer_what_avoids_somebody_else) {
  service one{4};
  const auto first = one.join();
  const auto second = one.join();
  one.settle();
  for (auto& each : one.picture().shards)
    each.avoided_member = each.assigned_to == first ? second : first;
  const auto newcomer = one.join();
  EXPECT_EQ(one.settle(), 1U);
  EXPECT_EQ(one.has(newcomer), 1U);
}

TEST(a_plan, changes_nothing_where_nobody_can_have_anything) {
  service one{8};
  EXPECT_EQ(one.settle(), 0U);
  one.join(0);
  EXPECT_EQ(one.settle(), 0U);
}

} // namespace
} // namespace quorate::sharding
