// Tests which writes the leader still proposes at the memory limit.
#include "runtime/base/codec.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/machine/machine.hpp"
#include "runtime/machine/memory.hpp"
#include "runtime/membership/feature_levels.hpp"
#include "runtime/membership/plan.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::machine {

namespace {

kv::txn_step put(const std::string& key, std::size_t bytes) {
  kv::put_step out;
  out.key = key;
  out.value = std::string(bytes, 'v');
  return out;
}

kv::txn_step erase(const std::string& key) {
  return kv::erase_step{kv::single_key(key), false};
}

kv::txn_step erase_range(std::string from, std::string to) {
  return kv::erase_step{{std::move(from), std::move(to)}, false};
}

kv::txn txn_of(std::vector<kv::txn_step> steps) {
  return {{{{}, std::move(steps), {}}}};
}

kv::comparison key_exists(const std::string& key) {
  return {kv::single_key(key), kv::compare_target::version, kv::relation::greater, 0, {}};
}

/// A single-node state machine. By default, checks use a memory limit of one byte.
class full_memory : public testing::Test {
public:
  full_memory() {
    const membership::initial_member self{
      "n1", "h1", storage_id{7, 1}, {}, membership::versions_to_report(membership::this_build)};
    const auto bootstrap = membership::make_bootstrap_delta({fingerprint{1, 2}, "home"}, self, {})
                             .value();
    raft::entry first;
    first.kind = raft::entry_kind::membership;
    first.payload = shared_bytes{base::encode(bootstrap)};
    first.config = std::make_shared<const raft::configuration>(bootstrap.config);
    apply(std::move(first));
    session_ = std::get<kv::session_opened>(apply(kv::make_open_session_entry())).session;
  }

  shared_bytes command(kv::txn request) {
    ++last_sequence_;
    return kv::make_change_request({session_, last_sequence_, last_sequence_, std::move(request)})
      .command;
  }
  shared_bytes command(kv::put request) {
    ++last_sequence_;
    return kv::make_write_request({session_, last_sequence_, last_sequence_, std::move(request)})
      .command;
  }

  apply_outcome apply(shared_bytes payload) {
    raft::entry next;
    next.kind = raft::entry_kind::command;
    next.payload = std::move(payload);
    return apply(std::move(next));
  }
  /// Writes a key, bypassing the memory limit.
  void fill(const std::string& key, std::size_t bytes) {
    apply(command(txn_of({put(key, bytes)})));
  }

  /// Returns true if the leader would propose the write.
  template <class What>
  bool accepts(What request, std::uint64_t limit = 1) {
    const auto code = check_memory_limit(state, command(std::move(request)), limit).code;
    EXPECT_TRUE(code == errc::none || code == errc::memory_full) << to_string(code);
    return code == errc::none;
  }

  /// Counts keys and values twice, plus the per-key overhead and the session.
  std::uint64_t used_bytes() const {
    return 2 * state.store().key_value_bytes()
           + kv::store::key_overhead_bytes * state.store().size() + state.sessions().memory_bytes();
  }

  machine state;

private:
  apply_outcome apply(raft::entry next) {
    next.index = log_index{state.applied().index.value + 1};
    next.entry_term = term{1};
    next.log_time_ms = 1'000;
    return state.apply(next);
  }

