// Tests a store at its memory limit: writes that add data are refused, and deletions free space.
#include "quorate/internal/node_health.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/kv/commands.hpp"
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <variant>

namespace quorate::driver {
namespace {

class a_store_at_its_memory_limit : public testing::Test {
public:
  static constexpr std::uint64_t memory_limit_bytes = 100'000;

  a_store_at_its_memory_limit() {
    sim_cluster.defaults.memory_limit_bytes = memory_limit_bytes;
    sim_cluster.found(3);
    const auto opened = send(kv::request{kv::open_session_request{}});
    session_ = std::get<kv::session_opened>(opened).session;
  }
  kv::reply send(kv::request request) {
    const auto response = sim_cluster.ask<kv::reply>(sim_cluster.leader(), std::move(request));
    return response ? *response : kv::reply{make_error(errc::deadline_exceeded)};
  }
  /// Returns the write's error, or `none` on success.
  error write(kv::write request) {
    const auto sequence = ++last_sequence_;
    const auto response = send(
      kv::request{kv::make_write_request({session_, sequence, sequence, std::move(request)})});
    const auto* refused = std::get_if<error>(&response);
    return refused != nullptr ? *refused : make_error(std::get<kv::write_result>(response).outcome);
  }
  error put(const std::string& key, std::size_t bytes) {
    return write(kv::put{key, shared_bytes{std::string(bytes, 'v')}, {}});
  }
  /// Puts keys until the store is full, and returns their number.
  int fill_store() {
    for (int i = 0; i < 1'000; ++i)
      if (const auto failure = put("k" + std::to_string(i), 1'000); failure.code != errc::none) {
        EXPECT_EQ(failure.code, errc::memory_full) << to_string(failure);
        return i;
      }
    ADD_FAILURE() << "it never ends";
    return 0;
  }
  node_status leader_status() {
    return sim_cluster.world.at(sim_cluster.leader()).node->status();
  }

  cluster sim_cluster;

private:
  kv::session_id session_{};
  std::uint64_t last_sequence_ = 0;
};

TEST_F(a_store_at_its_memory_limit, refuses_only_writes_that_add_data) {
  // Each value is counted twice, plus 300 bytes of overhead per key.
  const auto expected_keys = memory_limit_bytes / 2'300;
  EXPECT_NEAR(fill_store(), expected_keys, 3);
  EXPECT_EQ(put("k0", 1'000).code, errc::none) << "another value of the same length";
  EXPECT_EQ(put("k0", 1'001).code, errc::memory_full);
  EXPECT_EQ(sim_cluster.get("k1").value.value_or(shared_bytes{}).size(), 1'000U) << "reads go on";
  for (const auto* key : {"k0", "k1", "k2"})
    EXPECT_EQ(write(kv::erase{key, {}}).code, errc::none);
  EXPECT_EQ(put("new", 1'000).code, errc::none);
  EXPECT_TRUE(sim_cluster.settles()) << "all replicas have the same";
}

TEST_F(a_store_at_its_memory_limit, stays_full_after_a_leader_restart) {
  fill_store();
  sim_cluster.restart(sim_cluster.leader());
  ASSERT_TRUE(sim_cluster.settles());
  EXPECT_EQ(put("more", 1'000).code, errc::memory_full);
}

TEST_F(a_store_at_its_memory_limit, keeps_separate_reserves_after_large_writes) {
  constexpr std::size_t mib = 1 << 20;
  const auto message = durable::set_keys{"set"}.key(durable::folder::inbox, "entity", "1");
  ASSERT_EQ(put(message, 10).code, errc::none);
  ASSERT_EQ(put("overshoot", 2 * mib).code, errc::none);
  // A failed attempt overwrites its message.
  EXPECT_EQ(put(message, 2 * mib - 1).code, errc::none);
  EXPECT_EQ(put(message, 2 * mib).code, errc::memory_full);
  EXPECT_EQ(put("_quorate/1/a", 2 * mib).code, errc::none);
  EXPECT_EQ(put("_quorate/1/b", 1).code, errc::memory_full);
  EXPECT_EQ(write(kv::erase{"_quorate/1/a", {}}).code, errc::none);
  EXPECT_EQ(put("_quorate/1/b", 1).code, errc::none);
}

TEST_F(a_store_at_its_memory_limit, has_reserves_if_a_new_leader_finds_it_overfilled) {
  ASSERT_EQ(put("overshoot", 2 << 20).code, errc::none);
  ASSERT_EQ(put("_quorate/1/a", 1 << 20).code, errc::none);
  sim_cluster.restart(sim_cluster.leader());
  ASSERT_TRUE(sim_cluster.settles());
  EXPECT_EQ(put("_quorate/1/b", 1).code, errc::none);
  EXPECT_EQ(put("more", 1).code, errc::memory_full);
}

TEST_F(a_store_at_its_memory_limit, reports_its_memory_use) {
  EXPECT_LT(memory_taken(leader_status()), 0.1);
  fill_store();
  EXPECT_GE(memory_taken(leader_status()), 1);
}

TEST_F(a_store_at_its_memory_limit, reports_free_memory_again_after_deletions) {
  fill_store();
  for (const auto* key : {"k0", "k1"})
    EXPECT_EQ(write(kv::erase{key, {}}).code, errc::none);
  EXPECT_LT(memory_taken(leader_status()), 1) << "history that still has their values is no reason";
  EXPECT_EQ(put("more", 1'000).code, errc::none);
}

} // namespace
} // namespace quorate::driver
