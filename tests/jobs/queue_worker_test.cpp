// Queues of several processes on one store: no job is lost, and none is recorded twice, whatever
// befalls those who do them.
#include "runtime/jobs/queue_worker.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "runtime/work/shard_of.hpp"
#include "tests/base/seeds.hpp"
#include "tests/work/world.hpp"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>

namespace quorate::jobs {
namespace {

work::world_options three_at_a_time() {
  work::world_options out;
  out.shards = shards_of_queue;
  out.jobs_at_a_time = 3;
  out.value_of_jobs = "x";
  return out;
}

class a_queue : public ::testing::TestWithParam<std::uint64_t> {
protected:
  void add(work::world& to, const std::string& name, job_record what = {0, 0, 0, "x"}) {
    const auto shard = work::shard_of(name, shards_of_queue);
    to.store().apply(kv::put{keys_.waiting(shard, name), to_text(what), {}});
    names_.push_back(name);
  }

  bool are_all_done(const work::world& in) const {
    for (const auto& name : names_)
      if (!const_cast<work::world&>(in).store().get(keys_.done(name)).value)
        return false;
    return true;
  }

  static std::uint64_t times_written(work::world& in, const std::string& key) {
    kv::range_query what;
    what.keys = kv::only(key);
    const auto found = in.store().range(what);
    return found && !found->records.empty() ? found->records.front().version : 0;
  }

  queue_keys keys_{"jobs"};
  std::vector<std::string> names_;
};

TEST_P(a_queue, keeps_the_name_of_a_job_for_ten_minutes_after_it_was_done) {
  work::world all{GetParam(), three_at_a_time()};
  all.start("p1");
  add(all, "first");
  ASSERT_TRUE(all.run_until([&] { return are_all_done(all); }, 10'000));
  all.run_for(50'000);
  add(all, "later");
  ASSERT_TRUE(all.run_until([&] { return are_all_done(all); }, 10'000));
  const auto lease = all.store().find_keyed(keys_.done("later"))->second.now.lease;
  ASSERT_EQ(lease, all.store().find_keyed(keys_.done("first"))->second.now.lease);
  EXPECT_GE(all.store().leases().find(lease)->ttl_ms, 50'000U + 600'000U);
}

TEST_P(a_queue, loses_no_job_and_records_none_twice) {
  auto how = three_at_a_time();
  how.lost_percent = GetParam() % 4;
  how.job_fail_percent = GetParam() % 3 * 10;
  work::world all{GetParam(), how};
  for (const auto* name : {"p1", "p2", "p3"})
    all.start(name);
  for (int i = 0; i < 200; ++i) {
    add(all, "job" + std::to_string(i));
    all.run_for(all.draw().between(1, 60));
    if (!all.draw().chance(5))
      continue;
    const auto name = "p" + std::to_string(all.draw().between(1, 3));
    if (!all.has(name)) {
      all.start(name);
    } else if (all.draw().chance(50)) {
      all.kill(name);
    } else if (all.draw().chance(50)) {
      all.at(name).freeze(all.draw().between(100, 8'000));
    } else {
      all.at(name).cut_off(all.draw().between(100, 8'000));
    }
  }
  all.calm_down();
  if (!all.has("p1"))
    all.start("p1");
  EXPECT_TRUE(all.run_until([&] { return are_all_done(all); }, 60'000)) << all.keys();
  for (const auto& name : names_) {
    EXPECT_EQ(times_written(all, keys_.done(name)), 1U) << name;
    EXPECT_FALSE(all.store().get(keys_.waiting(work::shard_of(name, shards_of_queue), name)).value)
      << name;
  }
}

TEST_P(a_queue, has_a_job_for_each_turn_of_a_schedule) {
  auto how = three_at_a_time();
  how.lost_percent = GetParam() % 4;
  work::world all{GetParam(), how};
  for (const auto* name : {"p1", "p2"})
    all.start(name);
  const auto first = all.now_ms() + 1'000;
  const auto key = keys_.timer(work::shard_of("tick", shards_of_queue), "tick");
  all.store().apply(kv::put{key, to_text(timer_record{first, "all every 1s", 0, "x"}), {}});
  for (int i = 0; i < 30; ++i) {
    all.run_for(1'000);
    if (!all.draw().chance(20))
      continue;
    const auto name = "p" + std::to_string(all.draw().between(1, 2));
    if (all.has(name))
      all.kill(name);
    else
      all.start(name);
  }
  all.calm_down();
  if (!all.has("p1"))
    all.start("p1");
  all.run_for(20'000);
  for (int i = 0; i < 30; ++i)
    names_.push_back(job_of_turn("tick", first + 1'000 * static_cast<std::uint64_t>(i)));
  EXPECT_TRUE(are_all_done(all)) << all.keys();
  for (const auto& name : names_)
    EXPECT_EQ(times_written(all, keys_.done(name)), 1U) << name;
}

TEST(a_long_job, leaves_the_others_to_whoever_is_free) {
  auto how = three_at_a_time();
  how.jobs_at_a_time = 1;
  work::world all{7, how};
  all.start("p1");
  ASSERT_TRUE(all.run_until([&] { return all.is_settled(); }, 10'000));
  const queue_keys keys{"jobs"};
  const auto add = [&](const std::string& name) {
    all.store().apply(kv::put{keys.waiting(work::shard_of(name, shards_of_queue), name),
                              to_text(job_record{0, 0, 0, "x"}),
                              {}});
  };
  all.take_for(60'000); // A minute for each job.
  add("first");
  ASSERT_TRUE(all.run_until([&] { return all.job_runs().count("first") != 0; }, 1'000));
  all.take_for(1);
  add("second");
  all.run_for(300);
  EXPECT_EQ(all.job_runs().count("second"), 0U);
  work::process& free = all.start("p2", 0); // It holds no shard.
  static_cast<void>(free);
  EXPECT_TRUE(all.run_until([&] { return all.job_runs().count("second") != 0; }, 2'000))
    << all.keys();
}

INSTANTIATE_TEST_SUITE_P(with_faults, a_queue,
                         ::testing::Range<std::uint64_t>(1, 1 + base::scaled(399)));

} // namespace
} // namespace quorate::jobs
