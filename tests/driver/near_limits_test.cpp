// A store near the limits of its memory or its disks can be read, emptied and refilled.
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/machine/memory.hpp"
#include "tests/driver/cluster_fixture.hpp"

#include <gmock/gmock.h>

#include <string>

namespace quorate::driver {
namespace {

class near_limits : public cluster_fixture {
protected:
  static constexpr std::uint64_t limit_bytes = 200'000;

  near_limits() {
    cluster_.defaults.consensus.has_paged_disk = true;
    cluster_.defaults.memory_limit_bytes = limit_bytes;
    cluster_.policy.transition_timeout_ms = membership_policy{}.transition_timeout_ms;
  }

  void start(std::size_t nodes) {
    cluster_.found(nodes);
    session_ = open_session();
  }
  const kv::store& store() {
    return state_of(cluster_.leader()).store();
  }
  error put_new_key(std::size_t bytes = 3'000) {
    const auto reply = write(
      session_, kv::put{"key/" + std::to_string(sequence_), std::string(bytes, 'v'), {}});
    return std::holds_alternative<error>(reply) ? std::get<error>(reply) : error{};
  }
  void fill_to_percent(std::uint64_t percent) {
    while (store().allocated_bytes() < limit_bytes * percent / 100)
      ASSERT_EQ(put_new_key().code, errc::none);
  }
  void delete_all_keys() {
    submit(session_, txns::single_block_txn({{}, {kv::erase_step{kv::prefix_range("key/")}}, {}}));
    ASSERT_TRUE(cluster_.comes_true([&] { return store().size() == 0; }));
  }
  std::size_t add_node_in_memory() {
    cluster_.defaults.consensus.has_paged_disk = false;
    cluster_.defaults.versions.kind = node_kind::in_memory;
    return cluster_.add();
  }
  bool gets_learners(std::size_t count) {
    return cluster_.comes_true([&] { return cluster_.nodes().learners().size() == count; },
                               sim::seconds(5));
  }

  kv::session_id session_{};
};

// -- nodes without a data directory ---------------------------------------------------------------

TEST_F(near_limits, a_node_in_memory_is_admitted_only_if_the_data_fits_twice) {
  start(3);
  fill_to_percent(60);
  add_node_in_memory();
  EXPECT_FALSE(gets_learners(1));
  EXPECT_EQ(put_new_key().code, errc::none);
  delete_all_keys();
  EXPECT_TRUE(gets_learners(1));
}

TEST_F(near_limits, a_learner_in_memory_is_released_before_it_fills_the_store) {
  start(3);
  add_node_in_memory();
  ASSERT_TRUE(gets_learners(1));
  fill_to_percent(45);
  EXPECT_TRUE(gets_learners(0));
}

TEST_F(near_limits, a_learner_in_memory_is_released_at_its_shutdown) {
  start(3);
  const auto learner = add_node_in_memory();
  ASSERT_TRUE(gets_learners(1));
  cluster_.world.stop(learner);
  EXPECT_TRUE(gets_learners(0));
}

TEST_F(near_limits, memory_full_names_the_node_that_doubles_the_count) {
  start(3);
  add_node_in_memory();
  ASSERT_TRUE(gets_learners(1));
  cluster_.intend(membership::pause_intent{60'000, "test"});
  ASSERT_EQ(put_new_key(limit_bytes / 2).code, errc::none);
  EXPECT_THAT(put_new_key().message, testing::HasSubstr("n3 has no data directory"));
}

// -- history --------------------------------------------------------------------------------------

TEST_F(near_limits, the_revision_of_a_list_stays_readable_beside_a_writer) {
  start(1);
  fill_to_percent(95);
  kv::range_query next_page{kv::prefix_range("key/")};
  next_page.at_revision = store().current_revision();
  for (int i = 0; i < 5; ++i) {
    cluster_.put("counter", std::to_string(i));
    cluster_.world.run_for(sim::seconds(1));
  }
  EXPECT_TRUE(store().range(next_page));
}

TEST_F(near_limits, a_full_disk_drops_the_values_of_the_last_deletion) {
  cluster_.defaults.snapshot_log_bytes = 16'000;
  start(1);
  fill_to_percent(30);
  cluster_.world.set_room(0, disk_room::low);
  delete_all_keys();
  cluster_.world.run_for(sim::seconds(6));
  cluster_.restart(0);
  ASSERT_TRUE(cluster_.settles());
  cluster_.world.run_for(sim::seconds(1));
  EXPECT_EQ(store().estimated_snapshot_bytes(), 0U);
}

// -- memory besides the live keys -----------------------------------------------------------------

TEST_F(near_limits, the_padding_of_large_values_counts_while_it_is_resident) {
  cluster_.defaults.tolerated_garbage_bytes = 1'000;
  start(1);
  for (int i = 0; i < 10; ++i)
    ASSERT_EQ(put_new_key(16'000).code, errc::none);
  EXPECT_LT(machine::memory_bytes(state_of(0)), limit_bytes);
  EXPECT_EQ(put_new_key().code, errc::memory_full);
}

TEST_F(near_limits, growth_waits_until_the_memory_of_deleted_keys_is_reclaimed) {
  cluster_.defaults.tolerated_garbage_bytes = 1'000;
  cluster_.defaults.keys_per_loop_iteration = 1;
  start(1);
  for (int i = 0; i < 40; ++i)
    cluster_.put("kept/" + std::to_string(i), "v");
  fill_to_percent(80);
  submit(session_, txns::single_block_txn({{}, {kv::erase_step{kv::prefix_range("key/")}}, {}}));
  ASSERT_TRUE(cluster_.comes_true([&] { return store().is_defragmenting(); }));
  cluster_.world.conditions().work_step_max = sim::ms(20);
  ASSERT_EQ(put_new_key(limit_bytes / 3).code, errc::none);
  EXPECT_THAT(put_new_key().message, testing::HasSubstr("reclaiming"));
  ASSERT_TRUE(cluster_.comes_true([&] { return store().fragmented_bytes() == 0; }));
  EXPECT_EQ(put_new_key().code, errc::none);
}

} // namespace
} // namespace quorate::driver
