// Who has to wait, and who has to go, when too many have connected and said nothing.
#include "runtime/wire/pending_handshakes.hpp"

#include <gtest/gtest.h>

namespace quorate::wire {
namespace {

constexpr auto nobody = connection_id{};

TEST(pending_handshakes, lets_everybody_in_who_fits) {
  pending_handshakes x{2};
  EXPECT_EQ(x.add(connection_id{1}, "a", 0), nobody);
  EXPECT_EQ(x.accepts_at_ms(), 0u);
  EXPECT_EQ(x.add(connection_id{2}, "b", 0), nobody);
  EXPECT_EQ(x.size(), 2u);
}

TEST(a_full_waiting_list, lets_those_finish_who_greet) {
  pending_handshakes x{3};
  for (std::uint64_t i = 1; i <= 3; ++i) {
    x.add(connection_id{i}, "a", 100 * i);
    x.handshake_started(connection_id{i});
  }
  EXPECT_EQ(x.accepts_at_ms(), 100 + pending_handshakes::handshake_timeout_ms);
  x.remove(connection_id{2});
  EXPECT_EQ(x.accepts_at_ms(), 0u);
}

TEST(a_full_waiting_list, gives_those_who_say_nothing_a_moment_only) {
  pending_handshakes x{3};
  x.add(connection_id{1}, "node", 0);
  x.handshake_started(connection_id{1});
  x.add(connection_id{2}, "bad", 10);
  x.add(connection_id{3}, "bad", 20);
  EXPECT_EQ(x.accepts_at_ms(), 10 + pending_handshakes::first_byte_timeout_ms);
  EXPECT_EQ(x.add(connection_id{4}, "other", 10 + pending_handshakes::first_byte_timeout_ms),
            connection_id{2});
  EXPECT_EQ(x.size(), 3u);
}

TEST(a_full_waiting_list, waits_little_for_those_who_were_refused_to_leave) {
  pending_handshakes x{2};
  for (std::uint64_t i = 1; i <= 2; ++i) {
    x.add(connection_id{i}, "a", 0);
    x.handshake_started(connection_id{i});
  }
  x.refused(connection_id{2}, 50);
  EXPECT_EQ(x.accepts_at_ms(), 50 + pending_handshakes::linger_ms);
  EXPECT_EQ(x.add(connection_id{3}, "a", 50 + pending_handshakes::linger_ms), connection_id{2});
}

TEST(a_full_waiting_list, sends_away_the_oldest_of_the_host_with_most) {
  pending_handshakes x{4};
  x.add(connection_id{1}, "good", 0);
  for (std::uint64_t i = 2; i <= 4; ++i)
    x.add(connection_id{i}, "bad", 0);
  constexpr auto late = pending_handshakes::first_byte_timeout_ms;
  EXPECT_EQ(x.add(connection_id{5}, "bad", late), connection_id{2});
  EXPECT_EQ(x.add(connection_id{6}, "other", late), connection_id{3});
}

TEST(pending_handshakes, has_room_again_when_somebody_leaves) {
  pending_handshakes x{1};
  x.add(connection_id{1}, "a", 0);
  x.remove(connection_id{1});
  x.remove(connection_id{7});
  EXPECT_EQ(x.size(), 0u);
  EXPECT_EQ(x.add(connection_id{2}, "a", 0), nobody);
}

} // namespace
} // namespace quorate::wire
