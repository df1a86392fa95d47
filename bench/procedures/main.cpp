// procedures: measures the throughput of contended updates through procedures, compared with
// compare-and-swap loops and with conflict-free transactions.
#include "bench/benchmark_main.hpp"

#include <nlohmann/json.hpp>
#include <quorate/quorate.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <future>
#include <iostream>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace quorate::bench {

namespace {

constexpr std::uint64_t account_count = 10;

std::int64_t parse_number(const std::optional<std::string>& text) {
  return text ? std::stoll(*text) : 0;
}

std::string increment_counter(procedure_call& call) {
  auto next = std::to_string(parse_number(call.get("counter")) + 1);
  call.put("counter", next);
  return next;
}

/// Moves one unit between two accounts. The input is two digits: the source and the destination
/// account.
std::string transfer(procedure_call& call) {
  const auto from = std::string{"account/"} + call.input().at(0);
  const auto to = std::string{"account/"} + call.input().at(1);
  call.put(from, std::to_string(parse_number(call.get(from)) - 1));
  call.put(to, std::to_string(parse_number(call.get(to)) + 1));
  return {};
}

// -- client operations ----------------------------------------------------------------------------

struct load_client {
  quorate::client store;
  std::size_t index = 0;
  std::uint64_t completed_operations = 0;
  std::promise<errc> final_status;
};

/// Receives `errc::none` if the operation succeeded, `precondition_failed` if it must be retried,
/// or another error.
using operation_callback = std::function<void(errc)>;
using client_operation = void (*)(load_client&, const operation_callback&);

template <class T>
client::callback<T> forward_error_code(const operation_callback& then) {
  return [&then](const result<T>& x) { then(x ? errc::none : x.error().code); };
}

void increment_by_procedure(load_client& caller, const operation_callback& then) {
  caller.store.call("raise", "", forward_error_code<procedure_result>(then));
}

void increment_by_cas(load_client& caller, const operation_callback& then) {
  caller.store.get("compared", read_level::linearizable, [&caller, &then](const auto& found) {
    if (!found)
      return then(found.error().code);
    const auto had = found->value_or(versioned_value{"0", {}});
    caller.store.put("compared", std::to_string(std::stoll(had.value) + 1), matches(had.revision),
                     forward_error_code<revision>(then));
  });
}

/// A plain put is the cheapest write, so it bounds the throughput of procedure calls.
void overwrite_one_key(load_client& caller, const operation_callback& then) {
  caller.store.put("overwritten", std::to_string(caller.completed_operations), {},
                   forward_error_code<revision>(then));
}

void transfer_by_procedure(load_client& caller, const operation_callback& then) {
  const auto from = (caller.index + caller.completed_operations) % account_count;
  const auto to = (from + 1 + caller.completed_operations % (account_count - 1)) % account_count;
  caller.store.call("transfer", std::to_string(from) + std::to_string(to),
                    forward_error_code<procedure_result>(then));
}

void write_disjoint_keys(load_client& caller, const operation_callback& then) {
  const auto key_prefix = "own/" + std::to_string(caller.index);
  txn both;
  both.when = {is_absent(key_prefix + "/closed")};
  both.then = {put_request{key_prefix + "/from", std::to_string(caller.completed_operations)},
               put_request{key_prefix + "/to", std::to_string(caller.completed_operations)}};
  caller.store.run(std::move(both), forward_error_code<txn_result>(then));
}

// -- the run --------------------------------------------------------------------------------------

struct measurement {
  std::uint64_t completed_operations = 0;
  double operations_per_second = 0;
};

/// Runs `count` clients, each starting its next operation when the previous operation completes.
measurement measure_workload(local_cluster& cluster, std::size_t count, double seconds,
                             client_operation run_step) {
  std::vector<load_client> clients;
  std::vector<operation_callback> next(count);
  std::atomic<bool> stopping = false;
  clients.reserve(count);
  const auto began = std::chrono::steady_clock::now();
  for (std::size_t i = 0; i < count; ++i) {
    auto& caller = clients.emplace_back(load_client{cluster.client(), i, 0, {}});
    next[i] = [&caller, &then = next[i], &stopping, run_step](errc outcome) {
      caller.completed_operations += outcome == errc::none ? 1 : 0;
      const bool has_failed = outcome != errc::none && outcome != errc::precondition_failed;
      if (stopping || has_failed)
        caller.final_status.set_value(has_failed ? outcome : errc::none);
      else
        run_step(caller, then);
    };
  }
  std::vector<std::future<errc>> ends;
  ends.reserve(count);
  for (auto& each : clients) {
    ends.push_back(each.final_status.get_future());
    run_step(each, next[each.index]);
  }
  std::this_thread::sleep_for(std::chrono::duration<double>{seconds});
  stopping = true;
  auto failure = errc::none;
  measurement out;
  for (std::size_t i = 0; i < count; ++i) {
    failure = std::max(failure, ends[i].get());
    out.completed_operations += clients[i].completed_operations;
  }
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
  static_cast<void>(cluster.client().status()); // Waits for the last callback, which uses `next`.
  if (failure != errc::none)
    throw std::runtime_error{to_string(make_error(failure))};
  out.operations_per_second = static_cast<double>(out.completed_operations) / took.count();
  return out;
}

nlohmann::ordered_json compare_workloads(std::size_t clients, double seconds) {
  local_cluster_options options;
  options.procedures = {{"raise", increment_counter}, {"transfer", transfer}};
  auto cluster = local_cluster::start(options);
  if (!cluster || !cluster->wait_for_members(options.nodes, std::chrono::minutes{1}))
    throw std::runtime_error{"there is no cluster"};
  const auto raised = measure_workload(*cluster, clients, seconds, increment_by_procedure);
  const auto compared = measure_workload(*cluster, clients, seconds, increment_by_cas);
  const auto put = measure_workload(*cluster, clients, seconds, overwrite_one_key);
  const auto moved = measure_workload(*cluster, clients, seconds, transfer_by_procedure);
  const auto apart = measure_workload(*cluster, clients, seconds, write_disjoint_keys);
  auto store = cluster->client();
  std::int64_t sum = 0;
  const auto all = store.range(prefix("account/"));
  for (const auto& each : all->entries)
    sum += std::stoll(each.value);
  if (sum != 0
      || store.get("counter")->value().value != std::to_string(raised.completed_operations))
    throw std::runtime_error{"the store hasn't what the calls have said"};
  return {{"counter_by_procedure_per_second", raised.operations_per_second},
          {"counter_by_comparing_per_second", compared.operations_per_second},
          {"counter_ratio", raised.operations_per_second / compared.operations_per_second},
          {"puts_of_one_key_per_second", put.operations_per_second},
          {"put_ratio", put.operations_per_second / compared.operations_per_second},
          {"transfers_per_second", moved.operations_per_second},
          {"transactions_apart_per_second", apart.operations_per_second},
          {"transfer_ratio", moved.operations_per_second / apart.operations_per_second}};
}

} // namespace

} // namespace quorate::bench

int main(int argc, char** argv) {
  using namespace quorate::bench;
  po::options_description known{"procedures [OPTIONS]"};
  auto add = known.add_options();
  add("clients", po::value<std::size_t>()->default_value(64), "1 to 10,000");
  add("seconds", po::value<double>()->default_value(3), "for each of the five loads, up to 3,600");
  return benchmark_main(argc, argv, known, [](const po::variables_map& given) {
    const auto clients = option_within<std::size_t>(given, "clients", 1, 10'000);
    const auto seconds = option_within(given, "seconds", 0.001, 3'600.0);
    std::cout << compare_workloads(clients, seconds).dump(2) << '\n';
    return 0;
  });
}
