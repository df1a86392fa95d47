// How a process's connection slots are divided among its ports.
#include "runtime/wire/connection_budget.hpp"

#include <gtest/gtest.h>

#include <cstddef>

namespace quorate::wire {
namespace {

/// Takes as many shared slots as possible, up to a million, and returns their number.
std::size_t take_all_shared_slots(connection_budget& budget, connection_budget::port_id port) {
  std::size_t out = 0;
  while (out < 1'000'000 && budget.try_set_shared_slots(port, out + 1))
    ++out;
  return out;
}

TEST(connection_budget, reserves_slots_for_each_port) {
  for (const std::size_t slots : {128u, 768u, 20'000u}) {
    connection_budget budget{slots};
    const auto cluster = budget.add_port(port_use::cluster);
    const auto probes = budget.add_port(port_use::other);
    const auto etcd = budget.add_port(port_use::other);
    const auto taken = take_all_shared_slots(budget, etcd);
    EXPECT_GT(taken, slots / 2) << "most of them are for whoever comes";
    EXPECT_EQ(taken + budget.reserved_slots_of(cluster) + budget.reserved_slots_of(probes)
                + budget.reserved_slots_of(etcd),
              slots);
    EXPECT_FALSE(budget.try_set_shared_slots(cluster, 1));
    EXPECT_GE(budget.reserved_slots_of(cluster), 16u);
    EXPECT_GE(budget.reserved_slots_of(probes), 8u);
  }
}

TEST(connection_budget, reuses_released_slots) {
  connection_budget budget{768};
  const auto first = budget.add_port(port_use::other);
  const auto second = budget.add_port(port_use::cluster);
  const auto all = take_all_shared_slots(budget, first);
  EXPECT_FALSE(budget.try_set_shared_slots(second, 1));
  EXPECT_TRUE(budget.try_set_shared_slots(first, all - 10));
  EXPECT_TRUE(budget.try_set_shared_slots(second, 10));
  EXPECT_FALSE(budget.try_set_shared_slots(second, 11));
  budget.remove_port(first);
  EXPECT_TRUE(budget.try_set_shared_slots(second, 11));
}

TEST(connection_budget, keeps_half_of_the_slots_shared_with_many_ports) {
  connection_budget x{768};
  std::size_t reserved = 0;
  for (int i = 0; i < 50; ++i)
    reserved += x.reserved_slots_of(x.add_port(i % 3 == 0 ? port_use::cluster : port_use::other));
  EXPECT_LE(reserved, 768u / 2 + 50);
}

TEST(connection_budget, evicts_idle_connections_when_few_slots_are_left) {
  connection_budget budget{768};
  const auto port = budget.add_port(port_use::other);
  const auto all = take_all_shared_slots(budget, port);
  EXPECT_GT(budget.connections_to_close(port).idle, 0u);
  EXPECT_EQ(budget.connections_to_close(port).any, 0u);
  EXPECT_TRUE(budget.try_set_shared_slots(port, all / 2));
  EXPECT_EQ(budget.connections_to_close(port).idle, 0u);
}

TEST(connection_budget, shrinks_the_port_with_the_most_shared_slots) {
  connection_budget budget{768};
  const auto small = budget.add_port(port_use::other);
  const auto large = budget.add_port(port_use::other);
  EXPECT_TRUE(budget.try_set_shared_slots(small, 100));
  EXPECT_TRUE(budget.try_set_shared_slots(large, 400));
  budget.resize(400);
  EXPECT_EQ(budget.connections_to_close(small).any, 0u);
  EXPECT_EQ(budget.connections_to_close(large).any,
            500 - (400 - budget.reserved_slots_of(small) - budget.reserved_slots_of(large)));
  EXPECT_FALSE(budget.try_set_shared_slots(small, 101));
  EXPECT_TRUE(budget.try_set_shared_slots(large, 200)) << "fewer are always granted";
}

TEST(files, are_reserved_for_storage_and_outbound_connections) {
  EXPECT_EQ(inbound_descriptor_budget(1'024, 0), 768u);
  EXPECT_EQ(inbound_descriptor_budget(256, 0), 128u);
  EXPECT_EQ(inbound_descriptor_budget(1'024, 600), 296u) << "the service has opened many";
  EXPECT_EQ(inbound_descriptor_budget(1'024, 5'000), 0u);
  EXPECT_EQ(inbound_descriptor_budget(required_file_limit(4'096), 0),
            required_file_limit(4'096) - 256);
}

} // namespace
} // namespace quorate::wire
