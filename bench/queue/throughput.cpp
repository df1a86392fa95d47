#include "bench/queue/throughput.hpp"

#include "quorate/node.hpp"
#include "quorate/queue.hpp"
#include "bench/cluster_files.hpp"
#include "bench/own_process.hpp"
#include "bench/queue/adding.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <functional>
#include <future>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

namespace quorate::bench {

namespace {

using namespace std::chrono_literals;
using clock = std::chrono::steady_clock;

constexpr std::size_t process_count = 3;
constexpr const char* start_signal_key = "begins";
constexpr const char* queue_name = "jobs";

/// A process with its node and its workers.
class worker_process {
public:
  explicit worker_process(const node_options& options) : node_(require_ok(node::start(options))) {
    if (const auto joined = node_.wait_until_joined(1min); !joined)
      throw std::runtime_error{to_string(joined.error())};
  }

  void start_workers(const job_load& load) {
    workers_ = std::make_unique<queue_workers>(require_ok(queue{node_.client(), queue_name}.work(
      load.in_flight * load.batch_size, [](const job&) -> result<std::string> { return "done"; })));
  }
  void enqueue_jobs(const job_load& load) {
    queue jobs{node_.client(), queue_name};
    const auto name = std::to_string(::getpid()) + '.';
    if (load.batch_size == 1)
      add_jobs(jobs, name, load.jobs, load.in_flight);
    else
      add_job_batches(jobs, name, load.jobs, load.batch_size, load.in_flight);
  }
  quorate::client client() {
    return node_.client();
  }
  node_status status() {
    return require_ok(node_.status());
  }

private:
  node node_;
  std::unique_ptr<queue_workers> workers_;
};

/// Runs a child process, which adds its share of the jobs once `start_signal_key` is written.
[[noreturn]] void run_child_worker(const node_options& options, const job_load& load) {
  worker_process self{options};
  auto client = self.client();
  auto starts = require_ok(client.watch(only(start_signal_key)));
  self.start_workers(load);
  require_ok(client.put("ready/" + options.name, ""));
  require_ok(starts.next());
  self.enqueue_jobs(load);
  require_ok(client.put("added/" + options.name, ""));
  for (;;)
    ::pause();
}

void wait_until(const std::string& goal, const std::function<bool()>& holds) {
  for (const auto until = clock::now() + 5min; !holds(); std::this_thread::sleep_for(10ms))
    if (clock::now() > until)
      throw std::runtime_error{"timed out waiting until " + goal};
}

void wait_for_keys(quorate::client store, const std::string& key_prefix, std::size_t count) {
  wait_until("all keys with " + key_prefix + " exist",
             [&] { return require_ok(store.range(prefix(key_prefix))).entries.size() == count; });
}

std::uint64_t stored_log_bytes(const node_status& x) {
  for (const auto& each : x.counters)
    if (each.name == "bytes_total" && each.label == "stored")
      return each.value;
  return 0;
}

double median_us(std::vector<clock::duration> times) {
  const auto middle = times.begin() + static_cast<std::ptrdiff_t>(times.size() / 2);
  std::nth_element(times.begin(), middle, times.end());
  return std::chrono::duration<double, std::micro>{*middle}.count();
}

/// Returns the median put latency and the median delay from adding a job to starting its handler,
/// in microseconds. The two are measured alternately on an idle cluster.
std::pair<double, double> measure_latency(quorate::client store) {
  constexpr std::size_t samples = 300;
  std::vector<std::promise<clock::time_point>> started(samples);
  queue jobs{store, "latency"};
  const auto worker = require_ok(jobs.work(1, [&](const job& x) -> result<std::string> {
    started.at(std::stoul(x.name)).set_value(clock::now());
    return "";
  }));
  std::vector<clock::duration> puts;
  std::vector<clock::duration> starts;
  for (std::size_t i = 0; i < samples; ++i) {
    std::this_thread::sleep_for(3ms);
    auto from = clock::now();
    require_ok(store.put("latency", "x"));
    puts.push_back(clock::now() - from);
    std::this_thread::sleep_for(3ms);
    auto start = started[i].get_future();
    from = clock::now();
    require_ok(jobs.add(std::to_string(i), "x"));
    starts.push_back(start.get() - from);
  }
  return {median_us(std::move(puts)), median_us(std::move(starts))};
}

double round_to_hundredths(double x) {
  return std::round(x * 100) / 100;
}

} // namespace

nlohmann::ordered_json measure_throughput(const job_load& load) {
  const scratch_directory files;
  std::vector<node_options> configs(process_count);
  std::vector<std::string> addresses;
  for (std::size_t i = 0; i < process_count; ++i) {
    configs[i].name = "n" + std::to_string(i + 1);
    addresses.push_back(configs[i].name + "=127.0.0.1:" + std::to_string(find_free_port()));
  }
  std::vector<std::unique_ptr<child_process>> children;
  for (auto& options : configs) {
    options.initial_nodes = addresses;
    options.data_dir = files.path() + '/' + options.name;
  }
  const job_load part{load.jobs / process_count, load.batch_size, load.in_flight / process_count};
  for (std::size_t i = 1; i < process_count; ++i)
    children.push_back(
      std::make_unique<child_process>([&] { run_child_worker(configs[i], part); }));
  worker_process self{configs.front()};
  self.start_workers(part);
  auto client = self.client();
  wait_for_keys(client, "ready/", process_count - 1);
  const auto [put_us, start_us] = measure_latency(client);

  const auto before = self.status();
  const auto from = clock::now();
  require_ok(client.put(start_signal_key, ""));
  self.enqueue_jobs(part);
  wait_for_keys(client, "added/", process_count - 1);
  const std::chrono::duration<double> added = clock::now() - from;
  wait_until("all jobs are done", [&] {
    const auto queues = require_ok(list_queues(client));
    return std::all_of(queues.begin(), queues.end(),
                       [](const queue_info& x) { return x.ready + x.running == 0; });
  });
  const std::chrono::duration<double> done = clock::now() - from;
  const auto after = self.status();
  const auto count = static_cast<double>(part.jobs * process_count);
  return {
    {"jobs", part.jobs * process_count},
    {"adds_in_flight", part.in_flight * process_count},
    {"jobs_a_second", std::round(count / done.count())},
    {"put_p50_us", std::round(put_us)},
    {"enqueue_to_start_p50_us", std::round(start_us)},
    {"enqueue_to_start_in_puts", round_to_hundredths(start_us / put_us)},
    {"seconds_until_added", round_to_hundredths(added.count())},
    {"entries_each",
     round_to_hundredths(static_cast<double>(after.commit.value - before.commit.value) / count)},
    {"bytes_each",
     std::round(static_cast<double>(stored_log_bytes(after) - stored_log_bytes(before)) / count)},
    {"writes_each",
     round_to_hundredths(static_cast<double>(after.store.value - before.store.value) / count)}};
}

} // namespace quorate::bench
