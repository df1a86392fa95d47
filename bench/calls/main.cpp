// calls: measures the cost of a shard call. Two processes each run a node with data on disk; one
// process owns all shards and echoes each call. Measurements alternate with their baselines: a
// 64-byte round trip over a plain TCP connection, and puts without concurrent calls.
#include "bench/benchmark_main.hpp"
#include "bench/calls/callers.hpp"
#include "bench/calls/echo.hpp"
#include "bench/calls/entity_load.hpp"
#include "bench/calls/two_nodes.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <exception>
#include <functional>
#include <iostream>
#include <stdexcept>
#include <string>
#include <thread>

namespace quorate::bench {

namespace {

using nlohmann::ordered_json;
using clock = std::chrono::steady_clock;
using seconds = std::chrono::duration<double>;

struct settings {
  double seconds = 0; ///< Duration of each measurement.
  std::size_t caller_count = 0;
};

constexpr int measurement_rounds = 10;
constexpr std::size_t small_payload_bytes = 64;
constexpr std::size_t large_payload_bytes = std::size_t{1} << 20;

/// Runs `action` repeatedly for `for_seconds`, and records each latency.
void record_latencies(double for_seconds, histogram& times_ns,
                      const std::function<void()>& action) {
  const auto until = clock::now() + seconds{for_seconds};
  for (auto from = clock::now(); from < until;) {
    action();
    const auto now = clock::now();
    times_ns.record(static_cast<std::uint64_t>(std::chrono::nanoseconds{now - from}.count()));
    from = now;
  }
}

/// Rounds to one decimal place; further digits would be noise.
double round_to_tenths(double x) {
  return std::round(x * 10) / 10;
}

ordered_json latency_summary(const histogram& times_ns) {
  const auto us = [&](double percent) {
    return round_to_tenths(static_cast<double>(times_ns.percentile(percent)) / 1e3);
  };
  return {{"count", times_ns.count()}, {"p50_us", us(50)}, {"p99_us", us(99)}};
}

/// Returns the ratio between the values of `figure` in two summaries.
double ratio(const ordered_json& of, const ordered_json& to, const char* figure) {
  return round_to_tenths(of[figure].get<double>() / to[figure].get<double>());
}

template <class T>
void require_ok(const result<T>& x) {
  if (!x)
    throw std::runtime_error{to_string(x.error())};
}

ordered_json measure_one_caller(const shards& shard_set, echo& reference, const settings& options) {
  const std::string bytes(small_payload_bytes, 'x');
  histogram bare;
  histogram calls;
  for (int i = 0; i < measurement_rounds; ++i) {
    record_latencies(options.seconds / measurement_rounds, bare,
                     [&] { reference.send_and_wait(bytes); });
    record_latencies(options.seconds / measurement_rounds, calls,
                     [&] { require_ok(shard_set.call("key", bytes)); });
  }
  ordered_json out{{"bare_connection", latency_summary(bare)}, {"calls", latency_summary(calls)}};
  out["times_as_long"] = ratio(out["calls"], out["bare_connection"], "p50_us");
  return out;
}

ordered_json measure_many_callers(const shards& shard_set, const settings& options) {
  callers all{shard_set, options.caller_count, small_payload_bytes};
  const auto from = clock::now();
  std::this_thread::sleep_for(seconds{options.seconds});
  const auto times = all.stop();
  auto out = latency_summary(times);
  out["callers"] = options.caller_count;
  out["calls_a_second"] = std::round(static_cast<double>(times.count())
                                     / seconds{clock::now() - from}.count());
  return out;
}

/// Compares entity requests with plain shard calls. The measurements alternate, so that background
/// load affects both equally.
ordered_json compare_entities_with_calls(two_nodes& nodes, const settings& options) {
  entity_load load{nodes.client(), false};
  const settings slice{options.seconds / measurement_rounds, options.caller_count};
  load.measure_throughput(slice.caller_count, small_payload_bytes, 0); // Activates the entities.
  double calls = 0;
  double requests = 0;
  for (int i = 0; i < measurement_rounds; ++i) {
    calls += measure_many_callers(nodes.shard_set(), slice)["calls_a_second"].get<double>()
             / measurement_rounds;
    requests += load.measure_throughput(slice.caller_count, small_payload_bytes, slice.seconds)
                / measurement_rounds;
  }
  return {{"requests_a_second", std::round(requests)},
          {"plain_calls_a_second", std::round(calls)},
          {"ratio", std::round(100 * requests / calls) / 100},
          {"overload", load.measure_overload(std::min(options.seconds, 2.0))}};
}

/// Sends 100 calls of 1 MiB per second, enough to saturate a 1 Gbit/s network.
class large_call_sender {
public:
  explicit large_call_sender(const shards& target)
    : thread_([this, &target] { send_loop(target); }) {
    // nop
  }
  ~large_call_sender() {
    stopping_ = true;
    if (thread_.joinable())
      thread_.join();
  }
  large_call_sender(const large_call_sender&) = delete;
  large_call_sender& operator=(const large_call_sender&) = delete;

