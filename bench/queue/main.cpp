// queue: measures job throughput, the store's cost per job, and the cost of a large backlog.
#include "bench/benchmark_main.hpp"
#include "bench/own_process.hpp"
#include "bench/queue/backlog.hpp"
#include "bench/queue/throughput.hpp"

#include <nlohmann/json.hpp>

#include <cstddef>
#include <exception>
#include <functional>
#include <iostream>
#include <string>

namespace quorate::bench {

namespace {

using nlohmann::ordered_json;

ordered_json run_in_child_process(const std::function<ordered_json()>& benchmark) {
  return in_own_process([&]() -> ordered_json {
    try {
      return benchmark();
    } catch (const std::exception& x) {
      return {{"error", x.what()}};
    }
  });
}

void print_report(const std::string& title, const ordered_json& x) {
  std::cout << title << ":\n";
  for (const auto& [name, value] : x.items())
    std::cout << "  " << name << ": " << value << '\n';
}

/// Runs the benchmarks. A small backlog is the baseline for the large one.
int run(const job_load& load, const backlog_size& many, bool json) {
  const backlog_size few{1'000, 0};
  ordered_json report;
  if (load.jobs > 0)
    report["three processes"] = run_in_child_process([&] { return measure_throughput(load); });
  if (many.jobs > 0) {
    report["few jobs wait"] = run_in_child_process([&] { return measure_backlog(few); });
    report["many jobs wait"] = run_in_child_process([&] { return measure_backlog(many); });
  }
  if (json)
    std::cout << report.dump(2) << '\n';
  bool failed = false;
  for (const auto& [title, x] : report.items()) {
    failed = failed || x.count("error") != 0;
    if (!json)
      print_report(title, x);
  }
  return failed ? 1 : 0;
}

} // namespace

} // namespace quorate::bench

int main(int argc, char** argv) {
  using namespace quorate::bench;
  po::options_description known{"queue [OPTIONS]"};
  auto add = known.add_options();
  add("jobs", po::value<std::size_t>()->default_value(50'000),
      "that are added and done, up to 10,000,000; 0: that isn't measured");
  add("batch", po::value<std::size_t>()->default_value(1),
      "jobs that are added at a time, up to 1,000");
  add("in-flight", po::value<std::size_t>()->default_value(15),
      "adds in flight in all three processes, at least 3; as many batches may run");
  add("waiting", po::value<std::size_t>()->default_value(1'000'000),
      "jobs that wait, up to 10,000,000; 0: that isn't measured");
  add("timers", po::value<std::size_t>()->default_value(100'000),
      "schedules beside them, up to 1,000,000");
  add("json", "for programs");
  return benchmark_main(argc, argv, known, [](const po::variables_map& given) {
    const auto jobs = option_within<std::size_t>(given, "jobs", 0, 10'000'000);
    const auto batch_size = option_within<std::size_t>(given, "batch", 1, 1'000);
    const auto in_flight = option_within<std::size_t>(given, "in-flight", 3, 10'000'000);
    const backlog_size many{option_within<std::size_t>(given, "waiting", 0, 10'000'000),
                            option_within<std::size_t>(given, "timers", 0, 1'000'000)};
    return run({jobs, batch_size, in_flight}, many, given.count("json") != 0);
  });
}
