// saga_load ADDRESS SECONDS IN_FLIGHT: places orders of one article at the saga example, and works
// its payments. Each charge starts the next order, and the run ends when all articles are sold.
#include "bench/queue/adding.hpp"

#include <nlohmann/json.hpp>
#include <quorate/durable.hpp>
#include <quorate/remote_cluster.hpp>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <iostream>
#include <thread>

namespace quorate::bench {

namespace {

using namespace std::chrono_literals;
using nlohmann::json;
using std::chrono::steady_clock;

constexpr std::size_t article_count = 16;

/// Each run has its own articles and orders.
std::string key_of(std::size_t number) {
  static const auto prefix = std::to_string(::getpid()) + '-';
  return prefix + std::to_string(number);
}

/// Adds `count` pieces of each article, and returns how many pieces have been sold.
std::size_t restock(const durable_entities& stocks, int count) {
  std::size_t sold = 0;
  for (std::size_t article = 0; article < article_count; ++article) {
    const auto reply = require_ok(
      stocks.request_json(key_of(article), "restock", json{{"count", count}}.dump()));
    sold += json::parse(reply.json).at("sold").get<std::size_t>();
  }
  return sold;
}

json run_sagas(const client& store, std::chrono::seconds duration, std::size_t in_flight) {
  std::atomic<std::size_t> placed{0};
  std::atomic<std::size_t> running{in_flight};
  const auto orders = require_ok(durable_entities::connect(store, "orders"));
  const auto stocks = require_ok(durable_entities::connect(store, "stock"));
  restock(stocks, 65'535);
  const auto place = [&] {
    const auto number = placed++;
    const json order{{"wanted", {{key_of(number % article_count), 1}}}, {"cents", 100}};
    orders.request_json(key_of(number), "place", order.dump(), {},
                        [](const result<json_reply>& reply) {
                          if (!reply || reply->failure.code != errc::none)
                            std::cerr << to_string(reply ? reply->failure : reply.error()) << '\n';
                        });
  };
  const auto start = steady_clock::now();
  const auto workers = require_ok(
    queue{store, "payments"}.work(in_flight, [&](const job&) -> result<std::string> {
      if (steady_clock::now() < start + duration)
        place();
      else
        --running;
      return "receipt";
    }));
  for (std::size_t lane = 0; lane < in_flight; ++lane)
    place();
  std::this_thread::sleep_for(duration);
  for (; running != 0 || restock(stocks, 0) != placed; std::this_thread::sleep_for(2ms))
    if (steady_clock::now() > start + duration + 30s)
      throw std::runtime_error{"not all orders were confirmed"};
  const std::chrono::duration<double> elapsed = steady_clock::now() - start;
  return {{"count", placed.load()}, {"seconds", elapsed.count()}};
}

} // namespace

} // namespace quorate::bench

int main(int argc, char** argv) try {
  using namespace quorate;
  if (argc != 4)
    return std::cerr << "Usage: saga_load ADDRESS SECONDS IN_FLIGHT\n", 2;
  auto cluster = bench::require_ok(remote_cluster::connect({{argv[1]}}));
  std::cout << bench::run_sagas(cluster.client(), std::chrono::seconds{std::stoi(argv[2])},
                                std::stoul(argv[3]))
            << '\n';
} catch (const std::exception& failure) {
  std::cerr << "saga_load: " << failure.what() << '\n';
  return 1;
}
