// The example of docs/simulation.md with a `durable_service`: each deposit takes effect once.
#include <quorate/application.hpp>
#include <quorate/testing/simulation_gtest.hpp>

#include <atomic>
#include <chrono>
#include <future>
#include <optional>
#include <string>
#include <thread>

namespace simulated_wallet {
namespace {

using namespace std::chrono_literals;
using quorate::testing::simulation;

struct wallet {
  int cents = 0;
  QUORATE_SCHEMA("wallet", 1, cents)
};
struct deposit {
  using reply = int; ///< The new balance.
  int cents = 0;
  QUORATE_SCHEMA("deposit", 1, cents)
};

constexpr quorate::entity_set<wallet, deposit> wallets{"wallets"};

quorate::durable_behavior<wallet> wallet_behavior() {
  return quorate::durable_behavior<wallet>{}.on<deposit>(
    [](auto& self, const deposit& x) { return self->cents += x.cents; });
}

int wallet_main(int argc, char** argv) {
  return quorate::service::durable_service{}.host(wallets, wallet_behavior()).run(argc, argv);
}

void deposit_under_faults(simulation& world) {
  for (const auto* name : {"n1", "n2", "n3"})
    world.start(name, wallet_main, {"--api", "off"});

  std::optional<quorate::durable_entities> set;
  const auto connect = [&] {
    if (auto connected = quorate::durable_entities::connect(world.client(), "wallets"))
      set.emplace(std::move(*connected));
    return set.has_value();
  };
  world.eventually(connect, "The set can't be reached.");

  int confirmed = 0; // Also the idempotency key, so a failed deposit is repeated.
  const auto deposit_cent = [&] {
    const auto balance = set->request(wallets["ada"], deposit{1}, {std::to_string(confirmed), 2s});
    if (balance)
      world.require(*balance == ++confirmed, "A deposit was lost or repeated.");
    return balance.has_value();
  };
  std::atomic<bool> has_faults{true};
  auto load = std::async(std::launch::async, [&] {
    for (; has_faults; std::this_thread::sleep_for(200ms))
      deposit_cent();
  });
  world.run_with_faults(20s);
  has_faults = false;
  load.get();
  world.eventually(deposit_cent, "The service doesn't recover.");
}

TEST(wallet, takes_each_deposit_once) {
  EXPECT_TRUE(quorate::testing::passes_simulation({5}, deposit_under_faults));
}

} // namespace
} // namespace simulated_wallet
