// A defragmentation moves a store's memory, and changes nothing else.
#include "runtime/base/codec.hpp"
#include "runtime/base/random.hpp"
#include "runtime/kv/store.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::kv {
namespace {

change draw_change_beside_defragmentation(base::random& rng, revision current) {
  const auto key = std::string(rng.below(2) * 20, 'k') + std::to_string(rng.below(30));
  const lease_id lease{rng.between(1, 2)};
  if (rng.chance(3))
    return compaction{current};
  if (rng.chance(10))
    return rng.chance(80) ? change{lease_grant{lease, 5'000}} : change{lease_revocation{lease}};
  if (rng.chance(25))
    return txns::single_block_txn({{}, {txns::erase(key)}, {}});
  const std::string value(rng.below(std::uint64_t{4} << rng.below(14)), 'v');
  return txns::single_block_txn(
    {{}, {txns::put(key, value, rng.chance(30) ? lease : lease_id{})}, {}});
}

TEST(a_defragmentation, changes_neither_the_state_nor_a_running_snapshot) {
  base::random rng{1};
  store moved;
  store unmoved;
  moved.enable_history();
  unmoved.enable_history();
  for (int round = 0; round < 100; ++round) {
    const auto expected = base::encode(unmoved);
    std::string image;
    moved.begin_snapshot();
    do {
      const auto next = draw_change_beside_defragmentation(rng, moved.current_revision());
      ASSERT_EQ(moved.execute(next).outcome, unmoved.execute(next).outcome);
      moved.defragment(base::work_budget{rng.between(1, 100)}, true);
    } while (!moved.continue_snapshot(image, 1'000));
    ASSERT_TRUE(image == expected) << round;
    ASSERT_EQ(moved.state_hash(), unmoved.state_hash());
  }
}

TEST(heap_holes, are_filled_only_by_allocations_of_their_size_class) {
  heap_holes holes;
  std::uint64_t expected = 0;
  for (std::uint64_t size = 16; size <= 1 << 20; size = size_class_of(size + 1)) {
    holes.on_allocated({size});
    holes.on_freed({size, size});
    holes.on_allocated({size});
    expected += size <= heap_holes::small_bytes_max ? size : 0;
    EXPECT_EQ(holes.bytes(), expected) << size;
  }
}

} // namespace
} // namespace quorate::kv
