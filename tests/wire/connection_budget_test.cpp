// Who gets the connections that a process has files for.
#include "runtime/wire/connection_budget.hpp"

#include <gtest/gtest.h>

#include <cstddef>

namespace quorate::wire {
namespace {

/// As many as it gets, up to a million.
std::size_t fill(connection_budget& of, connection_budget::port_id port) {
  std::size_t out = 0;
  while (out < 1'000'000 && of.take_shared(port, out + 1))
    ++out;
  return out;
}

TEST(connection_budget, keeps_places_for_the_other_ports) {
  for (const std::size_t places : {128u, 768u, 20'000u}) {
    connection_budget x{places};
    const auto cluster = x.open(port_use::cluster);
    const auto probes = x.open(port_use::other);
    const auto etcd = x.open(port_use::other);
    const auto taken = fill(x, etcd);
    EXPECT_GT(taken, places / 2) << "most of them are for whoever comes";
    EXPECT_EQ(taken + x.reserved(cluster) + x.reserved(probes) + x.reserved(etcd), places);
    EXPECT_FALSE(x.take_shared(cluster, 1));
    EXPECT_GE(x.reserved(cluster), 16u);
    EXPECT_GE(x.reserved(probes), 8u);
  }
}

TEST(connection_budget, gives_places_back) {
  connection_budget x{768};
  const auto first = x.open(port_use::other);
  const auto second = x.open(port_use::cluster);
  const auto all = fill(x, first);
  EXPECT_FALSE(x.take_shared(second, 1));
  EXPECT_TRUE(x.take_shared(first, all - 10));
  EXPECT_TRUE(x.take_shared(second, 10));
  EXPECT_FALSE(x.take_shared(second, 11));
  x.close(first);
  EXPECT_TRUE(x.take_shared(second, 11));
}

TEST(connection_budget, has_places_for_many_ports) {
  connection_budget x{768};
  std::size_t own = 0;
  for (int i = 0; i < 50; ++i)
    own += x.reserved(x.open(i % 3 == 0 ? port_use::cluster : port_use::other));
  EXPECT_LE(own, 768u / 2 + 50);
}

TEST(connection_budget, asks_for_idle_connections_while_few_places_are_left) {
  connection_budget x{768};
  const auto port = x.open(port_use::other);
  const auto all = fill(x, port);
  EXPECT_GT(x.surplus(port).idle, 0u);
  EXPECT_EQ(x.surplus(port).any, 0u);
  EXPECT_TRUE(x.take_shared(port, all / 2));
  EXPECT_EQ(x.surplus(port).idle, 0u);
}

TEST(connection_budget, that_shrinks_takes_from_the_port_that_has_most) {
  connection_budget x{768};
  const auto small = x.open(port_use::other);
  const auto large = x.open(port_use::other);
  EXPECT_TRUE(x.take_shared(small, 100));
  EXPECT_TRUE(x.take_shared(large, 400));
  x.resize(400);
  EXPECT_EQ(x.surplus(small).any, 0u);
  EXPECT_EQ(x.surplus(large).any, 500 - (400 - x.reserved(small) - x.reserved(large)));
  EXPECT_FALSE(x.take_shared(small, 101));
  EXPECT_TRUE(x.take_shared(large, 200)) << "fewer are always granted";
}

TEST(files, are_kept_for_the_data_and_for_other_nodes) {
  EXPECT_EQ(files_for_connections(1'024, 0), 768u);
  EXPECT_EQ(files_for_connections(256, 0), 128u);
  EXPECT_EQ(files_for_connections(1'024, 600), 296u) << "the service has opened many";
  EXPECT_EQ(files_for_connections(1'024, 5'000), 0u);
  EXPECT_EQ(files_for_connections(required_file_limit(4'096), 0), required_file_limit(4'096) - 256);
}

} // namespace
} // namespace quorate::wire
