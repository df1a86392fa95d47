// Which peers are admitted when a node is at its client limit.
#include "runtime/wire/connection_quota.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace quorate::wire {
namespace {

/// A quota for 16 clients, 4 nodes and 2 operators, with all client slots in use.
class a_full_quota : public ::testing::Test {
protected:
  a_full_quota() : quota_({16, 4, 2, 8}) {
    while (try_admit(peer_role::client))
      ++admitted_clients_;
  }

  bool try_admit(peer_role role) {
    const auto refusal = quota_.admit(connection_id{++last_connection_id_}, role);
    EXPECT_TRUE(refusal.code == errc::none || refusal.code == errc::overloaded);
    return refusal.code == errc::none;
  }

  connection_quota quota_;
  std::uint64_t last_connection_id_ = 0;
  std::size_t admitted_clients_ = 0;
};

TEST_F(a_full_quota, admits_exactly_the_configured_number_of_clients) {
  EXPECT_EQ(admitted_clients_, 16u);
  quota_.release(connection_id{3});
  EXPECT_TRUE(try_admit(peer_role::client));
  EXPECT_FALSE(try_admit(peer_role::client));
}

TEST_F(a_full_quota, still_admits_nodes) {
  for (int i = 0; i < 4; ++i)
    EXPECT_TRUE(try_admit(peer_role::node));
  EXPECT_FALSE(try_admit(peer_role::node));
  quota_.release(connection_id{1});
  EXPECT_TRUE(try_admit(peer_role::node)) << "in place of a client";
}

TEST_F(a_full_quota, admits_operators_until_they_use_the_store) {
  EXPECT_TRUE(try_admit(peer_role::operator_));
  EXPECT_TRUE(try_admit(peer_role::operator_));
  EXPECT_FALSE(try_admit(peer_role::operator_));
  const connection_id first{last_connection_id_ - 2};
  EXPECT_EQ(quota_.admit_as_store_client(first).code, errc::overloaded);
  quota_.release(connection_id{1});
  EXPECT_EQ(quota_.admit_as_store_client(first).code, errc::none) << "it is one of sixteen now";
  EXPECT_TRUE(try_admit(peer_role::operator_)) << "in its place";
}

TEST(connection_quota, nodes_use_their_reserved_slots_first) {
  connection_quota quota{{16, 4, 2, 8}};
  for (std::uint64_t i = 1; i <= 4; ++i)
    EXPECT_EQ(quota.admit(connection_id{i}, peer_role::node).code, errc::none);
  for (std::uint64_t i = 5; i <= 20; ++i)
    EXPECT_EQ(quota.admit(connection_id{i}, peer_role::client).code, errc::none);
  EXPECT_EQ(quota.size(), 20u);
}

TEST(connection_quota, limits_fit_the_reserved_slots_of_the_port) {
  EXPECT_EQ(connection_limits_for(4'096, 1'408).client_slots, 4'096u);
  for (const std::size_t slots : {16u, 21u, 128u, 1'408u}) {
    const auto sizes = connection_limits_for(4'096, slots);
    EXPECT_LE(sizes.reserved_client_slots + sizes.node_slots + sizes.operator_slots
                + sizes.handshake_slots,
              slots);
    EXPECT_GE(sizes.reserved_client_slots, 3u);
    EXPECT_GE(sizes.node_slots, 4u);
    EXPECT_GE(sizes.operator_slots, 1u);
    EXPECT_GE(sizes.handshake_slots, 4u);
  }
}

TEST(connection_quota, uses_shared_slots_for_additional_clients) {
  std::size_t left = 3;
  connection_quota quota{{16, 4, 2, 8, 2}, [&](std::size_t count) { return count <= left; }};
  for (std::uint64_t i = 1; i <= 5; ++i)
    EXPECT_EQ(quota.admit(connection_id{i}, peer_role::client).code, errc::none) << i;
  const auto refusal = quota.admit(connection_id{6}, peer_role::client);
  EXPECT_EQ(refusal.code, errc::overloaded);
  EXPECT_NE(refusal.message.find("reached the limit of open files"), std::string::npos);
  EXPECT_EQ(quota.admit(connection_id{7}, peer_role::node).code, errc::none);
  EXPECT_EQ(quota.newest_client(), connection_id{5});
  quota.release(connection_id{1});
  EXPECT_EQ(quota.admit(connection_id{8}, peer_role::client).code, errc::none);
}

TEST(connection_quota, admits_an_operator_when_clients_have_all_file_descriptors) {
  connection_quota quota{{16, 4, 1, 8, 1}, [](std::size_t count) { return count == 0; }};
  ASSERT_EQ(quota.admit(connection_id{1}, peer_role::client).code, errc::none);
  ASSERT_EQ(quota.admit(connection_id{2}, peer_role::client).code, errc::overloaded);
  EXPECT_EQ(quota.admit(connection_id{3}, peer_role::operator_).code, errc::none);
  EXPECT_EQ(quota.admit(connection_id{4}, peer_role::operator_).code, errc::overloaded);
}

} // namespace
} // namespace quorate::wire
