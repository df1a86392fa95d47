// shard_moves: measures how long shards have no owner after their process exits, and the cost of
// many participants. The cluster is three `quorate serve` processes with TLS and data on disk; the
// participants are its clients. The last figures come from 1,000 participants in one process.
#include "bench/benchmark_main.hpp"
#include "bench/failover/processes.hpp"
#include "bench/own_process.hpp"
#include "bench/shard_moves/crowd.hpp"
#include "bench/shard_moves/workers.hpp"

#include <nlohmann/json.hpp>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <iostream>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace quorate::bench {

namespace {

using namespace std::chrono_literals;
using nlohmann::ordered_json;
using clock = ownership_tracker::clock;

constexpr auto lease_ttl = 3s;
constexpr std::uint32_t large_shard_count = 2'048;

double ms_between(clock::time_point from, clock::time_point to) {
  return std::chrono::duration<double, std::milli>(to - from).count();
}

template <class T>
T value_or_throw(result<T> x) {
  if (!x)
    throw std::runtime_error{to_string(x.error())};
  return std::move(x).value();
}

ordered_json summarize_durations(std::string name, std::vector<double> gaps_ms) {
  std::sort(gaps_ms.begin(), gaps_ms.end());
  return {{"what", std::move(name)},
          {"repetitions", gaps_ms.size()},
          {"median_ms", (gaps_ms[(gaps_ms.size() - 1) / 2] + gaps_ms[gaps_ms.size() / 2]) / 2},
          {"min_ms", gaps_ms.front()},
          {"max_ms", gaps_ms.back()}};
}

/// A participant that can join and leave repeatedly.
class worker {
public:
  explicit worker(const remote_options& to)
    : cluster_(value_or_throw(remote_cluster::connect(to))) {
    // nop
  }

  void join(const std::string& name, std::uint32_t count) {
    shards_options options;
    options.count = count;
    shard_set_.emplace(
      value_or_throw(shards::join(cluster_.client(), name, ownership_.callbacks(), options)));
  }
  void leave() {
    shard_set_.reset();
  }
  clock::time_point wait_until_owns(std::size_t count) {
    const auto at = ownership_.wait_until_owns(count);
    if (at == clock::time_point{})
      throw std::runtime_error{"shards don't come to where they should be: "
                               + std::to_string(count)};
    return at;
  }
  clock::time_point last_release_time() const {
    return ownership_.last_release_time();
  }

private:
  remote_cluster cluster_;
  ownership_tracker ownership_;
  std::optional<shards> shard_set_;
};

/// Measures the time from a shard's release to its acquisition by the next owner.
ordered_json measure_single_handoff(const remote_options& to, int repetitions) {
  std::array<worker, 2> pair{worker{to}, worker{to}};
  std::vector<double> gaps;
  pair[0].join("one", 1);
  pair[0].wait_until_owns(1);
  for (int i = 0; i < repetitions; ++i) {
    auto& has = pair[static_cast<std::size_t>(i % 2)];
    auto& next = pair[static_cast<std::size_t>((i + 1) % 2)];
    next.join("one", 1);
    std::this_thread::sleep_for(500ms); // Let the join settle.
    has.leave();
    const auto begun = next.wait_until_owns(1);
    gaps.push_back(ms_between(has.last_release_time(), begun));
  }
  return summarize_durations("a shard that is given back has its next process", std::move(gaps));
}

/// Measures the time from a graceful leave until all of the process's shards have a new owner.
ordered_json measure_bulk_handoff(const remote_options& to, int repetitions) {
  worker stays{to};
  worker goes{to};
  std::vector<double> gaps;
  stays.join("many", large_shard_count);
  for (int i = 0; i < repetitions; ++i) {
    stays.wait_until_owns(large_shard_count);
    goes.join("many", large_shard_count);
    goes.wait_until_owns(large_shard_count / 2);
    stays.wait_until_owns(large_shard_count / 2);
    const auto from = clock::now();
    goes.leave();
    gaps.push_back(ms_between(from, stays.wait_until_owns(large_shard_count)));
  }
  return summarize_durations("1,024 shards of a process that ends have their next one",
                             std::move(gaps));
}

/// Measures put latency as the baseline: a shard move takes several sequential writes.
ordered_json measure_put(const remote_options& to) {
  auto cluster = value_or_throw(remote_cluster::connect(to));
  auto client = cluster.client();
  std::vector<double> times;
  for (int i = 0; i < 200; ++i) {
    const auto from = clock::now();
    value_or_throw(client.put("key", "value"));
    times.push_back(ms_between(from, clock::now()));
  }
  return summarize_durations("a put is done", std::move(times));
}

ordered_json measure_failover(const remote_options& to, killable_worker& child) {
  worker stays{to};
  stays.join("killed", large_shard_count);
  stays.wait_until_owns(large_shard_count);
  child.join(to, "killed", large_shard_count);
  stays.wait_until_owns(large_shard_count / 2);
  std::this_thread::sleep_for(1s);
  const auto from = clock::now();
  child.kill();
  return summarize_durations(
    "1,024 shards of a process that is killed, with a lease of 3 s, have their next one",
    {ms_between(from, stays.wait_until_owns(large_shard_count))});
}

ordered_json run_all_measurements(const std::string& quorate, int repetitions,
                                  killable_worker& child) {
  three_processes on{quorate};
  on.wait_until_whole();
  auto to = on.access();
  to.work_lease = lease_ttl;
  return {measure_put(to), measure_single_handoff(to, repetitions),
          measure_bulk_handoff(to, std::min(repetitions, 5)), measure_failover(to, child)};
}

void print_summary(const ordered_json& x) {
  std::cout << x["what"].get<std::string>() << " after " << x["median_ms"].get<double>()
            << " ms in the median, " << x["min_ms"].get<double>() << " to "
            << x["max_ms"].get<double>() << " ms, of " << x["repetitions"].get<int>() << std::endl;
}

int run(const std::string& quorate, int repetitions, std::uint32_t processes, bool json) {
  const auto many_processes = in_own_process([&] { return measure_many_processes(processes); });
  killable_worker child;
  const auto moves = run_all_measurements(quorate, repetitions, child);
  if (json) {
    std::cout << ordered_json{{"moves", moves}, {"crowd", many_processes}}.dump(2) << '\n';
    return 0;
  }
  for (const auto& each : moves)
    print_summary(each);
  for (const auto& [name, value] : many_processes.items())
    std::cout << name << ": " << value << '\n';
  return 0;
}

} // namespace

} // namespace quorate::bench

int main(int argc, char** argv) {
  using namespace quorate::bench;
  po::options_description known{"shard_moves [OPTIONS]"};
  auto add = known.add_options();
  add("quorate", po::value<std::string>()->default_value("build/release/apps/quorate/quorate"),
      "the command");
  add("repetitions", po::value<int>()->default_value(20), "1 to 1,000");
  add("processes", po::value<std::uint32_t>()->default_value(1'000),
      "that share 4,096 shards; 2 to 4,000");
  add("json", "for programs");
  return benchmark_main(argc, argv, known, [](const po::variables_map& given) {
    const auto repetitions = option_within(given, "repetitions", 1, 1'000);
    const auto process_count = option_within<std::uint32_t>(given, "processes", 2, 4'000);
    return run(command_path(given), repetitions, process_count, given.count("json") != 0);
  });
}
