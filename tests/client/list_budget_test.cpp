// Tests the memory bound and the fairness of concurrent lists.
#include "runtime/client/list_budget.hpp"

#include "runtime/base/random.hpp"

#include <gtest/gtest.h>

#include <iterator>
#include <map>
#include <vector>

namespace quorate::client_side {
namespace {

using list_ids = std::vector<list_budget::list_id>;

TEST(list_budget, a_single_list_may_exceed_the_capacity) {
  list_budget budget{10};
  const auto id = budget.add_list();
  for (int page = 0; page < 100; ++page)
    EXPECT_TRUE(budget.add_page(id, 5));
  EXPECT_EQ(budget.finish(id, false), list_ids{});
}

TEST(list_budget, waiting_lists_restart_in_order_or_all_after_a_timeout) {
  list_budget budget{10};
  ASSERT_TRUE(budget.add_page(budget.add_list(), 20));
  for (const auto bytes : {11U, 1U, 1U})
    EXPECT_FALSE(budget.add_page(budget.add_list(), bytes)); // Small lists don't overtake.
  EXPECT_EQ(budget.finish(1, false), list_ids{2});
  EXPECT_TRUE(budget.add_page(2, 11));
  EXPECT_EQ(budget.finish(2, true), (list_ids{3, 4}));
}

TEST(list_budget, random_lists_finish_within_the_capacity_plus_the_largest_list) {
  constexpr std::size_t capacity = 16;
  constexpr std::size_t pages_max = 40;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    base::random random{seed};
    list_budget budget{capacity};
    std::map<list_budget::list_id, std::size_t> size_of;
    std::map<list_budget::list_id, std::size_t> held_by_running;
    for (int arrivals = 50; arrivals > 0 || !held_by_running.empty();) {
      if (arrivals > 0 && (held_by_running.empty() || random.below(8) == 0)) {
        const auto id = budget.add_list();
        size_of[id] = 1 + random.below(pages_max);
        held_by_running[id] = 0;
        --arrivals;
      }
      auto list = held_by_running.begin();
      std::advance(list, random.below(held_by_running.size()));
      const auto id = list->first;
      if (!budget.add_page(id, 1)) {
        held_by_running.erase(id);
      } else if (++list->second == size_of[id]) {
        held_by_running.erase(id);
        size_of.erase(id);
        for (const auto next : budget.finish(id, random.below(20) == 0))
          held_by_running[next] = 0;
      }
      std::size_t held = 0;
      for (const auto& each : held_by_running)
        held += each.second;
      ASSERT_LE(held, capacity + pages_max) << "seed " << seed;
    }
    ASSERT_TRUE(size_of.empty()) << "a list waits forever, seed " << seed;
  }
}

} // namespace
} // namespace quorate::client_side
