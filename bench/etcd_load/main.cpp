// etcd_load: a load generator for any server of etcd's v3 protocol. The last output line is JSON
// with the same field names as kv_load's.
#include "bench/etcd_load/clients.hpp"
#include "bench/etcd_load/connections.hpp"
#include "bench/etcd_load/gap.hpp"
#include "bench/etcd_load/options.hpp"
#include "bench/etcd_load/watchers.hpp"

#include <nlohmann/json.hpp>

#include <iostream>
#include <stdexcept>
#include <variant>

namespace quorate::bench {

namespace {

using json = nlohmann::ordered_json;

double to_us(std::uint64_t ns) {
  return double(ns) / 1e3;
}

measurement_window make_measurement_window(const etcd_load_options& x) {
  if (x.operation == etcd_operation::fill_keys)
    return {0, ~std::uint64_t{0}};
  const auto from = now_ns() + std::uint64_t(x.warmup_seconds * 1e9);
  return {from, from + std::uint64_t(x.seconds * 1e9)};
}

json as_json(const clients_report& report, const etcd_load_options& options) {
  json out{{"ops_per_second", double(report.completed_in_window) / options.seconds},
           {"p50_us", to_us(report.latencies.percentile(50))},
           {"p99_us", to_us(report.latencies.percentile(99))},
           {"operations", report.latencies.count()},
           {"errors", report.errors}};
  if (!report.first_error.empty())
    out["first_error"] = report.first_error;
  return out;
}

json load(const etcd_load_options& options) {
  connections on{options.endpoints, std::size_t(std::min(options.connections, options.clients))};
  return as_json(run_clients(options, on, make_measurement_window(options)), options);
}

json run_watch_workload(const etcd_load_options& options) {
  const auto count = std::size_t(std::min(options.connections, options.watchers));
  connections of_watchers{options.endpoints, count};
  connections of_clients{options.endpoints,
                         std::size_t(std::min(options.connections, options.clients))};
  watchers all{of_watchers, std::size_t(options.watchers)};
  const auto window = make_measurement_window(options);
  all.set_measurement_window(window);
  auto out = as_json(run_clients(options, of_clients, window), options);
  const auto received = all.stop();
  out["events_per_second"] = double(received.events) / options.seconds;
  out["event_p50_us"] = to_us(received.event_delays.percentile(50));
  out["event_p99_us"] = to_us(received.event_delays.percentile(99));
  out["errors"] = out["errors"].get<std::uint64_t>() + received.failed_watches;
  return out;
}

json run(const etcd_load_options& options) {
  if (options.operation == etcd_operation::write_gap) {
    const auto found = measure_write_gap(options);
    return {{"operations", found.acknowledged_writes}, {"longest_gap_ms", found.longest_gap_ms}};
  }
  return options.operation == etcd_operation::watch ? run_watch_workload(options) : load(options);
}

} // namespace

} // namespace quorate::bench

int main(int argc, char** argv) {
  using namespace quorate::bench;
  const auto parsed = parse_etcd_load_options(argc, argv);
  if (const auto* answer = std::get_if<early_exit>(&parsed)) {
    (answer->exit_code == 0 ? std::cout : std::cerr) << answer->text;
    return answer->exit_code;
  }
  try {
    std::cout << run(std::get<etcd_load_options>(parsed)).dump() << '\n';
  } catch (const std::runtime_error& error) {
    std::cerr << "etcd_load: " << error.what() << '\n';
    return 1;
  }
  return 0;
}
