// queue: measures job throughput, the store's cost per job, and the cost of a large backlog.
#include "bench/own_process.hpp"
#include "bench/queue/backlog.hpp"
#include "bench/queue/throughput.hpp"

#include <boost/program_options.hpp>
#include <nlohmann/json.hpp>

#include <csignal>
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
  namespace po = boost::program_options;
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
  add("help", "this text");
  po::variables_map given;
  try {
    po::store(po::parse_command_line(argc, argv, known), given);
  } catch (const po::error& wrong) {
    std::cerr << "queue: " << wrong.what() << '\n';
    return 2;
  }
  const auto jobs = given["jobs"].as<std::size_t>();
  const quorate::bench::backlog_size many{given["waiting"].as<std::size_t>(),
                                          given["timers"].as<std::size_t>()};
  const auto batch_size = given["batch"].as<std::size_t>();
  const auto in_flight = given["in-flight"].as<std::size_t>();
  const bool valid = in_flight >= 3 && jobs <= 10'000'000 && batch_size >= 1 && batch_size <= 1'000
                     && many.jobs <= 10'000'000 && many.schedules <= 1'000'000;
  if (given.count("help") != 0 || !valid) {
    std::cout << known;
    return given.count("help") != 0 ? 0 : 2;
  }
  std::signal(SIGPIPE, SIG_IGN);
  return quorate::bench::run({jobs, batch_size, in_flight}, many, given.count("json") != 0);
}
