// A process that adds and runs jobs of the queue `chaos`, for the scripts in this directory.
//
// Prints `added NAME` for each acknowledged job. With `--witness`, it checks the queue's history
// instead (queue_witness.hpp).
#include "tests/queues/queue_witness.hpp"
#include "tests/support/cluster_process.hpp"

#include <quorate/queue.hpp>
#include <quorate/quorate.hpp>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <iostream>
#include <optional>
#include <random>
#include <string>
#include <thread>
#include <utility>

namespace {

namespace po = boost::program_options;
using namespace std::chrono_literals;
using cluster_process::report_failure;

class random_numbers {
public:
  int below(int end) {
    return std::uniform_int_distribution<int>{0, end - 1}(engine_);
  }

private:
  std::mt19937 engine_{std::random_device{}()};
};

/// Simulates a job handler: sleeps for a random, usually short time, and fails 5 % of the attempts.
quorate::result<std::string> do_job(const quorate::job& job) {
  thread_local random_numbers rng;
  const auto until = std::chrono::steady_clock::now()
                     + std::chrono::milliseconds{rng.below(rng.below(100) == 0 ? 5'000 : 50)};
  while (job.is_wanted() && std::chrono::steady_clock::now() < until)
    std::this_thread::sleep_for(5ms);
  if (rng.below(20) == 0)
    return quorate::make_error(quorate::errc::invalid_argument, "It fails now and then.");
  return std::to_string(job.token.value) + ' ' + std::to_string(job.attempt);
}

/// Adds jobs while the `--adds-while` file exists. An unacknowledged add is retried under the same
/// name.
void add_jobs(quorate::queue jobs, const std::string& producer, const po::variables_map& line,
              const std::atomic<bool>& stopping) {
  const auto file = line["adds-while"].as<std::string>();
  const std::string value(line["value-bytes"].as<std::size_t>(), 'v');
  const auto pause = std::chrono::milliseconds{line["pause-ms"].as<std::uint32_t>()};
  random_numbers rng;
  for (int number = 1; !stopping; ++number) {
    if (::access(file.c_str(), F_OK) != 0) {
      std::this_thread::sleep_for(100ms);
      continue;
    }
    const auto name = producer + '.' + std::to_string(number);
    quorate::job_options options;
    options.priority = rng.below(3);
    options.delay = std::chrono::milliseconds{rng.below(10) == 0 ? rng.below(2'000) : 0};
    for (auto added = jobs.add(name, value, options); !stopping;
         added = jobs.add(name, value, options)) {
      if (added) {
        print_report_line("added " + name);
        break;
      }
      if (added.error().code == quorate::errc::memory_full)
        print_report_line("full " + name);
      std::this_thread::sleep_for(100ms);
    }
    std::this_thread::sleep_for(pause);
  }
}

/// Watches the queue and checks its events. Also keeps a one-second schedule registered while
/// `file` exists.
int run_history_checker(quorate::client store, const std::string& file,
                        const std::atomic<bool>& stopping) {
  queue_witness witness{"chaos"};
  quorate::watch_options options;
  options.previous = true;
  auto events = store.watch(witness.keys(), options);
  if (!events)
    return report_failure(events.error());
  quorate::queue jobs{store, "chaos"};
  quorate::schedule_options turns;
  turns.all_missed = true;
  bool is_scheduled = false;
  print_report_line("looks");
  while (!stopping) {
    const auto update = events->next(100ms);
    if (!update) {
      print_report_line("wrong: the witness is told of nothing more: " + to_string(update.error()));
      return 1;
    }
    if (*update)
      witness.on_update(**update);
    const bool is_wanted = ::access(file.c_str(), F_OK) == 0;
    if (is_wanted && !is_scheduled)
      is_scheduled = static_cast<bool>(jobs.schedule("tick", "every 1s", "", turns));
    else if (!is_wanted && is_scheduled)
      is_scheduled = !jobs.unschedule("tick");
  }
  return 0;
}

/// Runs until SIGTERM.
int run_until_signal(const quorate::client& store, const std::string& name,
                     const po::variables_map& line) {
  std::atomic<bool> stopping{false};
  const auto wait_for_shutdown = [&] {
    cluster_process::wait_for_sigterm();
    stopping = true;
  };
  if (line.count("witness") > 0) {
    std::thread waits{wait_for_shutdown};
    const auto result = run_history_checker(store, line["adds-while"].as<std::string>(), stopping);
    if (!stopping)
      std::_Exit(result);
    waits.join();
    return result;
  }
  quorate::queue jobs{store, "chaos"};
  std::optional<quorate::queue_workers> workers;
  if (const auto at_a_time = line["at-a-time"].as<std::size_t>(); at_a_time > 0) {
    quorate::work_options options;
    options.attempts_max = options.crashes_max = 1'000;
    options.first_pause = 100ms;
    auto made = jobs.work(at_a_time, do_job, options);
    for (int i = 0; !made && i < 300; ++i) { // There may be no majority for a while.
      std::this_thread::sleep_for(1s);
      made = jobs.work(at_a_time, do_job, options);
    }
    if (!made)
      return report_failure(made.error());
    workers.emplace(std::move(*made));
  }
  print_report_line("works " + std::to_string(::getpid()));
  std::thread adds{
    [&] { add_jobs(jobs, name + '.' + std::to_string(::getpid()), line, stopping); }};
  wait_for_shutdown();
  adds.join();
  if (workers)
    workers->drain();
  return 0;
}

} // namespace

int main(int argc, char** argv) {
  po::options_description known;
  auto add = known.add_options();
  add("at-a-time", po::value<std::size_t>()->default_value(4), "jobs that it does; 0: none");
  add("adds-while", po::value<std::string>()->default_value("adding"),
      "adds jobs while that file is there");
  add("pause-ms", po::value<std::uint32_t>()->default_value(50), "between two that it adds");
  add("value-bytes", po::value<std::size_t>()->default_value(100), "of each job");
  add("witness", "only looks at what happens, and has a schedule");
  return cluster_process::run(argc, argv, known, run_until_signal);
}
