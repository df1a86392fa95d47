#include "tests/jobs/queue_play.hpp"

#include "runtime/jobs/queue_worker.hpp"
#include "runtime/work/shard_of.hpp"
#include "tests/jobs/queue_checks.hpp"
#include "tests/work/world.hpp"

#include <algorithm>

namespace quorate::jobs {

namespace {

/// Lies between leases, which take 3 s in that world.
constexpr std::uint64_t pause_ms_max = 8'000;
constexpr int job_count = 150;

work::world_options options_for(std::uint64_t seed) {
  work::world_options out;
  out.shards = shards_of_queue;
  out.jobs_at_a_time = 1 + seed % 4;
  out.value_of_jobs = "x";
  out.lost_percent = seed % 4 * 2;
  out.job_fail_percent = seed % 3 * 10;
  return out;
}

class play {
public:
  play(std::uint64_t seed) : all_(seed, options_for(seed)) {
    // nop
  }

  std::vector<std::string> run() {
    for (const auto* name : {"p1", "p2", "p3"})
      all_.start(name);
    add_schedule();
    for (int i = 0; i < job_count; ++i) {
      add("job" + std::to_string(i));
      all_.run_for(all_.draw().between(1, 120));
      if (all_.draw().chance(8))
        strike("p" + std::to_string(all_.draw().between(1, 3)));
    }
    end_schedule();
    all_.calm_down();
    if (!all_.has("p1"))
      all_.start("p1");
    if (!all_.run_until([&] { return count(keys_.all()) == 0; }, 60'000))
      wrong_.push_back("some jobs are never done: " + all_.keys());
    auto out = faults_in(all_.store(), "jobs");
    out.insert(out.end(), wrong_.begin(), wrong_.end());
    return out;
  }

private:
  void add(const std::string& name) {
    job_record what{0, 0, 0, "x"};
    what.priority = static_cast<std::int32_t>(all_.draw().below(3));
    if (all_.draw().chance(10))
      what.due_ms = all_.now_ms() + all_.draw().below(2'000);
    all_.store().apply(
      kv::put{keys_.waiting(work::shard_of(name, shards_of_queue), name), to_text(what), {}});
  }

  std::string schedule() const {
    return keys_.timer(work::shard_of("tick", shards_of_queue), "tick");
  }
  void add_schedule() {
    const timer_record what{all_.now_ms() + 1'000, "all every 1s", 0, "x"};
    all_.store().apply(kv::put{schedule(), to_text(what), {}});
  }
  void end_schedule() {
    all_.store().apply(kv::erase{schedule(), {}});
  }

  std::uint64_t count(const kv::key_range& keys) {
    kv::range_query what;
    what.keys = keys;
    const auto found = all_.store().range(what);
    return found ? found->records.size() : 0;
  }

  void strike(const std::string& name) {
    if (!all_.has(name)) {
      all_.start(name);
      return;
    }
    switch (all_.draw().below(4)) {
    case 0:
      return all_.kill(name);
    case 1:
      return all_.at(name).freeze(all_.draw().between(100, pause_ms_max));
    case 2:
      return all_.at(name).cut_off(all_.draw().between(100, pause_ms_max));
    default:
      return retire(name);
    }
  }

  /// As a process ends in order: it leaves no claim behind.
  void retire(const std::string& name) {
    auto& one = all_.at(name);
    one.end_jobs();
    if (!all_.run_until([&] { return one.worker()->is_drained(); }, 60'000)) {
      wrong_.push_back(name + " can't end its jobs");
      return;
    }
    kv::range_query what;
    what.keys = keys_.claims();
    const auto claims = all_.store().range(what);
    const auto lease = one.work().entry().lease(all_.now_ms());
    for (const auto& each : claims->records)
      if (lease && each.lease == lease)
        wrong_.push_back(name + " has ended its jobs, and still claims " + each.key);
    all_.kill(name);
  }

  work::world all_;
  const queue_keys keys_{"jobs"};
  std::vector<std::string> wrong_;
};

} // namespace

std::vector<std::string> play_queue(std::uint64_t seed) {
  return play{seed}.run();
}

} // namespace quorate::jobs
