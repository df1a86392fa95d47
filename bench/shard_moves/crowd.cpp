#include "bench/shard_moves/crowd.hpp"

#include "quorate/local_cluster.hpp"
#include "quorate/shards.hpp"
#include "bench/own_process.hpp"

#include <unistd.h>

#include <atomic>
#include <chrono>
#include <fstream>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace quorate::bench {

namespace {

using namespace std::chrono_literals;
using clock = std::chrono::steady_clock;

constexpr std::uint32_t shard_count = 4'096;

std::uint64_t resident_bytes() {
  std::ifstream from{"/proc/self/statm"};
  std::uint64_t total = 0;
  std::uint64_t resident = 0;
  from >> total >> resident;
  return resident * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

double ms_since(clock::time_point from) {
  return std::chrono::duration<double, std::milli>(clock::now() - from).count();
}

class process_group {
public:
  process_group() : cluster_(start_cluster()) {
    // nop
  }
  ~process_group() {
    cluster_ = {}; // Stop the cluster first, to skip the graceful hand-offs.
  }
  process_group(const process_group&) = delete;
  process_group& operator=(const process_group&) = delete;

  void add_process() {
    shards_options options;
    options.count = shard_count;
    const shard_callbacks counted{[this](const shard&) { ++owned_shards_, ++shard_move_count_; },
                                  [this](const shard&) { --owned_shards_; }};
    auto joined = shards::join(cluster_->client(), "crowd", counted, options);
    if (!joined)
      throw std::runtime_error{to_string(joined.error())};
    participants_.push_back(std::move(*joined));
  }

  /// Waits until every shard has an owner and the newest process has its share.
  void wait_until_balanced() {
    const auto until = clock::now() + 2min;
    const auto part = shard_count / participants_.size();
    while (owned_shards_ != shard_count || participants_.back().owned().size() < part) {
      if (clock::now() > until)
        throw std::runtime_error{"not all shards come to a process"};
      std::this_thread::sleep_for(1ms);
    }
  }

  std::uint64_t shard_move_count() const {
    return shard_move_count_;
  }
  /// Returns the store's revision, which counts its writes.
  std::uint64_t store_revision() {
    const auto now = cluster_->client().status();
    return now ? now->current.value : 0;
  }

private:
  static std::optional<local_cluster> start_cluster() {
    local_cluster_options options;
    options.work_lease = 30s;
    options.deadline = 1min;
    auto made = local_cluster::start(options);
    if (!made)
      throw std::runtime_error{to_string(made.error())};
    return std::move(*made);
  }

  std::atomic<std::uint32_t> owned_shards_{0};
  std::atomic<std::uint64_t> shard_move_count_{0};
  std::optional<local_cluster> cluster_;
  std::vector<shards> participants_;
};

double idle_cpu_percent() {
  std::this_thread::sleep_for(1s);
  const auto before = cpu_seconds();
  std::this_thread::sleep_for(3s);
  return (cpu_seconds() - before) * 100 / 3;
}

} // namespace

nlohmann::ordered_json measure_many_processes(std::uint32_t processes) {
  process_group group;
  const auto idle_without = idle_cpu_percent();
  group.add_process();
  group.wait_until_balanced();
  const auto idle_with_one = idle_cpu_percent();
  const auto memory = resident_bytes();
  const auto cpu = cpu_seconds();
  const auto from = clock::now();
  for (std::uint32_t i = 1; i < processes; ++i)
    group.add_process();
  group.wait_until_balanced();
  nlohmann::ordered_json out{
    {"processes", processes},
    {"seconds", ms_since(from) / 1'000},
    {"cpu_ms_each", (cpu_seconds() - cpu) * 1'000 / processes},
    {"bytes_each", static_cast<double>(resident_bytes() - memory) / processes}};

  out["idle_cpu_percent"] = {idle_without, idle_with_one, idle_cpu_percent()};

  const auto moves = group.shard_move_count();
  const auto changes = group.store_revision();
  const auto one_cpu = cpu_seconds();
  const auto join_start = clock::now();
  group.add_process();
  group.wait_until_balanced();
  out["one_more_ms"] = ms_since(join_start);
  out["one_more_cpu_ms"] = (cpu_seconds() - one_cpu) * 1'000;
  out["one_more_moves"] = group.shard_move_count() - moves;
  out["one_more_changes"] = group.store_revision() - changes;
  return out;
}

} // namespace quorate::bench