  /// Stops sending and returns the latencies. Throws `std::runtime_error` if a call failed.
  histogram stop() {
    stopping_ = true;
    thread_.join();
    require_ok(outcome_);
    return std::move(latencies_ns_);
  }

private:
  void send_loop(const shards& target) {
    const std::string input(large_payload_bytes, 'x');
    for (auto next = clock::now(); !stopping_ && outcome_; next += std::chrono::milliseconds{10}) {
      std::this_thread::sleep_until(next);
      const auto from = clock::now();
      if (const auto answer = target.call("key", input); !answer)
        outcome_ = answer.error();
      const std::chrono::nanoseconds took = clock::now() - from;
      latencies_ns_.record(static_cast<std::uint64_t>(took.count()));
    }
  }

  std::atomic<bool> stopping_{false};
  histogram latencies_ns_;
  result<void> outcome_;
  std::thread thread_; ///< Declared last, because the thread uses the other members.
};

ordered_json measure_puts_during_calls(two_nodes& nodes, const settings& options) {
  auto client = nodes.client();
  const std::string value(256, 'x');
  const auto put = [&] { require_ok(client.put("key", value)); };
  histogram alone;
  histogram beside;
  histogram calls;
  for (int i = 0; i < measurement_rounds; ++i) {
    record_latencies(options.seconds / measurement_rounds, alone, put);
    large_call_sender some{nodes.shard_set()};
    record_latencies(options.seconds / measurement_rounds, beside, put);
    calls.merge(some.stop());
  }
  ordered_json out{{"puts_alone", latency_summary(alone)},
                   {"puts_beside", latency_summary(beside)},
                   {"calls", latency_summary(calls)}};
  out["times_as_long"] = ratio(out["puts_beside"], out["puts_alone"], "p99_us");
  return out;
}

ordered_json run_all_measurements(bool with_tls, const settings& options) {
  echo reference; // Both objects fork, so they are created before any thread starts.
  two_nodes nodes{with_tls};
  return {{"one_caller", measure_one_caller(nodes.shard_set(), reference, options)},
          {"many_callers", measure_many_callers(nodes.shard_set(), options)},
          {"calls_of_1_mib", measure_puts_during_calls(nodes, options)},
          {"entities", compare_entities_with_calls(nodes, options)}};
}

void print_report(const std::string& connections, const ordered_json& report) {
  const auto times = [](const ordered_json& of) {
    return "p50 " + of["p50_us"].dump() + " us, p99 " + of["p99_us"].dump() + " us";
  };
  const auto& single = report["one_caller"];
  const auto& many = report["many_callers"];
  const auto& large = report["calls_of_1_mib"];
  const auto& entities = report["entities"];
  const auto& overload = entities["overload"];
  std::cout << connections << ":\n  a call of 64 bytes: " << times(single["calls"])
            << "\n  64 bytes by a bare connection: " << times(single["bare_connection"])
            << "\n  the former's p50 is " << single["times_as_long"] << " times the latter's\n  "
            << many["callers"] << " callers: " << many["calls_a_second"] << " calls a second, "
            << times(many) << "\n  a put: " << times(large["puts_alone"])
            << "\n  beside 100 calls of 1 MiB a second: " << times(large["puts_beside"])
            << "\n  the latter's p99 is " << large["times_as_long"] << " times the former's"
            << "\n  entities: " << entities["requests_a_second"] << " requests a second, "
            << entities["ratio"] << " times plain calls\n  an overloaded entity recovers in "
            << overload["recovery_ms"] << " ms, with a deadline of " << overload["deadline_ms"]
            << " ms\n  another entity meanwhile: " << times(overload["other_key_during"])
            << "; before: " << times(overload["other_key_before"]) << std::endl;
}

int run(const settings& options, bool json) {
  ordered_json report;
  for (const bool with_tls : {false, true}) {
    const std::string connections = with_tls ? "TLS" : "plain";
    report[connections] = in_own_process([&] { return run_all_measurements(with_tls, options); });
    if (report[connections].count("error") != 0)
      return 1;
    if (!json)
      print_report(connections, report[connections]);
  }
  if (json)
    std::cout << report.dump(2) << '\n';
  return 0;
}

} // namespace

} // namespace quorate::bench

int main(int argc, char** argv) {
  using namespace quorate::bench;
  po::options_description known{"calls [OPTIONS]"};
  auto add = known.add_options();
  add("seconds", po::value<double>()->default_value(5), "of each measurement, 0.1 to 600");
  add("callers", po::value<std::size_t>()->default_value(64),
      "that call at the same time, 1 to 10,000");
  add("json", "for programs");
  return benchmark_main(argc, argv, known, [](const po::variables_map& given) {
    const settings options{option_within(given, "seconds", 0.1, 600.0),
                           option_within<std::size_t>(given, "callers", 1, 10'000)};
    return run(options, given.count("json") != 0);
  });
}
