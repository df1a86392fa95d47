// Compares durable entities with in-memory entities, with one transaction per request, and with a
// put. Three processes with synced disks host the entities, and one of them also sends the
// requests.
#include "actors/framework/mail.hpp"
#include "bench/benchmark_main.hpp"
#include "bench/cluster_files.hpp"
#include "bench/durable/service.hpp"
#include "bench/kv_load/histogram.hpp"
#include "bench/own_process.hpp"

#include <caf/all.hpp>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <fstream>
#include <future>
#include <iostream>
#include <thread>

namespace quorate::bench {

namespace {

using namespace std::chrono_literals;
using json = nlohmann::ordered_json;
using std::chrono::steady_clock;

/// A closed loop: each of `window` lanes sends its next request when it gets a reply.
struct load {
  std::size_t keys = 0;
  std::size_t window = 0;
  double seconds = 0;
  bool is_idempotent = false;
  bool sleeps = false; ///< Sends one request per key, regardless of `seconds`.
};

double seconds_since(steady_clock::time_point start) {
  return std::chrono::duration<double>{steady_clock::now() - start}.count();
}

std::string key_of(std::size_t number) {
  return "key/" + std::to_string(number);
}

double plain_rate(entity_service& service, const entities& set, const load& plan) {
  const auto start = steady_clock::now();
  std::size_t replies = 0;
  caf::error failure;
  std::function<void(caf::event_based_actor*, const caf::actor&)> send;
  send = [&](caf::event_based_actor* self, const caf::actor& target) {
    actors::request(self, target, caf::infinite, std::uint64_t{1})
      .then(
        [&, self, target](std::uint64_t) {
          ++replies;
          if (seconds_since(start) < plan.seconds)
            send(self, target);
        },
        [&](const caf::error& reason) { failure = reason; });
  };
  const auto requester = [&](caf::event_based_actor* self, std::size_t lanes) {
    for (std::size_t lane = 0; lane < lanes; ++lane)
      send(self, set.at(key_of(lane % plan.keys)));
  };
  caf::scoped_actor {
    *service.system
    } -> wait_for(service.system->spawn(requester, plan.window));
  if (failure)
    throw std::runtime_error{caf::to_string(failure)};
  return static_cast<double>(replies) / seconds_since(start);
}

double durable_rate(const durable_entities& set, const load& plan) {
  const auto start = steady_clock::now();
  const auto id_prefix = std::to_string(start.time_since_epoch().count()) + '-';
  std::atomic<std::size_t> started{0};
  std::vector<std::promise<result<bool>>> lanes(plan.window);
  std::function<void(std::size_t)> send;
  send = [&](std::size_t lane) {
    const auto number = started++;
    if (plan.sleeps ? number >= plan.keys : seconds_since(start) >= plan.seconds)
      return std::exchange(lanes[lane], {}).set_value(true);
    set.request(key_of(plan.sleeps ? number : lane % plan.keys), increment{plan.sleeps},
                {plan.is_idempotent ? id_prefix + std::to_string(number) : "", 1min},
                [&, lane](const result<std::uint64_t>& reply) {
                  reply ? send(lane) : std::exchange(lanes[lane], {}).set_value(reply.error());
                });
  };
  std::vector<std::future<result<bool>>> outcomes;
  for (std::size_t lane = 0; lane < plan.window; ++lane) {
    outcomes.push_back(lanes[lane].get_future());
    send(lane);
  }
  for (const auto& outcome : outcomes)
    outcome.wait();
  for (auto& outcome : outcomes)
    value_or_throw(outcome.get());
  return static_cast<double>(started - plan.window) / seconds_since(start);
}

/// Returns the medians of three interleaved rounds.
json compare_rates(entity_service& service, const load& plan) {
  std::map<std::string, std::vector<double>> rates;
  for (int round = 0; round < 3; ++round) {
    rates["in_memory"].push_back(plain_rate(service, service.in_memory, plan));
    rates["blocking"].push_back(plain_rate(service, service.blocking, plan));
    rates["durable"].push_back(durable_rate(service.persistent, plan));
  }
  json out;
  for (auto& [name, values] : rates) {
    std::sort(values.begin(), values.end());
    out[name + "_per_second"] = std::llround(values[1]);
  }
  out["durable_to_in_memory"] = rates["durable"][1] / rates["in_memory"][1];
  out["durable_to_blocking"] = rates["durable"][1] / rates["blocking"][1];
  return out;
}

json compare_latencies(entity_service& service, double seconds) {
  std::map<std::string, histogram> times_us;
  const auto measure = [&](const char* name, const auto& operation) {
    const auto start = steady_clock::now();
    value_or_throw(operation());
    times_us[name].record(static_cast<std::uint64_t>((steady_clock::now() - start) / 1us));
  };
  std::size_t number = 0;
  for (const auto start = steady_clock::now(); seconds_since(start) < seconds; ++number) {
    const auto key = key_of(number % 1'000);
    measure("put", [&] { return service.store.put(key, std::string(state_bytes, 'x')); });
    measure("durable", [&] { return service.persistent.request(key, increment{}); });
    measure("idempotent",
            [&] { return service.persistent.request(key, increment{}, {std::to_string(number)}); });
  }
  json out;
  for (const auto& [name, times] : times_us)
    out[name + "_p50_us"] = times.percentile(50);
  out["durable_to_put"] = out["durable_p50_us"].get<double>() / out["put_p50_us"].get<double>();
  return out;
}

/// CPU and memory are those of this process, which has a full replica and a third of the shards.
json measure_idle(entity_service& service, double seconds) {
  const std::chrono::duration<double> duration{seconds};
  std::this_thread::sleep_for(duration); // Lets a snapshot finish.
  const auto before = value_or_throw(service.store.status());
  const auto cpu_before = cpu_seconds();
  std::this_thread::sleep_for(duration);
  long pages = 0;
  std::ifstream{"/proc/self/statm"} >> pages >> pages;
  return {{"cpu_percent", 100 * (cpu_seconds() - cpu_before) / seconds},
          {"writes", value_or_throw(service.store.status()).current.value - before.current.value},
          {"store_keys", before.keys},
          {"store_mb", before.bytes / 1'000'000},
          {"resident_mb", pages * ::sysconf(_SC_PAGESIZE) / 1'000'000}};
}

json run_benchmark(double seconds, std::size_t sleepers) {
  const scratch_directory files;
  node_options options;
  for (const std::string name : {"n1", "n2", "n3"})
    options.initial_nodes.push_back(name + "=127.0.0.1:" + std::to_string(find_free_port()));
  const auto options_of = [&](const std::string& name) {
    options.name = name;
    options.data_dir = files.path() + '/' + name;
    return options;
  };
  const auto serve = [&](const char* name) {
    const entity_service hosted{options_of(name)};
    for (;;)
      ::pause();
  };
  const child_process first{[&] { serve("n1"); }};
  const child_process second{[&] { serve("n2"); }};
  entity_service service{options_of("n3")};
  const auto start = steady_clock::now();
  for (const auto* set : {&service.in_memory.sharding(), &service.blocking.sharding(),
                          &service.persistent.sharding()})
    for (; set->owned().size() != 21 && set->owned().size() != 22;
         std::this_thread::sleep_for(50ms))
      if (seconds_since(start) > 60)
        throw std::runtime_error{"the shards weren't balanced in time"};
  json out;
  out["thousand_entities"] = compare_rates(service, {1'000, 1'000, seconds});
  out["hot_entity"] = compare_rates(service, {1, 64, seconds / 2});
  out["single_request"] = compare_latencies(service, 2 * seconds);
  out["sender_leads"] = value_or_throw(service.local_node.status()).leads;
  if (sleepers > 0) {
    out["idle_before"] = measure_idle(service, seconds);
    out["created_per_second"] = std::llround(
      durable_rate(service.persistent, {sleepers, 1'000, 0, false, true}));
    out["idle_with_reminders"] = measure_idle(service, 7 * seconds);
  }
  // Last, because the stored replies would count as memory above.
  out["thousand_entities"]["idempotent_per_second"] = std::llround(
    durable_rate(service.persistent, {1'000, 1'000, seconds, true}));
  return out;
}

} // namespace

} // namespace quorate::bench

int main(int argc, char** argv) {
  using namespace quorate::bench;
  po::options_description known{"durable [OPTIONS]"};
  auto add = known.add_options();
  add("seconds", po::value<double>()->default_value(1.5), "the duration of one measurement");
  add("reminders", po::value<std::size_t>()->default_value(1'000'000),
      "the number of passivated entities with a reminder");
  return benchmark_main(argc, argv, known, [](const po::variables_map& given) {
    const auto seconds = option_within(given, "seconds", 0.001, 3'600.0);
    std::cout << run_benchmark(seconds, given["reminders"].as<std::size_t>()).dump(2) << '\n';
    return 0;
  });
}