  kv::session_id session_{};
  std::uint64_t last_sequence_ = 0;
};

TEST_F(full_memory, refuses_growth_exactly_at_the_limit) {
  fill("a", 100);
  EXPECT_TRUE(accepts(txn_of({put("b", 1)}), used_bytes() + 1));
  EXPECT_FALSE(accepts(txn_of({put("b", 1)}), used_bytes()));
  EXPECT_TRUE(accepts(txn_of({put("b", 1)}), 0)) << "there is no limit";
}

TEST_F(full_memory, accepts_an_overwrite_of_the_same_size) {
  fill("a", 100);
  EXPECT_TRUE(accepts(kv::put{"a", std::string(100, 'w'), {}}));
  EXPECT_FALSE(accepts(kv::put{"a", std::string(101, 'w'), {}}));
  EXPECT_FALSE(accepts(kv::put{"b", "", {}}));
  EXPECT_TRUE(accepts(txn_of({put("a", 100)})));
  EXPECT_FALSE(accepts(txn_of({put("a", 101)})));
}

TEST_F(full_memory, accepts_a_put_whose_condition_fails) {
  fill("a", 100);
  const auto at = state.store().get("a").at;
  const std::string longer(101, 'w');
  EXPECT_TRUE(accepts(kv::put{"a", longer, {kv::condition::absent, {}}}));
  EXPECT_TRUE(accepts(kv::put{"a", longer, {kv::condition::matches, revision{at.value + 1}}}));
  EXPECT_FALSE(accepts(kv::put{"a", longer, {kv::condition::matches, at}}));
  EXPECT_FALSE(accepts(kv::put{"b", longer, {kv::condition::absent, {}}}));
}

TEST_F(full_memory, accepts_a_transaction_that_frees_as_much_as_it_adds) {
  fill("old", 1'000);
  EXPECT_TRUE(accepts(txn_of({erase("old"), put("new", 1'000)})));
  EXPECT_TRUE(accepts(txn_of({put("new", 1'000), erase("old")})));
  EXPECT_FALSE(accepts(txn_of({erase("old"), put("new", 1'001)})));
  EXPECT_FALSE(accepts(txn_of({erase("absent"), put("new", 0)})));
}

TEST_F(full_memory, counts_the_per_key_overhead) {
  fill("a", 1'000);
  // Two keys take 300 bytes more than one, and all else counts twice.
  EXPECT_TRUE(accepts(txn_of({erase("a"), put("b", 849), put("c", 0)})));
  EXPECT_FALSE(accepts(txn_of({erase("a"), put("b", 850), put("c", 0)})));
}

TEST_F(full_memory, offsets_a_growing_value_against_a_shrinking_value) {
  fill("a", 100);
  fill("b", 100);
  EXPECT_TRUE(accepts(txn_of({put("a", 90), put("b", 110)})));
  EXPECT_FALSE(accepts(txn_of({put("a", 90), put("b", 111)})));
}

TEST_F(full_memory, counts_only_the_selected_branch) {
  fill("a", 100);
  EXPECT_FALSE(accepts(kv::txn{{{{key_exists("a")}, {put("b", 1)}, {}}}}));
  EXPECT_TRUE(accepts(kv::txn{{{{key_exists("b")}, {put("b", 1)}, {}}}}));
  EXPECT_TRUE(accepts(kv::txn{{{{key_exists("a")}, {erase("a")}, {put("b", 1)}}}}));
  EXPECT_FALSE(accepts(kv::txn{{{{key_exists("b")}, {erase("a")}, {put("b", 1)}}}}));
}

TEST_F(full_memory, adds_up_the_blocks_of_a_transaction) {
  fill("old", 1'000);
  const auto nested = [](std::size_t bytes, const std::string& needed) {
    const kv::txn_block outer{{}, {erase("old"), kv::block_step{1}}, {}};
    return kv::txn{{outer, {{key_exists(needed)}, {put("new", bytes)}, {}}}};
  };
  EXPECT_TRUE(accepts(nested(1'000, "old")));
  EXPECT_FALSE(accepts(nested(1'001, "old")));
  EXPECT_TRUE(accepts(nested(1'001, "absent")));
}

TEST_F(full_memory, counts_a_key_once_that_is_erased_twice) {
  fill("a", 1'000);
  fill("b", 1'000);
  EXPECT_FALSE(accepts(txn_of({erase("a"), erase("a"), put("c", 1'001)})));
  EXPECT_FALSE(
    accepts(txn_of({erase_range("a", "c"), erase_range("a", "b"), erase("b"), put("c", 2'152)})));
  EXPECT_TRUE(
    accepts(txn_of({erase_range("a", "c"), erase_range("a", "b"), erase("b"), put("c", 2'151)})));
  EXPECT_TRUE(accepts(txn_of({erase("b"), erase_range("", "c"), put("c", 2'151)})));
}

TEST_F(full_memory, counts_ranges_without_an_end) {
  fill("b", 1'000);
  fill("c", 1'000);
  EXPECT_TRUE(accepts(txn_of({erase_range("b", ""), erase_range("c", ""), put("a", 2'151)})));
  EXPECT_FALSE(accepts(txn_of({erase_range("b", ""), erase_range("c", ""), put("a", 2'152)})));
  EXPECT_FALSE(accepts(txn_of({erase_range("c", "b"), put("a", 0)}))) << "nothing lies in it";
}

TEST_F(full_memory, lets_a_failing_transaction_report_its_own_error) {
  auto lost = put("a", 1);
  std::get<kv::put_step>(lost).lease = lease_id{7};
  ASSERT_TRUE(accepts(txn_of({lost})));
  const auto said = std::get<kv::change_result>(apply(command(txn_of({lost}))));
  EXPECT_EQ(said.outcome, errc::lease_unknown);
}

TEST_F(full_memory, drains_by_transactions_that_erase_two_keys_and_put_one) {
  constexpr std::uint64_t limit = 100'000;
  int last = 0;
  const auto next = [&last] { return "k" + std::to_string(1'000 + last++); };
  while (used_bytes() < limit + 10'000) // Models writes in flight when the limit was hit.
    fill(next(), 1'000);
  const auto before = state.store().size();
  std::size_t rounds = 0;
  for (int first = 1'000; !accepts(txn_of({put("more", 1'000)}), limit); first += 2, ++rounds) {
    ASSERT_LT(rounds, before);
    auto move = txn_of({erase("k" + std::to_string(first)), erase("k" + std::to_string(first + 1)),
                        put(next(), 1'000)});
    ASSERT_TRUE(accepts(move, limit));
    apply(command(std::move(move)));
  }
  EXPECT_GT(rounds, 0U);
  EXPECT_EQ(state.store().size(), before - rounds);
}

TEST_F(full_memory, has_a_reserve_for_internal_keys) {
  const auto internal_key = std::string{kv::internal_keys_v1_prefix} + 'a';
  fill("old", limits::value_bytes_max);
  fill("other", limits::value_bytes_max);
  const auto limit = used_bytes() - limits::internal_keys_memory_bytes_min; // The reserve is just
                                                                            // used up.
  EXPECT_TRUE(accepts(kv::put{internal_key, "v", {}}, limit + 1));
  EXPECT_TRUE(accepts(txn_of({put(internal_key, 1)}), limit + 1));
  EXPECT_FALSE(accepts(kv::put{internal_key, "v", {}}, limit));
  EXPECT_FALSE(accepts(txn_of({put(internal_key, 1)}), limit));
  EXPECT_TRUE(accepts(txn_of({erase("old"), put(internal_key, 1)}), limit)) << "as for any key";
}

TEST_F(full_memory, denies_the_reserve_to_user_keys) {
  const auto internal_key = std::string{kv::internal_keys_v1_prefix} + 'a';
  EXPECT_TRUE(accepts(txn_of({put(internal_key, 1), put("_quorate/2/a", 1)})));
  EXPECT_FALSE(accepts(txn_of({put(internal_key, 1), put("a", 1)})));
  EXPECT_FALSE(accepts(txn_of({put("_quorate", 1)})));
  EXPECT_FALSE(accepts(kv::put{"_quorat/1/a", "", {}}));
}

TEST_F(full_memory, refuses_every_growing_put_far_above_the_limit) {
  const auto limit = used_bytes();
  int last = 0;
  const auto swap = [] { return txn_of({erase("k0"), put("new", 1'000)}); };
  while (used_bytes() < limit + limits::memory_overshoot_bytes_max) {
    if (last > 0) {
      ASSERT_TRUE(accepts(swap(), limit));
    }
    fill("k" + std::to_string(last++), limits::value_bytes_max);
  }
  EXPECT_FALSE(accepts(swap(), limit)) << "others that are under way may erase the same key";
  EXPECT_TRUE(accepts(txn_of({erase("k0"), put("k1", limits::value_bytes_max)}), limit));
  EXPECT_TRUE(accepts(txn_of({erase("k0")}), limit));
}

TEST(internal_keys_reserve, scales_with_the_limit_from_4_mib) {
  constexpr std::uint64_t mib = 1 << 20;
  EXPECT_EQ(internal_keys_reserve_bytes(16 * mib), 4 * mib);
  EXPECT_EQ(internal_keys_reserve_bytes(256 * mib), 4 * mib);
  EXPECT_EQ(internal_keys_reserve_bytes(1'024 * mib), 16 * mib);
}

} // namespace

} // namespace quorate::machine
