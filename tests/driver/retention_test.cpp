// The retention of job results and idempotency keys continues across leader changes.
#include "runtime/driver/store/lease_clock.hpp"
#include "runtime/driver/store/reply_shedder.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/reply_leases.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/queues/keys.hpp"
#include "tests/base/seeds.hpp"
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

namespace quorate::driver {
namespace {

const auto retained_result = queues::queue_keys{"a/b"}.done_key("job");
const auto retained_reply = durable::set_keys{"a/b"}.key(durable::folder::reply, "entity", "id");

class retaining_cluster : public cluster {
public:
  explicit retaining_cluster(std::uint64_t seed) : cluster(seed) {
    policy.replace_after_ms = 0;
    found(3);
    const auto opened = ask<kv::reply>(leader(), kv::request{kv::open_session_request{}});
    session_ = std::get<kv::session_opened>(opened.value()).session;
  }

  lease_id lease_with(const std::vector<std::string>& keys, std::uint64_t ttl_ms) {
    const lease_id lease{sequence_ + 1};
    change(kv::lease_grant{lease, ttl_ms});
    for (const auto& key : keys)
      change(txns::single_block_txn({{}, {txns::put(key, "", lease)}, {}}));
    return lease;
  }
  /// Returns zero for an expired lease.
  std::uint64_t ttl_of(lease_id lease) const {
    const auto* found = world.log().state().store().leases().find(lease);
    return found != nullptr ? found->ttl_ms : 0;
  }
  void restart_all() {
    for (std::size_t i = 0; i < world.size(); ++i)
      restart(i);
  }
  /// Ends the leadership by a transfer, a crash or a power loss, and steps the wall clocks.
  void change_leader(base::random& draw) {
    const auto old = leader();
    world.set_wall_offset(draw.below(1'000'000'000));
    if (draw.chance(40))
      ask<ops::transfer_reply>(old, ops::transfer_request{id(old), id(follower())});
    else if (draw.chance(70))
      restart(old);
    else
      restart_all();
    leader();
  }

private:
  void change(kv::change content) {
    ++sequence_;
    const auto reply = ask<kv::store_reply>(
      leader(),
      kv::store_request{kv::make_change_request({session_, sequence_, 1, std::move(content)})});
    EXPECT_TRUE(reply);
  }

  kv::session_id session_{};
  std::uint64_t sequence_ = 0;
};

TEST(retention, ends_neither_early_nor_late_under_frequent_leader_changes) {
  for (std::uint64_t seed = 1; seed <= base::scaled(30); ++seed) {
    SCOPED_TRACE(seed);
    base::random draw{seed};
    retaining_cluster c{seed};
    const auto ttl_ms = draw.between(5'000, 15'000);
    const auto earliest = c.world.now() + sim::ms(ttl_ms);
    const auto lease = c.lease_with({draw.chance(50) ? retained_result : retained_reply}, ttl_ms);
    const auto term_ms_max = draw.between(400, 3'000);
    // A leader records four fifths of its time, less a few ticks.
    for (std::uint64_t recorded_ms = 0; c.ttl_of(lease) != 0; c.change_leader(draw)) {
      ASSERT_LE(recorded_ms, ttl_ms);
      const auto term_ms = draw.between(300, term_ms_max);
      if (c.comes_true([&] { return c.ttl_of(lease) == 0; }, sim::ms(term_ms)))
        break;
      recorded_ms += term_ms * 4 / 5 - 4 * c.defaults.tick_ms;
    }
    EXPECT_GE(c.world.now(), earliest);
  }
}

TEST(retention, leaves_other_leases_their_full_ttl) {
  retaining_cluster c{1};
  const queues::queue_keys queue{"done"};
  const std::vector<lease_id> leases{
    c.lease_with({}, 5'000),
    c.lease_with({"jobs/a/done/b"}, 5'000),
    c.lease_with({queue.claim_key("done")}, 5'000),
    c.lease_with({queue.failed_key("done")}, 5'000),
    c.lease_with({retained_result, "user"}, 5'000),
    c.lease_with({"/user", retained_reply}, 5'000),
  };
  for (int i = 0; i < 5; ++i, c.restart_all())
    c.world.run_for(sim::seconds(3));
  for (const auto lease : leases)
    EXPECT_EQ(c.ttl_of(lease), 5'000U) << lease.value;
}

TEST(retention, ignores_a_jump_of_the_leaders_monotonic_clock) {
  retaining_cluster c{1};
  const auto lease = c.lease_with({retained_reply}, 60'000);
  c.world.advance_clock(c.leader(), 3'600'000);
  c.world.run_for(sim::seconds(5));
  EXPECT_GT(c.ttl_of(lease), 54'000U);
}

TEST(retention, ends_although_the_leader_pauses_again_and_again) {
  retaining_cluster c{1};
  const auto leader = c.leader();
  const auto lease = c.lease_with({retained_result}, 2'000);
  for (int pause = 0; pause < 20; ++pause) {
    c.world.advance_clock(leader, 3 * c.defaults.tick_ms);
    c.world.run_for(sim::ms(300));
  }
  ASSERT_EQ(c.leader(), leader);
  EXPECT_EQ(c.ttl_of(lease), 0U);
}

TEST(lease_checkpoints, skip_a_lease_until_its_expiry_is_scheduled_and_become_rare) {
  constexpr std::uint64_t hour_ms = 3'600'000;
  kv::leases leases;
  leases.add(lease_id{1}, 2 * hour_ms);
  leases.attach(lease_id{1}, retained_result);
  lease_clock clock;
  EXPECT_TRUE(clock.take_checkpoint(leases, 100).remaining.empty());
  clock.schedule_inherited_leases(leases);
  std::size_t count = 0;
  for (std::uint64_t now_ms = 200; now_ms < hour_ms; now_ms += 100)
    count += clock.take_checkpoint(leases, now_ms).remaining.size();
  EXPECT_GT(count, 60U);
  EXPECT_LT(count, 100U);
}

TEST(inherited_leases, keep_their_ttl_if_a_keep_alive_precedes_their_scheduling) {
  kv::leases leases;
  leases.add(lease_id{1}, 5'000);
  lease_clock clock;
  clock.start_inherited_lease_ttls(1'000);
  clock.hold(lease_id{1}, 5'000, 500, 1'010);
  EXPECT_TRUE(clock.take_expired(leases, 1, 2'000).empty());
  clock.schedule_inherited_leases(leases);
  EXPECT_TRUE(clock.take_expired(leases, 1, 5'999).empty());
  EXPECT_EQ(clock.take_expired(leases, 1, 6'000).size(), 1U);
}

TEST(lease_checkpoints, cover_many_leases_in_bounded_entries) {
  kv::leases leases;
  for (std::uint64_t id = 1; id <= 12'000; ++id) {
    leases.add(lease_id{id}, 60'000);
    leases.attach(lease_id{id}, retained_reply);
  }
  lease_clock clock;
  for (const auto expected : {5'000U, 5'000U, 2'000U, 0U}) {
    clock.schedule_inherited_leases(leases);
    EXPECT_EQ(clock.take_checkpoint(leases, 1'000).remaining.size(), expected);
  }
}

class elastic_replies : public ::testing::Test {
protected:
  static constexpr std::uint64_t minute_ms = 60'000;

  elastic_replies() {
    store_.enable_history();
  }
  /// Stores replies of 10 KB each, which count twice, under a new lease.
  void add_replies(lease_id lease, std::size_t count) {
    store_.execute(kv::change{kv::lease_grant{lease, kv::reply_leases::ttl_ms}});
    clock_.extend(lease, kv::reply_leases::ttl_ms, now_ms_);
    for (std::size_t i = 0; i < count; ++i) {
      const auto key = retained_reply + std::to_string(lease.value) + '-' + std::to_string(i);
      store_.execute(kv::change{
        txns::single_block_txn({{}, {txns::put(key, std::string(10'000, 'r'), lease)}, {}})});
    }
  }
  /// Returns the number of remaining replies.
  std::size_t pass(std::uint64_t ms, std::uint64_t used_bytes, std::uint64_t limit) {
    now_ms_ += ms;
    shedder_.step(store_, used_bytes, limit, clock_, now_ms_);
    for (const auto id : clock_.take_expired(store_.leases(), SIZE_MAX, now_ms_))
      store_.execute(kv::change{kv::lease_revocation{id}});
    return store_.size();
  }

  kv::store store_;
  lease_clock clock_;
  reply_shedder shedder_;
  std::uint64_t now_ms_ = 1;
};

TEST_F(elastic_replies, last_a_day_while_memory_allows) {
  add_replies(kv::reply_leases::make_id(1), 1);
  EXPECT_EQ(pass((24 * 60 + 10) * minute_ms, 0, 1'000'000), 1U);
  EXPECT_EQ(shedder_.retention_ms(now_ms_), 24 * 60 * minute_ms);
  EXPECT_EQ(pass(2 * minute_ms, 0, 1'000'000), 0U);
}

TEST_F(elastic_replies, shrink_to_a_sixteenth_of_the_limit_from_the_oldest) {
  add_replies(kv::reply_leases::make_id(2), 1);
  pass(60 * minute_ms, 0, 0);
  add_replies(kv::reply_leases::make_id(1), 2);
  EXPECT_EQ(pass(60 * minute_ms, 0, 16 * 50'000), 2U);
  EXPECT_EQ(shedder_.retention_ms(now_ms_) / minute_ms, 108U);
}

TEST_F(elastic_replies, yield_to_other_data_but_last_ten_minutes_after_their_last_write) {
  constexpr std::uint64_t limit = 1'000'000'000;
  add_replies(kv::reply_leases::make_id(1), 256);
  add_replies(kv::reply_leases::make_id(2), 10);
  add_replies(lease_id{3}, 1); // A service has chosen this retention.
  EXPECT_EQ(pass(12 * minute_ms, limit, limit), 267U);
  EXPECT_EQ(pass(minute_ms, limit, limit), 11U);
  EXPECT_EQ(pass(8 * minute_ms, limit, limit), 11U);
  EXPECT_EQ(pass(minute_ms, limit, limit), 1U);
}

} // namespace
} // namespace quorate::driver
