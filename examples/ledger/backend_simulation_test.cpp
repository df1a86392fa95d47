// The backend's sets on three simulated processes, under crashes, pauses and partitions.
#include "examples/ledger/backend.hpp"

#include <quorate/testing/simulation_gtest.hpp>

#include <chrono>
#include <future>
#include <map>
#include <thread>

namespace ledger {
namespace {

using namespace std::chrono_literals;
using quorate::testing::simulation;

quorate::durable_entities connect_to(simulation& world, std::string_view set) {
  quorate::result<quorate::durable_entities> out = quorate::make_error(quorate::errc::unreachable);
  world.eventually(
    [&] {
      return (out = quorate::durable_entities::connect(world.client(), std::string{set}))
        .has_value();
    },
    "A set can't be reached.");
  return std::move(*out);
}

/// Repeats a request with one idempotency key until a handler has decided.
template <class Message>
auto insist(simulation& world, const quorate::durable_entities& set, const std::string& entity,
            const Message& message, const std::string& key) {
  quorate::result<quorate::reply_to<Message>> out = quorate::make_error(quorate::errc::unreachable);
  world.eventually(
    [&] {
      out = set.request(entity, message, {key, 2s});
      return out || out.error().code == quorate::errc::refused;
    },
    "A request keeps failing.");
  return out;
}

void race_under_faults(simulation& world) {
  for (const auto* name : {"n1", "n2", "n3"})
    world.start(name, [](int argc, char** argv) { return make_backend().run(argc, argv); },
                {"--api", "off"});
  const auto user_set = connect_to(world, users.name);
  const auto account_set = connect_to(world, accounts.name);

  constexpr int rounds = 20;
  std::map<std::string, std::uint64_t> deposited;
  const auto race = [&](int round, const std::string& id) {
    return insist(world, user_set, id, create_user{"name" + std::to_string(round), "hash"}, id);
  };
  auto load = std::async(std::launch::async, [&] {
    for (int round = 0; round < rounds; ++round, std::this_thread::sleep_for(400ms)) {
      auto rival = std::async(std::launch::async, race, round, 'a' + std::to_string(round));
      const auto own = race(round, 'b' + std::to_string(round));
      world.require(own.has_value() != rival.get().has_value(), "A name hasn't exactly one user.");
      const auto account = "ada/" + std::to_string(round % 3);
      deposited[account] = insist(world, account_set, account, deposit{1}, std::to_string(round))
                             ->balance;
    }
  });
  world.run_with_faults(10s);
  load.get();

  std::map<std::string, std::uint64_t> listed;
  world.eventually(
    [&] {
      const auto page = account_set.list(by_owner.where("ada"));
      for (std::size_t i = 0; page && i < page->keys.size(); ++i)
        listed[page->entities[i]] += page->keys[i].second;
      return page.has_value();
    },
    "The index can't be listed.");
  world.require(listed == deposited, "The index differs from the accounts.");
}

TEST(backend, gives_each_name_to_one_user_and_lists_each_account) {
  EXPECT_TRUE(quorate::testing::passes_simulation({1}, race_under_faults));
}

} // namespace
} // namespace ledger
