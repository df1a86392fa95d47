// What becomes of shards when processes come, go, die, stand still and are cut off.
#include "tests/base/seeds.hpp"
#include "tests/sharding/world.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>

namespace quorate::sharding {
namespace {

class some_processes : public ::testing::Test {
protected:
  void start(int count) {
    for (int i = 1; i <= count; ++i)
      world_.start("p" + std::to_string(i));
    ASSERT_TRUE(world_.run_until([this] { return world_.is_settled(); }, 10'000));
    world_.run_for(100);
  }

  world world_{1, {}};
};

TEST_F(some_processes, share_the_shards_equally) {
  start(3);
}

TEST_F(some_processes, do_nothing_when_nothing_happens) {
  start(3);
  const auto before = world_.begins();
  const auto requests = world_.at("p1").requests();
  world_.run_for(60'000);
  EXPECT_EQ(world_.begins(), before);
  EXPECT_LE(world_.at("p1").requests() - requests, 61U + 20U)
    << "only the renewals of the lease, and one check of the presence entry per TTL";
}

TEST_F(some_processes, take_over_within_milliseconds_what_one_gives_back) {
  start(3);
  world_.at("p2").drain();
  const auto took = world_.run_until(
    [this] { return world_.at("p1").begun().size() + world_.at("p3").begun().size() == 16; },
    5'000);
  ASSERT_TRUE(took);
  EXPECT_LE(*took, 30U);
  EXPECT_TRUE(world_.run_until([this] { return world_.at("p2").is_drained(); }, 100));
}

/// One of them plans.
TEST(three_processes, take_over_as_soon_from_each_of_them) {
  for (const auto* name : {"p1", "p2", "p3"}) {
    world all{1, {}};
    for (const auto* each : {"p1", "p2", "p3"})
      all.start(each);
    ASSERT_TRUE(all.run_until([&all] { return all.is_settled(); }, 10'000));
    all.run_for(1'000);
    auto& ends = all.at(name);
    ends.drain();
    const auto took = all.run_until([&all] { return all.is_settled(); }, 5'000);
    ASSERT_TRUE(took);
    EXPECT_LE(*took, 20U) << name;
    EXPECT_TRUE(all.run_until([&ends] { return ends.is_drained(); }, 100));
  }
}

TEST_F(some_processes, take_over_what_a_dead_one_had_when_its_lease_ends) {
  start(3);
  const auto had = world_.at("p2").begun().size();
  const auto before = world_.begins();
  world_.kill("p2");
  ASSERT_TRUE(world_.run_until([this] { return world_.is_settled(); }, 3'150));
  EXPECT_EQ(world_.begins() - before, had);
}

TEST_F(some_processes, survive_the_one_that_plans) {
  start(3);
  world_.kill("p1");
  ASSERT_TRUE(world_.run_until([this] { return world_.is_settled(); }, 3'250));
}

TEST_F(some_processes, leave_its_shards_to_one_that_is_back_when_its_lease_ends) {
  start(3);
  const auto had = world_.at("p2").begun();
  const auto before = world_.begins();
  world_.kill("p2");
  world_.run_for(500);
  world_.start("p2");
  ASSERT_TRUE(world_.run_until([this] { return world_.is_settled(); }, 5'000));
  world_.run_for(3'000);
  EXPECT_EQ(world_.begins() - before, had.size());
  for (const auto& [number, x] : had)
    EXPECT_EQ(world_.at("p2").begun().count(number), 1U);
}

TEST_F(some_processes, give_little_to_one_that_dies_again_and_again) {
  start(3);
  world_.kill("p2");
  std::size_t got = 0;
  for (int life = 0; life < 20; ++life) {
    world_.start("p2");
    world_.run_for(1'000);
    got += world_.at("p2").begun().empty() ? 0 : 1;
    world_.kill("p2");
    world_.run_for(5'000);
  }
  EXPECT_LE(got, 5U);
}

TEST_F(some_processes, come_back_after_standing_still_for_longer_than_their_lease) {
  start(3);
  world_.at("p2").freeze(20'000);
  ASSERT_TRUE(world_.run_until(
    [this] { return world_.at("p1").begun().size() + world_.at("p3").begun().size() == 16; },
    3'150));
  world_.run_for(20'000);
  EXPECT_TRUE(world_.is_settled());
}

TEST_F(some_processes, refuse_one_that_wants_another_count) {
  start(2);
  world other{2, {}};
  shard_options how;
  how.name = "jobs";
  how.count = 8;
  shard_owner wrong{how, "p9"};
  wrong.on_lease(lease_id{5}, name_state::registered, 0);
  const auto wish = wrong.next_request(0);
  ASSERT_TRUE(wish);
  world_.store().execute(kv::lease_grant{lease_id{5}, 9'000});
  wrong.on_reply(
    kv::store_reply{world_.store().execute(kv::change{std::get<kv::change>(wish->content)})}, 0);
  EXPECT_EQ(to_string(wrong.refusal()),
            "invalid_argument: The processes of 'jobs' share 16 shards, but this process "
            "requests 8. All processes need the same count; to change it, stop all of them first.");
}

/// What the others do for it doesn't grow with them.
TEST(a_thousand_processes, hardly_notice_one_more) {
  world_options how;
  how.shards = 4'096;
  how.ttl_ms = 60'000;
  world all{1, how};
  for (int i = 0; i < 1'000; ++i)
    all.start("p" + std::to_string(i));
  for (int i = 0; i < 50 && !all.is_settled(); ++i)
    all.run_for(100);
  ASSERT_TRUE(all.is_settled());
  const auto asked = all.requests();
  const auto begun = all.begins();
  const auto sent = all.bytes();
  const auto& late = all.start("late");
  const auto took = all.run_until([&late] { return late.begun().size() == 4; }, 1'000);
  ASSERT_TRUE(took);
  EXPECT_LE(*took, 300U) << "a quarter of a second in which others may join, too";
  EXPECT_EQ(all.begins() - begun, 4U);
  EXPECT_LE(all.requests() - asked, 20U);
  EXPECT_LE(all.bytes() - sent, 20'000U);
  RecordProperty("bytes", std::to_string(all.bytes() - sent));
}

/// The next request of a process without others.
store_response refused_at(process_entry& x, errc why) {
  EXPECT_TRUE(x.next_request(0));
  return make_error(why);
}

/// With thousands of processes, all of them take their shards while one plans.
TEST(a_plan, is_not_made_anew_for_shards_that_are_taken) {
  using change = client_side::range_cache::change;
  const shard_keys keys{"jobs"};
  const auto record = [](const std::string& key, std::string_view value, revision at) {
    kv::record out;
    out.key = key;
    out.value = shared_bytes{std::string{value}};
    out.created = out.modified = at;
    return change{key, out};
  };
  shard_coordinator x{"jobs", 1, "p1", revision{1}};
  x.on_change({record(keys.member("p1"), "1 - ", revision{1})}, revision{1}, 10);
  ASSERT_TRUE(x.next_request(10));
  kv::change_result done;
  done.at_revision = revision{2};
  done.results.blocks.resize(1);
  done.results.blocks.front().succeeded = true;
  x.on_reply(kv::store_reply{done}, 11);
  x.on_change(
    {record(keys.step(), "1", revision{2}), record(keys.assigned("p1", 0), "", revision{2})},
    revision{2}, 12);
  EXPECT_FALSE(x.next_request(12));
  x.on_change({record(keys.held(0), "p1", revision{3})}, revision{3}, 13);
  EXPECT_GT(x.due_ms(), 13U);
  x.on_change({change{keys.held(0), std::nullopt}}, revision{4}, 14);
  EXPECT_LE(x.due_ms(), 14U);
}

TEST(a_process, says_why_the_cluster_refuses_it) {
  process_entry late{{"p1"}, base::random{1}};
  late.on_reply(refused_at(late, errc::deadline_exceeded), 0);
  EXPECT_TRUE(is_transient(late.failure().code));
  process_entry refused{{"p1"}, base::random{1}};
  refused.on_reply(refused_at(refused, errc::feature_level_too_low), 0);
  EXPECT_EQ(refused.failure().code, errc::feature_level_too_low);
  EXPECT_FALSE(is_transient(refused.failure().code));
  refused.leave();
  EXPECT_TRUE(refused.has_left()) << "there is no lease that it could end";
}

TEST(a_process_without_a_lease, sleeps_although_its_last_request_has_failed) {
  shard_owner holder{{}, "p1"};
  holder.on_lease(lease_id{5}, name_state::registered, 0);
  ASSERT_TRUE(holder.next_request(0));
  holder.on_reply(make_error(errc::outcome_unknown), 0);
  holder.on_lease({}, name_state::unknown, 10);
  const auto due = holder.due_ms();
  EXPECT_FALSE(holder.next_request(due));
  EXPECT_EQ(holder.due_ms(), never);
}

/// Everything at once, and then peace: then each shard has one holder again.
TEST(shards, have_one_holder_whatever_happens) {
  for (std::uint64_t seed = 1; seed <= base::scaled(500); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    base::random draw{seed};
    world_options how;
    how.shards = static_cast<std::uint32_t>(draw.between(1, 40));
    how.lost_percent = draw.below(6);
    how.users = {draw.below(50), draw.below(3), draw.below(3)};
    world all{seed, how};
    const auto name = [&draw] { return "p" + std::to_string(draw.between(1, 6)); };
    for (int step = 0; step < 60; ++step) {
      const auto who = name();
      if (!all.has(who))
        all.start(who);
      else if (draw.chance(20))
        all.kill(who);
      else if (draw.chance(20))
        all.at(who).drain();
      else if (draw.chance(20))
        all.at(who).freeze(draw.below(8'000));
      else if (draw.chance(20))
        all.at(who).cut_off(draw.below(8'000));
      all.run_for(draw.below(1'500));
    }
    for (const auto& each : all.names())
      if (draw.chance(30))
        all.kill(each);
    all.start("last");
    all.calm_down();
    EXPECT_TRUE(all.run_until([&all] { return all.is_settled(); }, 1'000'000)) << all.keys();
    all.run_for(20'000); // Whoever stands still loses its lease first.
    const auto before = all.begins();
    all.run_for(100'000);
    EXPECT_TRUE(all.is_settled()) << all.keys();
    EXPECT_EQ(all.begins(), before) << "nothing moves in peace" << all.keys();
    if (::testing::Test::HasFailure())
      return;
  }
}

} // namespace
} // namespace quorate::sharding
