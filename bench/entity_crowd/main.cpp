// entity_crowd: compares the cost of many mostly idle entities in one process with plain actors.
#include "quorate/entities.hpp"
#include "quorate/local_cluster.hpp"
#include "actors/framework/mail.hpp"
#include "bench/benchmark_main.hpp"
#include "bench/own_process.hpp"

#include <caf/all.hpp>
#include <nlohmann/json.hpp>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <fstream>
#include <iostream>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace quorate::bench {

namespace {

using namespace std::chrono_literals;
using nlohmann::ordered_json;
using clock = std::chrono::steady_clock;

/// Maximum number of requests in flight.
constexpr std::uint32_t batch_size = 1'000;

double resident_bytes() {
  std::ifstream from{"/proc/self/statm"};
  std::uint64_t total = 0;
  std::uint64_t resident = 0;
  from >> total >> resident;
  return static_cast<double>(resident) * static_cast<double>(::sysconf(_SC_PAGESIZE));
}

double seconds_since(clock::time_point from) {
  return std::chrono::duration<double>(clock::now() - from).count();
}

/// Measures CPU usage while no requests are sent.
double idle_cpu_percent() {
  const auto before = cpu_seconds();
  std::this_thread::sleep_for(2s);
  return (cpu_seconds() - before) * 100 / 2;
}

caf::behavior counter_behavior(caf::event_based_actor*, int from) {
  return {[sum = from](int x) mutable { return sum += x; }};
}

/// Sends one request to each of `count` actors, in batches.
template <class Find>
void send_request_to_each(const caf::scoped_actor& self, std::uint32_t count, const Find& find) {
  for (std::uint32_t from = 0; from < count; from += batch_size) {
    std::vector<decltype(actors::request(self, caf::actor{}, 1min, 1))> answers;
    for (auto i = from; i < std::min(count, from + batch_size); ++i)
      answers.push_back(actors::request(self, find(i), 1min, 1));
    for (auto& each : answers)
      std::move(each).receive(
        [](int) {}, [](const caf::error& why) { throw std::runtime_error{caf::to_string(why)}; });
  }
}

ordered_json measure_actors(std::uint32_t count) {
  caf::actor_system_config config;
  caf::actor_system host{config};
  const caf::scoped_actor self{host};
  std::vector<caf::actor> spawned(count);
  const auto memory = resident_bytes();
  const auto cpu = cpu_seconds();
  send_request_to_each(self, count, [&](std::uint32_t i) {
    spawned[i] = host.spawn(counter_behavior, 0);
    return spawned[i];
  });
  const ordered_json out{{"bytes_each", (resident_bytes() - memory) / count},
                         {"spawn_cpu_us", (cpu_seconds() - cpu) * 1e6 / count}};
  for (const auto& each : spawned)
    caf::anon_send_exit(each, caf::exit_reason::user_shutdown);
  return out;
}

ordered_json measure_entities(std::uint32_t count, std::uint32_t busy) {
  caf::actor_system_config config;
  caf::actor_system host{config};
  auto cluster = local_cluster::start();
  if (!cluster)
    throw std::runtime_error{to_string(cluster.error())};
  entities_options options;
  options.quiet_time = 1h;
  const auto spawn = [&host](const entity&) -> caf::actor {
    return host.spawn(counter_behavior, 0);
  };
  const auto entity_set = entities::join(cluster->client(), host, "crowd", {}, spawn, options);
  if (!entity_set)
    throw std::runtime_error{to_string(entity_set.error())};
  const caf::scoped_actor self{host};
  const auto find = [&](std::uint32_t i) {
    return entity_set->at("customer/" + std::to_string(i));
  };
  send_request_to_each(self, batch_size, [&](std::uint32_t i) {
    return entity_set->at("first/" + std::to_string(i));
  });

  const auto idle_without = idle_cpu_percent();
  const auto memory = resident_bytes();
  const auto cpu = cpu_seconds();
  const auto from = clock::now();
  send_request_to_each(self, count, find);
  ordered_json out{{"bytes_each", (resident_bytes() - memory) / count},
                   {"spawn_cpu_us", (cpu_seconds() - cpu) * 1e6 / count},
                   {"spawn_us", seconds_since(from) * 1e6 / count}};

  const auto busy_cpu = cpu_seconds();
  const auto busy_from = clock::now();
  std::uint32_t requests = 0;
  for (; seconds_since(busy_from) < 2; requests += busy)
    send_request_to_each(self, busy, find);
  out["asked_a_second"] = requests / seconds_since(busy_from);
  out["ask_cpu_us"] = (cpu_seconds() - busy_cpu) * 1e6 / requests;

  out["idle_cpu_percent"] = {idle_without, idle_cpu_percent()};
  return out;
}

} // namespace

} // namespace quorate::bench

int main(int argc, char** argv) {
  using namespace quorate::bench;
  po::options_description known{"entity_crowd [OPTIONS]"};
  auto add = known.add_options();
  add("entities", po::value<std::uint32_t>()->default_value(100'000), "1 to 1,000,000");
  add("busy", po::value<std::uint32_t>()->default_value(1'000), "of them; as many at most");
  return benchmark_main(argc, argv, known, [](const po::variables_map& given) {
    const auto count = option_within<std::uint32_t>(given, "entities", 1, 1'000'000);
    const auto busy = option_within<std::uint32_t>(given, "busy", 1, count);
    const nlohmann::ordered_json out{
      {"actors", in_own_process([&] { return measure_actors(count); })},
      {"entities", in_own_process([&] { return measure_entities(count, busy); })}};
    std::cout << out.dump(2) << '\n';
    return out["entities"].contains("error") ? 1 : 0;
  });
}
