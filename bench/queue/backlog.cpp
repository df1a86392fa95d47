#include "bench/queue/backlog.hpp"

#include "quorate/local_cluster.hpp"
#include "quorate/queue.hpp"
#include "bench/own_process.hpp"
#include "bench/queue/adding.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <mutex>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>

namespace quorate::bench {

namespace {

using namespace std::chrono_literals;
using clock = std::chrono::steady_clock;

constexpr std::size_t timed_job_count = 300; ///< Number of jobs that are run sequentially and
                                             ///< timed.

std::uint64_t memory_in_use() {
  std::ifstream from{"/proc/self/statm"};
  std::uint64_t total = 0;
  std::uint64_t resident = 0;
  from >> total >> resident;
  return resident * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

/// Admits a given number of jobs and blocks the next job until more are admitted.
class job_gate {
public:
  void wait_for_admission() {
    std::unique_lock lock{mutex_};
    ++arrived_jobs_;
    changed_.notify_all();
    changed_.wait(lock, [this] { return arrived_jobs_ <= admitted_jobs_; });
  }
  /// Admits `count` more jobs, and returns when the following job is blocked.
  void admit_jobs(std::size_t count) {
    std::unique_lock lock{mutex_};
    admitted_jobs_ += count;
    changed_.notify_all();
    if (!changed_.wait_for(lock, 5min, [this] { return arrived_jobs_ > admitted_jobs_; }))
      throw std::runtime_error{"jobs wait, and none is done"};
  }

  void open_permanently() {
    const std::lock_guard guard{mutex_};
    admitted_jobs_ = SIZE_MAX;
    changed_.notify_all();
  }

private:
  std::mutex mutex_; ///< Guards the members below.
  std::condition_variable changed_;
  std::size_t arrived_jobs_ = 0;
  std::size_t admitted_jobs_ = 0;
};

double measure_idle_cpu_percent() {
  std::this_thread::sleep_for(2s);
  const auto before = cpu_seconds();
  std::this_thread::sleep_for(5s);
  return (cpu_seconds() - before) * 100 / 5;
}

/// Transfers leadership, and adds to `figures` the size of the new leader's queue index and the
/// time to build that index.
void measure_index_rebuild(local_cluster& cluster, nlohmann::ordered_json& figures) {
  const auto from = clock::now();
  const auto leader = require_ok(cluster.membership().transfer_leadership()).leader;
  // Blocks until the new leader has built its queue index.
  require_ok(list_queues(cluster.client()));
  figures["election_and_index_ms"] = std::chrono::duration<double, std::milli>{clock::now() - from}
                                       .count();
  std::string name;
  for (const auto& row : require_ok(cluster.membership().nodes()).rows)
    if (row.record.id == leader)
      name = row.record.name;
  for (const auto& each : require_ok(cluster.status(name)).counters)
    if (each.name == "queue_index_bytes")
      figures["index_mb"] = static_cast<double>(each.value) / 1e6;
}

} // namespace

nlohmann::ordered_json measure_backlog(const backlog_size& size) {
  local_cluster_options options;
  options.deadline = 1min;
  auto cluster = require_ok(local_cluster::start(options));
  queue job_queue{cluster.client(), "backlog"};
  const auto without = memory_in_use();
  add_jobs(job_queue, "job", size.jobs, 1'000);
  add_daily_schedules(job_queue, size.schedules);
  const auto stored = memory_in_use();

  job_gate jobs;
  const auto from = clock::now();
  auto workers = require_ok(job_queue.work(1, [&jobs](const job&) -> result<std::string> {
    jobs.wait_for_admission();
    return "";
  }));
  jobs.admit_jobs(0);
  const std::chrono::duration<double, std::milli> first = clock::now() - from;
  const auto idle = measure_idle_cpu_percent();
  const auto known = memory_in_use();
  const auto cpu = cpu_seconds();
  const auto begin = clock::now();
  jobs.admit_jobs(timed_job_count);
  const std::chrono::duration<double, std::micro> took = clock::now() - begin;
  nlohmann::ordered_json out{
    {"jobs", size.jobs},
    {"timers", size.schedules},
    {"mb_in_the_store", static_cast<double>(stored - without) / 1e6},
    {"mb_at_a_worker", static_cast<double>(known - std::min(known, stored)) / 1e6},
    {"first_job_ms", first.count()},
    {"idle_cpu_percent", idle},
    {"next_job_us", took.count() / timed_job_count},
    {"next_job_cpu_us", (cpu_seconds() - cpu) * 1e6 / timed_job_count}};
  measure_index_rebuild(cluster, out);
  jobs.open_permanently();
  return out;
}

} // namespace quorate::bench
