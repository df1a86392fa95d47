// Admission and eviction when too many handshakes are pending.
#include "runtime/wire/pending_handshakes.hpp"

#include <gtest/gtest.h>

namespace quorate::wire {
namespace {

constexpr auto no_connection = connection_id{};

TEST(pending_handshakes, admits_connections_up_to_the_limit) {
  pending_handshakes x{2};
  EXPECT_EQ(x.add(connection_id{1}, "a", 0), no_connection);
  EXPECT_EQ(x.next_accept_time_ms(), 0u);
  EXPECT_EQ(x.add(connection_id{2}, "b", 0), no_connection);
  EXPECT_EQ(x.size(), 2u);
}

TEST(a_full_handshake_table, lets_started_handshakes_finish) {
  pending_handshakes table{3};
  for (std::uint64_t i = 1; i <= 3; ++i) {
    table.add(connection_id{i}, "a", 100 * i);
    table.mark_handshake_started(connection_id{i});
  }
  EXPECT_EQ(table.next_accept_time_ms(), 100 + pending_handshakes::handshake_timeout_ms);
  table.remove(connection_id{2});
  EXPECT_EQ(table.next_accept_time_ms(), 0u);
}

TEST(a_full_handshake_table, soon_evicts_peers_that_send_nothing) {
  pending_handshakes table{3};
  table.add(connection_id{1}, "node", 0);
  table.mark_handshake_started(connection_id{1});
  table.add(connection_id{2}, "bad", 10);
  table.add(connection_id{3}, "bad", 20);
  EXPECT_EQ(table.next_accept_time_ms(), 10 + pending_handshakes::first_byte_timeout_ms);
  EXPECT_EQ(table.add(connection_id{4}, "other", 10 + pending_handshakes::first_byte_timeout_ms),
            connection_id{2});
  EXPECT_EQ(table.size(), 3u);
}

TEST(a_full_handshake_table, soon_evicts_refused_peers) {
  pending_handshakes table{2};
  for (std::uint64_t i = 1; i <= 2; ++i) {
    table.add(connection_id{i}, "a", 0);
    table.mark_handshake_started(connection_id{i});
  }
  table.mark_refused(connection_id{2}, 50);
  EXPECT_EQ(table.next_accept_time_ms(), 50 + pending_handshakes::linger_ms);
  EXPECT_EQ(table.add(connection_id{3}, "a", 50 + pending_handshakes::linger_ms), connection_id{2});
}

TEST(a_full_handshake_table, evicts_the_oldest_connection_of_the_busiest_host) {
  pending_handshakes table{4};
  table.add(connection_id{1}, "good", 0);
  for (std::uint64_t i = 2; i <= 4; ++i)
    table.add(connection_id{i}, "bad", 0);
  constexpr auto late = pending_handshakes::first_byte_timeout_ms;
  EXPECT_EQ(table.add(connection_id{5}, "bad", late), connection_id{2});
  EXPECT_EQ(table.add(connection_id{6}, "other", late), connection_id{3});
}

TEST(pending_handshakes, frees_the_slot_of_a_removed_connection) {
  pending_handshakes table{1};
  table.add(connection_id{1}, "a", 0);
  table.remove(connection_id{1});
  table.remove(connection_id{7});
  EXPECT_EQ(table.size(), 0u);
  EXPECT_EQ(table.add(connection_id{2}, "a", 0), no_connection);
}

} // namespace
} // namespace quorate::wire
