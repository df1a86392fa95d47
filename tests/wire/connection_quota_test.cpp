// For whom there is room where more clients come than a node takes.
#include "runtime/wire/connection_quota.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace quorate::wire {
namespace {

/// Sixteen clients, four nodes and two operators.
class full_rooms : public ::testing::Test {
protected:
  full_rooms() : subject_({16, 4, 2, 8}) {
    while (enters(peer_role::client))
      ++clients_;
  }

  bool enters(peer_role role) {
    const auto refusal = subject_.admit(connection_id{++last_}, role);
    EXPECT_TRUE(refusal.code == errc::none || refusal.code == errc::overloaded);
    return refusal.code == errc::none;
  }

  connection_quota subject_;
  std::uint64_t last_ = 0;
  std::size_t clients_ = 0;
};

TEST_F(full_rooms, have_as_many_clients_as_is_said) {
  EXPECT_EQ(clients_, 16u);
  subject_.release(connection_id{3});
  EXPECT_TRUE(enters(peer_role::client));
  EXPECT_FALSE(enters(peer_role::client));
}

TEST_F(full_rooms, take_nodes_all_the_same) {
  for (int i = 0; i < 4; ++i)
    EXPECT_TRUE(enters(peer_role::node));
  EXPECT_FALSE(enters(peer_role::node));
  subject_.release(connection_id{1});
  EXPECT_TRUE(enters(peer_role::node)) << "in place of a client";
}

TEST_F(full_rooms, take_operators_as_long_as_they_operate) {
  EXPECT_TRUE(enters(peer_role::operator_));
  EXPECT_TRUE(enters(peer_role::operator_));
  EXPECT_FALSE(enters(peer_role::operator_));
  const connection_id first{last_ - 2};
  EXPECT_EQ(subject_.admit_to_store(first).code, errc::overloaded);
  subject_.release(connection_id{1});
  EXPECT_EQ(subject_.admit_to_store(first).code, errc::none) << "it is one of sixteen now";
  EXPECT_TRUE(enters(peer_role::operator_)) << "in its place";
}

TEST(rooms, lose_no_client_to_a_few_nodes) {
  connection_quota x{{16, 4, 2, 8}};
  for (std::uint64_t i = 1; i <= 4; ++i)
    EXPECT_EQ(x.admit(connection_id{i}, peer_role::node).code, errc::none);
  for (std::uint64_t i = 5; i <= 20; ++i)
    EXPECT_EQ(x.admit(connection_id{i}, peer_role::client).code, errc::none);
  EXPECT_EQ(x.size(), 20u);
}

TEST(rooms, fit_into_the_places_of_their_port) {
  EXPECT_EQ(connection_limits_for(4'096, 1'408).clients, 4'096u);
  for (const std::size_t places : {16u, 21u, 128u, 1'408u}) {
    const auto x = connection_limits_for(4'096, places);
    EXPECT_LE(x.clients_reserved + x.nodes + x.operators + x.handshakes, places);
    EXPECT_GE(x.clients_reserved, 3u);
    EXPECT_GE(x.nodes, 4u);
    EXPECT_GE(x.operators, 1u);
    EXPECT_GE(x.handshakes, 4u);
  }
}

TEST(rooms, take_shared_places_for_clients_beyond_their_own) {
  std::size_t left = 3;
  connection_quota x{{16, 4, 2, 8, 2}, [&](std::size_t count) { return count <= left; }};
  for (std::uint64_t i = 1; i <= 5; ++i)
    EXPECT_EQ(x.admit(connection_id{i}, peer_role::client).code, errc::none) << i;
  const auto refusal = x.admit(connection_id{6}, peer_role::client);
  EXPECT_EQ(refusal.code, errc::overloaded);
  EXPECT_NE(refusal.message.find("reached the limit of open files"), std::string::npos);
  EXPECT_EQ(x.admit(connection_id{7}, peer_role::node).code, errc::none);
  EXPECT_EQ(x.newest_client(), connection_id{5});
  x.release(connection_id{1});
  EXPECT_EQ(x.admit(connection_id{8}, peer_role::client).code, errc::none);
}

} // namespace
} // namespace quorate::wire
