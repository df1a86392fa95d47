// Reads and transactions whose cost exceeds one driver step.
#include "runtime/base/codec.hpp"
#include "runtime/base/random.hpp"
#include "runtime/base/work_meter.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/sessions.hpp"
#include "runtime/kv/store.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace quorate::kv {
namespace {

std::string numbered_key(std::uint64_t number) {
  return "key/" + std::to_string(1'000'000 + number);
}

store store_with_keys(std::uint64_t count) {
  store out;
  out.enable_history();
  for (std::uint64_t i = 0; i < count; ++i)
    out.apply(put{numbered_key(i), "v", {}});
  return out;
}

range_query counted_page(key_range keys, std::uint64_t limit) {
  range_query query;
  query.keys = std::move(keys);
  query.limit = limit;
  query.with_count = true;
  return query;
}

txn txn_of_steps(std::vector<txn_step> steps) {
  return {{{{}, std::move(steps), {}}}};
}

void change_random_key(store& target, base::random& rng, std::uint64_t key_count) {
  const auto key = numbered_key(rng.chance(20) ? 7 : rng.below(key_count));
  if (rng.chance(60))
    target.apply(put{key, std::to_string(rng.below(50)), {}});
  else
    target.apply(erase{key, {}});
}

TEST(a_counted_page, visits_a_small_part_of_a_large_range) {
  constexpr std::uint64_t key_count = 100'000;
  auto source = store_with_keys(key_count);
  auto query = counted_page(prefix_range("key/"), 10);
  EXPECT_EQ(source.range(query)->count, key_count); // The first count builds the index.
  query.at_revision = source.current_revision();
  query.keys.from = numbered_key(30'000);
  for (std::uint64_t i = 0; i < 100; ++i)
    source.apply(erase{numbered_key(500 * i), {}});
  base::take_measured_work();
  EXPECT_EQ(source.range(query)->count, key_count - 30'000);
  EXPECT_LT(base::take_measured_work().keys, key_count / 30);
}

TEST(a_sliced_range, returns_the_state_at_its_start_despite_writes_and_compactions) {
  constexpr std::uint64_t key_count = 300;
  base::random rng{71};
  auto source = store_with_keys(key_count);
  for (int round = 0; round < 500; ++round) {
    auto query = counted_page({numbered_key(rng.below(100)), numbered_key(rng.between(50, 400))},
                              rng.below(20));
    query.descending = rng.chance(30);
    query.count_only = rng.chance(10);
    query.sort_by = static_cast<sort_target>(rng.chance(70) ? 1 : rng.between(2, 5));
    if (rng.chance(20))
      query.min_mod_revision = revision{source.current_revision().value - rng.below(100)};
    // A sorted range counts its keys one by one, so it is a reference for the index.
    auto sorted = query;
    sorted.count_only = false;
    sorted.sort_by = sort_target::version;
    const auto count = source.range(sorted)->count;

    base::work_budget whole{std::size_t{1} << 20};
    auto unchanged = store::load(base::encode(source)).value();
    range_scan reference{unchanged, query, unchanged.view()};
    ASSERT_TRUE(reference.run(unchanged, query, whole));
    range_scan scan{source, query, source.view()};
    source.pin_more_events_for_reads(scan.first_needed_event());
    for (base::work_budget step{rng.between(1, 40)}; !scan.run(source, query, step);
         step = base::work_budget{rng.between(1, 40)}) {
      change_random_key(source, rng, key_count);
      source.execute(housekeeping{source.current_revision(), {}});
      source.free_compacted_events(100);
    }
    source.unpin_events_for_reads();
    const auto found = scan.take_result().value();
    ASSERT_EQ(found.count, count) << "round " << round;
    ASSERT_EQ(base::encode(found), base::encode(reference.take_result().value())) << round;
  }
}

/// Deletes the small keys in front of 8 MB of values, and then reads the first keys 127 times.
class a_txn_that_enlarges_its_reads : public ::testing::Test {
protected:
  a_txn_that_enlarges_its_reads() {
    store_.enable_history();
    for (int i = 0; i < 8; ++i) {
      store_.apply(put{"q/a" + std::to_string(i), "v", {}});
      store_.apply(put{"q/b" + std::to_string(i), std::string(1'000'000, 'x'), {}});
    }
    sessions_.open(session_id{1}, 1);
  }

  change_result execute(std::size_t range_count) {
    std::vector<txn_step> steps(1 + range_count, counted_page(prefix_range("q/"), 8));
    steps.front() = erase_step{prefix_range("q/a"), false};
    return sessions_.execute(session_change{session_id{1}, 1, 1, txn_of_steps(std::move(steps))}, 1,
                             store_);
  }

  store store_;
  sessions sessions_;
};

TEST_F(a_txn_that_enlarges_its_reads, builds_a_bounded_response) {
  base::take_measured_work();
  const auto done = execute(127);
  EXPECT_LT(base::take_measured_work().bytes, 4 * limits::txn_reply_bytes_max);
  EXPECT_EQ(done.outcome, errc::response_lost);
  EXPECT_EQ(done.at_revision, store_.current_revision());
  EXPECT_EQ(store_.size(), 8U);
  EXPECT_EQ(base::encode(execute(127)), base::encode(done)) << "a retry gets the same reply";
}

TEST_F(a_txn_that_enlarges_its_reads, leaves_the_same_state_as_release_0_4_0) {
  execute(127);
  EXPECT_EQ(store_.state_hash(), 12167542761327061588U);
  EXPECT_EQ(sessions_.state_hash(), 9401203790853441464U);
}

TEST_F(a_txn_that_enlarges_its_reads, returns_the_records_that_fit_into_a_frame) {
  const auto done = execute(2);
  ASSERT_EQ(done.outcome, errc::none);
  EXPECT_EQ(std::get<range_result>(done.results.blocks[0].steps[2]).records.size(), 8U);
}

TEST(a_txn_that_scans_the_store_many_times, is_refused_only_at_the_level_that_limits_scans) {
  auto target = store_with_keys(100'000);
  auto transaction = txn_of_steps({put_step{"result", "v", {}, false, false, false}});
  const comparison all_exist{
    prefix_range("key/"), compare_target::version, relation::greater, 0, {}};
  transaction.blocks[0].conditions.assign(limits::txn_steps_max, all_exist);
  base::work_budget unlimited;
  EXPECT_EQ(target.execute(transaction, {true, true}, unlimited)->outcome, errc::too_many_keys);
  EXPECT_FALSE(target.get("result").value);
  EXPECT_EQ(target.execute(transaction, {true, false}, unlimited)->outcome, errc::none);
}

} // namespace
} // namespace quorate::kv
