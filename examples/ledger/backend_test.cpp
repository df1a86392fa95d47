// The whole backend in virtual time: its sets, its index, its hooks and its operations.
#include "examples/ledger/backend.hpp"

#include <gtest/gtest.h>
#include <quorate/testing/durable_world.hpp>

namespace ledger {
namespace {

using quorate::errc;
using quorate::testing::durable_world;
using balances = decltype(account_list::balances);

constexpr std::uint64_t cheap_hash = 2;

TEST(backend, a_user_signs_up_logs_in_and_lists_accounts) {
  durable_world world{make_backend(cheap_hash)};
  const auto ada = world.call(sign_up{"ada", "secret"});
  ASSERT_TRUE(world.call(log_in{"ada", "secret"}));
  ASSERT_TRUE(world.call(accounts[ada->id + "/savings"], deposit{100}));
  ASSERT_TRUE(world.call(accounts[ada->id + "/savings"], transfer{30, ada->id + "/cash"}));
  EXPECT_EQ(world.call(list_accounts{})->balances,
            (balances{{ada->id + "/savings", 70}, {ada->id + "/cash", 30}}));
  world.advance(session_time);
  EXPECT_EQ(world.call(list_accounts{}).error().code, errc::invalid_token);
  EXPECT_TRUE(world.problems().empty());
}

TEST(backend, a_taken_name_is_refused_and_leaves_no_user) {
  durable_world world{make_backend(cheap_hash)};
  const auto first = world.call(sign_up{"ada", "one"}, {{"Idempotency-Key", "k"}});
  EXPECT_EQ(world.call(sign_up{"ada", "two"}).error().code, errc::refused);
  EXPECT_EQ(world.call(sign_up{"ada", "one"}, {{"Idempotency-Key", "k"}})->id, first->id);
  EXPECT_EQ(world.items(users.name, quorate::durable_item_kind::state).size(), 1U);
  EXPECT_EQ(world.call(log_in{"ada", "two"}).error().code, errc::invalid_token);
  EXPECT_EQ(world.call(log_in{"bob", ""}).error().code, errc::invalid_token);
  EXPECT_TRUE(world.cookies.empty());
}

TEST(backend, a_user_pages_only_through_their_own_accounts) {
  durable_world world{make_backend(cheap_hash)};
  const auto ada = world.call(sign_up{"ada", "one"});
  const auto bob = world.call(sign_up{"bob", "two"});
  for (std::uint32_t amount = 1; amount <= 5; ++amount)
    for (const auto& id : {ada->id, bob->id})
      ASSERT_TRUE(world.request(accounts[id + '/' + std::to_string(amount)], deposit{amount}));
  ASSERT_TRUE(world.call(log_in{"ada", "one"}));
  EXPECT_EQ(world.call(accounts[bob->id + "/1"], show{}).error().code, errc::permission_denied);
  const auto first = world.call(list_accounts{{}, 3});
  const auto second = world.call(list_accounts{first->next, 3});
  EXPECT_EQ(second->balances, (balances{{ada->id + "/2", 2}, {ada->id + "/1", 1}}));
  EXPECT_EQ(second->next, "");

  const auto stolen = world.cookies;
  ASSERT_TRUE(world.call(log_out{}));
  EXPECT_TRUE(world.cookies.empty());
  world.cookies = stolen;
  EXPECT_EQ(world.call(list_accounts{}).error().code, errc::invalid_token);

  ASSERT_TRUE(world.call(log_in{"bob", "two"}));
  for (const auto& [key, balance] : world.call(list_accounts{first->next, 9}).value().balances)
    EXPECT_EQ(owner_of(key), bob->id);
}

} // namespace
} // namespace ledger
