// A process that adds and runs jobs of the queue `chaos`, for the scripts in this directory:
//
//   queue_load --cluster ADDRESSES --name NAME    as a client of remote nodes
//   queue_load --name NAME --initial-nodes ...    with an embedded node
//
// Prints `added NAME` for each acknowledged job. With `--witness`, it checks the queue's history
// instead (queue_witness.hpp).
#include "tests/queues/queue_witness.hpp"

#include <quorate/node_options_description.hpp>
#include <quorate/queue.hpp>
#include <quorate/quorate.hpp>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <iostream>
#include <optional>
#include <random>
#include <string>
#include <thread>
#include <utility>

namespace {

namespace po = boost::program_options;
using namespace std::chrono_literals;

int report_failure(const quorate::error& why) {
  std::cerr << "queue_load: " << to_string(why) << '\n';
  return 1;
}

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
                     const po::variables_map& line, const sigset_t& all_signals) {
  std::atomic<bool> stopping{false};
  const auto wait_for_end = [&] {
    int signal = 0;
    sigwait(&all_signals, &signal);
    stopping = true;
  };
  if (line.count("witness") > 0) {
    std::thread waits{wait_for_end};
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
  wait_for_end();
  adds.join();
  if (workers)
    workers->drain();
  return 0;
}

int run_as_client(const std::string& addresses, const quorate::node_options& like,
                  const po::variables_map& line, const sigset_t& stop_signals) {
  quorate::remote_options remote;
  for (std::size_t from = 0; from < addresses.size();) {
    const auto comma = std::min(addresses.find(',', from), addresses.size());
    remote.addresses.push_back(addresses.substr(from, comma - from));
    from = comma + 1;
  }
  remote.work_name = like.name;
  remote.work_lease = like.work_lease;
  remote.deadline = 30s;
  auto cluster = quorate::remote_cluster::connect(remote);
  return cluster ? run_until_signal(cluster->client(), like.name, line, stop_signals)
                 : report_failure(cluster.error());
}

int run_with_node(const quorate::node_options& options, const po::variables_map& line,
                  const sigset_t& stop_signals) {
  auto node = quorate::node::start(options);
  if (!node)
    return report_failure(node.error());
  if (const auto joined = node->wait_until_joined(10min); !joined)
    return report_failure(joined.error());
  const auto result = run_until_signal(node->client(), options.name, line, stop_signals);
  const auto stopped = node->stop();
  return stopped ? result : report_failure(stopped.error());
}

} // namespace

int main(int argc, char** argv) {
  // Block the signal before any thread starts, so that all threads inherit the mask.
  sigset_t stop_signals;
  sigemptyset(&stop_signals);
  sigaddset(&stop_signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &stop_signals, nullptr);

  auto known = quorate::node_options_description();
  auto add = known.add_options();
  add("cluster", po::value<std::string>(), "addresses of a cluster elsewhere");
  add("at-a-time", po::value<std::size_t>()->default_value(4), "jobs that it does; 0: none");
  add("adds-while", po::value<std::string>()->default_value("adding"),
      "adds jobs while that file is there");
  add("pause-ms", po::value<std::uint32_t>()->default_value(50), "between two that it adds");
  add("value-bytes", po::value<std::size_t>()->default_value(100), "of each job");
  add("witness", "only looks at what happens, and has a schedule");
  const auto line = quorate::parse_command_line({argv + 1, argv + argc}, known);
  if (!line)
    return report_failure(line.error());
  const auto options = quorate::read_options<quorate::node_options>(*line);
  if (!options)
    return report_failure(options.error());
  return line->count("cluster") > 0
           ? run_as_client((*line)["cluster"].as<std::string>(), *options, *line, stop_signals)
           : run_with_node(*options, *line, stop_signals);
}
