// Tests which writes the leader still proposes at the memory limit.
#include "runtime/base/limits.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "tests/machine/memory_fixture.hpp"

namespace quorate::machine::memory_fixture {

namespace {

TEST_F(a_machine_at_memory_limit, refuses_growth_exactly_at_the_limit) {
  put_ignoring_limit("a", 100);
  EXPECT_TRUE(is_write_accepted(make_txn({make_put_step("b", 1)}), expected_memory_bytes() + 1));
  EXPECT_FALSE(is_write_accepted(make_txn({make_put_step("b", 1)}), expected_memory_bytes()));
  EXPECT_TRUE(is_write_accepted(make_txn({make_put_step("b", 1)}), 0)) << "there is no limit";
}

TEST_F(a_machine_at_memory_limit, accepts_an_overwrite_of_the_same_size) {
  put_ignoring_limit("a", 100);
  EXPECT_TRUE(is_write_accepted(kv::put{"a", std::string(100, 'w'), {}}));
  EXPECT_FALSE(is_write_accepted(kv::put{"a", std::string(101, 'w'), {}}));
  EXPECT_FALSE(is_write_accepted(kv::put{"b", "", {}}));
  EXPECT_TRUE(is_write_accepted(make_txn({make_put_step("a", 100)})));
  EXPECT_FALSE(is_write_accepted(make_txn({make_put_step("a", 101)})));
}

TEST_F(a_machine_at_memory_limit, accepts_a_put_whose_condition_fails) {
  put_ignoring_limit("a", 100);
  const auto at = state_machine.store().get("a").at;
  const std::string longer(101, 'w');
  EXPECT_TRUE(is_write_accepted(kv::put{"a", longer, {kv::condition::absent, {}}}));
  EXPECT_TRUE(
    is_write_accepted(kv::put{"a", longer, {kv::condition::matches, revision{at.value + 1}}}));
  EXPECT_FALSE(is_write_accepted(kv::put{"a", longer, {kv::condition::matches, at}}));
  EXPECT_FALSE(is_write_accepted(kv::put{"b", longer, {kv::condition::absent, {}}}));
}

TEST_F(a_machine_at_memory_limit, accepts_a_transaction_that_frees_as_much_as_it_adds) {
  put_ignoring_limit("old", 1'000);
  EXPECT_TRUE(is_write_accepted(make_txn({make_erase_step("old"), make_put_step("new", 1'000)})));
  EXPECT_TRUE(is_write_accepted(make_txn({make_put_step("new", 1'000), make_erase_step("old")})));
  EXPECT_FALSE(is_write_accepted(make_txn({make_erase_step("old"), make_put_step("new", 1'001)})));
  EXPECT_FALSE(is_write_accepted(make_txn({make_erase_step("absent"), make_put_step("new", 0)})));
}

TEST_F(a_machine_at_memory_limit, counts_the_per_key_overhead) {
  put_ignoring_limit("a", 1'000);
  // The extra key costs 300 bytes of overhead, and key and value bytes count twice.
  EXPECT_TRUE(is_write_accepted(
    make_txn({make_erase_step("a"), make_put_step("b", 849), make_put_step("c", 0)})));
  EXPECT_FALSE(is_write_accepted(
    make_txn({make_erase_step("a"), make_put_step("b", 850), make_put_step("c", 0)})));
}

TEST_F(a_machine_at_memory_limit, offsets_a_growing_value_against_a_shrinking_value) {
  put_ignoring_limit("a", 100);
  put_ignoring_limit("b", 100);
  EXPECT_TRUE(is_write_accepted(make_txn({make_put_step("a", 90), make_put_step("b", 110)})));
  EXPECT_FALSE(is_write_accepted(make_txn({make_put_step("a", 90), make_put_step("b", 111)})));
}

TEST_F(a_machine_at_memory_limit, counts_only_the_selected_branch) {
  put_ignoring_limit("a", 100);
  EXPECT_FALSE(is_write_accepted(kv::txn{{{{key_exists("a")}, {make_put_step("b", 1)}, {}}}}));
  EXPECT_TRUE(is_write_accepted(kv::txn{{{{key_exists("b")}, {make_put_step("b", 1)}, {}}}}));
  EXPECT_TRUE(is_write_accepted(
    kv::txn{{{{key_exists("a")}, {make_erase_step("a")}, {make_put_step("b", 1)}}}}));
  EXPECT_FALSE(is_write_accepted(
    kv::txn{{{{key_exists("b")}, {make_erase_step("a")}, {make_put_step("b", 1)}}}}));
}

TEST_F(a_machine_at_memory_limit, adds_up_the_blocks_of_a_transaction) {
  put_ignoring_limit("old", 1'000);
  const auto nested = [](std::size_t bytes, const std::string& needed) {
    const kv::txn_block outer{{}, {make_erase_step("old"), kv::block_step{1}}, {}};
    return kv::txn{{outer, {{key_exists(needed)}, {make_put_step("new", bytes)}, {}}}};
  };
  EXPECT_TRUE(is_write_accepted(nested(1'000, "old")));
  EXPECT_FALSE(is_write_accepted(nested(1'001, "old")));
  EXPECT_TRUE(is_write_accepted(nested(1'001, "absent")));
}

TEST_F(a_machine_at_memory_limit, counts_a_key_once_that_is_erased_twice) {
  put_ignoring_limit("a", 1'000);
  put_ignoring_limit("b", 1'000);
  EXPECT_FALSE(is_write_accepted(
    make_txn({make_erase_step("a"), make_erase_step("a"), make_put_step("c", 1'001)})));
  EXPECT_FALSE(
    is_write_accepted(make_txn({make_erase_range_step("a", "c"), make_erase_range_step("a", "b"),
                                make_erase_step("b"), make_put_step("c", 2'152)})));
  EXPECT_TRUE(
    is_write_accepted(make_txn({make_erase_range_step("a", "c"), make_erase_range_step("a", "b"),
                                make_erase_step("b"), make_put_step("c", 2'151)})));
  EXPECT_TRUE(is_write_accepted(
    make_txn({make_erase_step("b"), make_erase_range_step("", "c"), make_put_step("c", 2'151)})));
}

TEST_F(a_machine_at_memory_limit, counts_ranges_without_an_end) {
  put_ignoring_limit("b", 1'000);
  put_ignoring_limit("c", 1'000);
  EXPECT_TRUE(is_write_accepted(make_txn(
    {make_erase_range_step("b", ""), make_erase_range_step("c", ""), make_put_step("a", 2'151)})));
  EXPECT_FALSE(is_write_accepted(make_txn(
    {make_erase_range_step("b", ""), make_erase_range_step("c", ""), make_put_step("a", 2'152)})));
  EXPECT_FALSE(
    is_write_accepted(make_txn({make_erase_range_step("c", "b"), make_put_step("a", 0)})))
    << "nothing lies in it";
}

TEST_F(a_machine_at_memory_limit, lets_a_failing_transaction_report_its_own_error) {
  auto lost = make_put_step("a", 1);
  std::get<kv::put_step>(lost).lease = lease_id{7};
  ASSERT_TRUE(is_write_accepted(make_txn({lost})));
  const auto reply = std::get<kv::change_result>(apply(encode_command(make_txn({lost}))));
  EXPECT_EQ(reply.outcome, errc::lease_unknown);
}

TEST_F(a_machine_at_memory_limit, drains_by_transactions_that_erase_two_keys_and_put_one) {
  constexpr std::uint64_t limit = 100'000;
  int last = 0;
  const auto next = [&last] { return "k" + std::to_string(1'000 + last++); };
  while (expected_memory_bytes() < limit + 10'000) // Models writes in flight when the limit was
                                                   // hit.
    put_ignoring_limit(next(), 1'000);
  const auto before = state_machine.store().size();
  std::size_t rounds = 0;
  for (int first = 1'000; !is_write_accepted(make_txn({make_put_step("more", 1'000)}), limit);
       first += 2, ++rounds) {
    ASSERT_LT(rounds, before);
    auto move = make_txn({make_erase_step("k" + std::to_string(first)),
                          make_erase_step("k" + std::to_string(first + 1)),
                          make_put_step(next(), 1'000)});
    ASSERT_TRUE(is_write_accepted(move, limit));
    apply(encode_command(std::move(move)));
  }
  EXPECT_GT(rounds, 0U);
  EXPECT_EQ(state_machine.store().size(), before - rounds);
}

TEST_F(a_machine_at_memory_limit, denies_the_reserve_to_user_keys) {
  const auto internal_key = std::string{kv::internal_keys_v1_prefix} + 'a';
  EXPECT_TRUE(is_write_accepted(
    make_txn({make_put_step(internal_key, 1), make_put_step("_quorate/2/a", 1)})));
  EXPECT_FALSE(
    is_write_accepted(make_txn({make_put_step(internal_key, 1), make_put_step("a", 1)})));
  EXPECT_FALSE(is_write_accepted(make_txn({make_put_step("_quorate", 1)})));
  EXPECT_FALSE(is_write_accepted(kv::put{"_quorat/1/a", "", {}}));
}

TEST_F(a_machine_at_memory_limit, refuses_every_growing_put_far_above_the_limit) {
  const auto limit = expected_memory_bytes();
  int last = 0;
  const auto swap = [] { return make_txn({make_erase_step("k0"), make_put_step("new", 1'000)}); };
  while (expected_memory_bytes() < limit + limits::memory_overshoot_bytes_max) {
    if (last > 0) {
      ASSERT_TRUE(is_write_accepted(swap(), limit));
    }
    put_ignoring_limit("k" + std::to_string(last++), limits::value_bytes_max);
  }
  EXPECT_FALSE(is_write_accepted(swap(), limit))
    << "others that are under way may erase the same key";
  EXPECT_TRUE(is_write_accepted(
    make_txn({make_erase_step("k0"), make_put_step("k1", limits::value_bytes_max)}), limit));
  EXPECT_TRUE(is_write_accepted(make_txn({make_erase_step("k0")}), limit));
}

} // namespace

} // namespace quorate::machine::memory_fixture
