// Tests loading a snapshot in pieces, freeing a store in steps, and the count of allocated memory.
#include "runtime/machine/snapshot_loader.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/base/random.hpp"
#include "runtime/kv/allocated_size.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/machine/memory.hpp"
#include "tests/backup/sample_backup.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace quorate::machine {
namespace {

/// Feeds `image` in pieces of up to `piece_bytes_max`, with a budget of a few records per step.
result<machine> load_in_pieces(std::string_view image, raft::log_position position,
                               std::uint64_t piece_bytes_max) {
  base::random rng{piece_bytes_max};
  snapshot_loader loader;
  for (;;) {
    base::work_budget budget{rng.between(1, 3)};
    const auto status = loader.advance(budget);
    if (!status)
      return status.error();
    if (*status == snapshot_loader::status::complete)
      return loader.take_state(position);
    if (*status == snapshot_loader::status::paused)
      continue;
    const auto piece = image.substr(0, rng.between(1, piece_bytes_max));
    loader.add(piece);
    image.remove_prefix(piece.size());
    if (image.empty())
      loader.end_input();
  }
}

kv::store make_random_store(std::uint64_t seed) {
  base::random rng{seed};
  kv::store out;
  out.enable_history();
  for (int i = 0; i < 300; ++i) {
    const auto key = std::string(rng.between(1, 3) * 10, 'k') + std::to_string(rng.below(20));
    if (rng.chance(20))
      out.apply(kv::erase{key, {}});
    else
      out.apply(kv::put{key, std::string(rng.below(rng.chance(50) ? 20 : 5'000), 'v'), {}});
  }
  return out;
}

TEST(a_snapshot_loader, builds_the_same_state_wherever_the_input_is_split) {
  const backup::sample_backup sample;
  const auto& state = sample.state_machine;
  const auto image = state.encode_snapshot();
  for (std::uint64_t piece_bytes_max = 1; piece_bytes_max < 40; ++piece_bytes_max) {
    auto loaded = load_in_pieces(image, state.applied(), piece_bytes_max);
    ASSERT_TRUE(loaded) << to_string(loaded.error());
    EXPECT_EQ(loaded->state_hash(), state.state_hash());
    EXPECT_EQ(loaded->store().allocated_bytes(), state.store().allocated_bytes());
    EXPECT_EQ(loaded->encode_snapshot(), image);
  }
}

TEST(a_snapshot_loader, agrees_with_a_whole_load_on_truncated_and_damaged_input) {
  const backup::sample_backup sample;
  const auto position = sample.state_machine.applied();
  const auto image = sample.snapshot_bytes();
  for (std::size_t i = 0; i < image.size(); ++i) {
    EXPECT_EQ(load_in_pieces(image.substr(0, i), position, 7).error().code, errc::malformed) << i;
    auto damaged = image;
    damaged[i] = static_cast<char>(damaged[i] ^ 0x55);
    const auto whole = machine::load(damaged, position);
    const auto streamed = load_in_pieces(damaged, position, 7);
    ASSERT_EQ(static_cast<bool>(streamed), static_cast<bool>(whole)) << i;
    EXPECT_TRUE(!whole || whole->state_hash() == streamed->state_hash()) << i;
  }
}

TEST(a_discarded_store, is_freed_within_the_budget_of_each_step) {
  auto store = make_random_store(1);
  const auto records = store.size() + store.events().end_event_number() - 1;
  std::uint64_t steps = 1;
  for (base::work_budget budget{10}; !store.free_some(budget); budget = base::work_budget{10})
    ++steps;
  EXPECT_GE(steps, records / 10);
  EXPECT_EQ(store.size(), 0U);
}

TEST(allocated_memory, follows_the_size_classes) {
  EXPECT_EQ(kv::size_class_of(9), 16U);
  EXPECT_EQ(kv::size_class_of(128), 128U);
  EXPECT_EQ(kv::size_class_of(129), 160U);
  EXPECT_EQ(kv::size_class_of(200), 224U);
  EXPECT_EQ(kv::size_class_of(4'096), 4'096U);
  EXPECT_EQ(kv::size_class_of(4'097), 5'120U);
}

/// Otherwise an upgrade could turn a working store into a full one.
TEST(allocated_memory, never_exceeds_the_doubled_count) {
  for (const std::size_t key_bytes : {1U, 15U, 16U, 128U, 1'024U})
    for (std::size_t value_bytes = 0; value_bytes < 70'000; value_bytes += 1 + value_bytes / 64) {
      kv::key_version content;
      content.value = kv::stored_value::copy_of(std::string(value_bytes, 'v'));
      content.lease = lease_id{1};
      const auto allocated = kv::allocated_key_bytes(key_bytes)
                             + kv::allocated_content_bytes(content);
      ASSERT_LE(allocated, estimate_memory(1, key_bytes + value_bytes)) << value_bytes;
      ASSERT_GT(allocated, key_bytes + value_bytes) << value_bytes;
    }
}

TEST(allocated_memory, depends_only_on_the_content) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    auto store = make_random_store(seed);
    EXPECT_EQ(kv::store::load(base::encode(store)).value().allocated_bytes(),
              store.allocated_bytes());
    while (const auto* first = store.first_key_at_or_after(""))
      store.apply(kv::erase{first->first, {}});
    EXPECT_EQ(store.allocated_bytes(), 0U);
  }
}

TEST(the_memory_limit, exceeds_8_gib_only_if_the_data_counts_once) {
  constexpr auto configured = std::uint64_t{100} << 30;
  machine state;
  EXPECT_EQ(effective_memory_limit(state, configured), std::uint64_t{8} << 30);
  state.set_counted_memory(memory_model::allocated);
  EXPECT_EQ(effective_memory_limit(state, configured), configured);
}

} // namespace
} // namespace quorate::machine
