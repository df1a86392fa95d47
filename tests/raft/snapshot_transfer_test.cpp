// Snapshots in parts: chunks that are lost, repeated, overtaken or damaged, and a transfer that
// another leader goes on with (N10 of the bugs that others had).

#include "runtime/raft/snapshot_transfer.hpp"

#include "tests/raft/group.hpp"

#include <gtest/gtest.h>

#include <algorithm>

namespace quorate::raft::test {
namespace {

using taken = snapshot_receiver::result;

std::shared_ptr<const snapshot> image_of(const std::string& text) {
  auto image = std::make_shared<snapshot>();
  image->last = {log_index{20}, term{3}};
  image->config.voters = replicas({1, 2, 3});
  image->image = bytes(text);
  return image;
}

snapshot_sender sender(const std::string& text, std::size_t in_flight = 2) {
  return {image_of(text), {4, in_flight}, 0};
}

TEST(a_snapshot_sender, keeps_a_few_chunks_in_flight) {
  auto s = sender("0123456789");
  EXPECT_EQ(s.next_chunk(1).bytes, bytes("0123"));
  EXPECT_EQ(s.next_chunk(1).bytes, bytes("4567"));
  EXPECT_FALSE(s.may_send_chunk());
  s.on_chunk_reply(4, false, 1, 0);
  auto third = s.next_chunk(1);
  EXPECT_EQ(third.offset, 8U);
  EXPECT_EQ(third.bytes, bytes("89"));
  s.on_chunk_reply(8, false, 1, 0);
  EXPECT_FALSE(s.may_send_chunk()) << "nothing is left";
}

TEST(a_snapshot_sender, goes_back_to_a_gap_once_a_tick) {
  auto s = sender("0123456789", 3);
  while (s.may_send_chunk())
    s.next_chunk(1);
  s.on_chunk_reply(4, true, 1, 5);
  EXPECT_EQ(s.next_chunk(1).offset, 4U);
  s.on_chunk_reply(4, true, 1, 5); // The chunk behind the lost one says so as well.
  EXPECT_EQ(s.next_chunk(1).offset, 8U);
}

TEST(a_snapshot_sender, goes_back_to_each_gap_and_not_to_old_ones) {
  auto s = sender("0123456789abcdef", 4);
  while (s.may_send_chunk())
    s.next_chunk(1);
  s.on_chunk_reply(4, true, 1, 5);
  while (s.may_send_chunk())
    s.next_chunk(1);
  s.on_chunk_reply(8, true, 1, 5);
  EXPECT_EQ(s.next_chunk(1).offset, 8U);
  s.on_chunk_reply(4, true, 1, 6); // Overtaken by the other.
  EXPECT_EQ(s.next_chunk(1).offset, 12U);
}

TEST(a_snapshot_sender, begins_anew_when_the_whole_was_damaged) {
  auto s = sender("01234567");
  while (s.may_send_chunk())
    s.next_chunk(1);
  s.on_chunk_reply(4, false, 1, 5);
  s.on_chunk_reply(0, true, 1, 5);
  EXPECT_EQ(s.next_chunk(1).offset, 0U);
}

// A receiver that began anew has less than it once said, and an answer from before that may come
// late (simulator, seed 207360943636013: the image never arrived).
TEST(a_snapshot_sender, believes_the_answer_to_the_newest_round) {
  auto s = sender("0123456789abcdef", 4);
  while (s.may_send_chunk())
    s.next_chunk(7);
  s.on_chunk_reply(12, true, 7, 5);
  s.on_chunk_reply(4, true, 8, 6);
  EXPECT_EQ(s.next_chunk(8).offset, 4U);
  s.on_chunk_reply(12, true, 7, 7);
  EXPECT_EQ(s.next_chunk(8).offset, 8U);
}

TEST(a_snapshot_sender, repeats_what_nobody_answers_later_and_later) {
  auto s = sender("01234567");
  while (s.may_send_chunk())
    s.next_chunk(1);
  s.retry_on_timeout(9, 10);
  EXPECT_FALSE(s.may_send_chunk());
  s.retry_on_timeout(10, 10);
  EXPECT_EQ(s.next_chunk(1).offset, 0U);
  s.next_chunk(1);
  s.retry_on_timeout(29, 10);
  EXPECT_FALSE(s.may_send_chunk());
  s.retry_on_timeout(30, 10);
  EXPECT_TRUE(s.may_send_chunk());
}

TEST(a_snapshot_sender, asks_about_an_image_that_is_all_there_by_its_last_chunk) {
  auto s = sender("01234567");
  while (s.may_send_chunk())
    s.next_chunk(1);
  s.on_chunk_reply(8, false, 1, 1);
  s.retry_on_timeout(11, 10);
  EXPECT_EQ(s.next_chunk(1).offset, 4U);
}

TEST(a_snapshot_receiver, takes_each_byte_once) {
  auto s = sender("0123456789", 3);
  auto first = s.next_chunk(1);
  auto second = s.next_chunk(1);
  auto third = s.next_chunk(1);
  snapshot_receiver r{first};
  EXPECT_EQ(r.add_chunk(second), taken::gap);
  EXPECT_EQ(r.add_chunk(first), taken::appended);
  EXPECT_EQ(r.add_chunk(first), taken::duplicate);
  EXPECT_EQ(r.add_chunk(third), taken::gap);
  EXPECT_EQ(r.add_chunk(second), taken::appended);
  EXPECT_EQ(r.add_chunk(third), taken::complete);
  auto got = r.finish();
  EXPECT_EQ(got->image, bytes("0123456789"));
  EXPECT_EQ(got->config, image_of("")->config);
}

TEST(a_snapshot_receiver, takes_chunks_that_are_cut_elsewhere) {
  auto s = sender("0123456789");
  snapshot_sender other{image_of("0123456789"), {7, 2}, 0};
  auto first = s.next_chunk(1);
  snapshot_receiver r{first};
  EXPECT_EQ(r.add_chunk(first), taken::appended);
  EXPECT_EQ(r.add_chunk(other.next_chunk(1)), taken::appended);
  EXPECT_EQ(r.size(), 7U);
  EXPECT_EQ(r.add_chunk(other.next_chunk(1)), taken::complete);
  EXPECT_EQ(r.finish()->image, bytes("0123456789"));
}

TEST(a_snapshot_receiver, notices_that_the_whole_is_damaged) {
  auto s = sender("01234567");
  auto first = s.next_chunk(1);
  auto second = s.next_chunk(1);
  second.bytes = bytes("4x67");
  snapshot_receiver r{first};
  EXPECT_EQ(r.add_chunk(first), taken::appended);
  EXPECT_EQ(r.add_chunk(second), taken::checksum_mismatch);
}

TEST(a_snapshot_receiver, takes_an_empty_image) {
  auto s = sender("");
  auto only = s.next_chunk(1);
  EXPECT_FALSE(s.may_send_chunk());
  snapshot_receiver r{only};
  EXPECT_EQ(r.add_chunk(only), taken::complete);
  EXPECT_TRUE(r.finish()->image.empty());
}

TEST(a_chunk, that_no_correct_leader_sends_is_refused) {
  auto good = sender("0123456789").next_chunk(1);
  EXPECT_TRUE(well_formed(good, term{3}));
  EXPECT_FALSE(well_formed(good, term{2})) << "an image of a later term than its sender's";
  auto bad = good;
  bad.offset = 8;
  EXPECT_FALSE(well_formed(bad, term{3})) << "beyond the end";
  bad = good;
  bad.bytes = {};
  EXPECT_FALSE(well_formed(bad, term{3})) << "no progress";
  bad = good;
  bad.total_bytes = ~std::uint64_t{0};
  EXPECT_FALSE(well_formed(bad, term{3})) << "larger than anybody may ask for";
  bad = good;
  bad.config = nullptr;
  EXPECT_FALSE(well_formed(bad, term{3}));
}

// -- in a group -----------------------------------------------------------------------------------

/// 3 is too late for the log of 1; images go in chunks of ten bytes.
struct in_parts : testing::Test {
  in_parts() : g(few_bytes()) {
    g.elect(1);
    g.isolate(3);
    for (int i = 0; i < 10; ++i)
      EXPECT_TRUE(g.propose(1, "c" + std::to_string(i)));
    g.deliver();
    compact(1);
    g.heal();
  }

  static group::options few_bytes() {
    group::options from;
    from.voters = 3;
    from.each.retained_entries = 2;
    from.each.snapshot_chunk_bytes = 10;
    from.each.snapshot_chunks_in_flight_max = 2;
    return from;
  }

  void compact(unsigned id) {
    g.core_of(id).compact(g[id].applied_to, bytes(std::string(95, 'i')));
    g.pump(id);
  }

  /// After so many, chunks are lost.
  void chunks_left(unsigned left) {
    g.drop_if([left](const envelope& m) mutable {
      if (!std::holds_alternative<install_snapshot>(m.content))
        return false;
      if (left == 0)
        return true;
      --left;
      return false;
    });
  }

  group g;
};

TEST_F(in_parts, an_image_arrives) {
  g.run(4);
  EXPECT_EQ(g[3].installs, 1U);
  EXPECT_EQ(g[3].durable.image->image.size(), 95U);
  EXPECT_EQ(g.core_of(1).counts().snapshots_sent, 1U);
  EXPECT_EQ(g.core_of(1).counts().snapshot_chunks_sent, 10U);
}

TEST_F(in_parts, an_image_arrives_though_every_fifth_message_is_lost) {
  base::random luck{7};
  g.drop_if([&](const envelope&) { return luck.chance(20); });
  g.run(60);
  EXPECT_EQ(g[3].installs, 1U);
  EXPECT_EQ(g.core_of(1).counts().snapshots_sent, 1U);
  EXPECT_LE(g.core_of(1).counts().snapshot_chunks_sent, 40U);
}

TEST_F(in_parts, half_an_image_is_nothing) {
  chunks_left(4);
  g.run(2);
  auto before = g.now(3);
  EXPECT_EQ(before.commit, log_index{2});
  g.restart(3);
  EXPECT_EQ(g.now(3).last_log_position, before.last_log_position);
  EXPECT_EQ(g[3].durable.image, nullptr);
  g.heal();
  g.run(30);
  EXPECT_EQ(g[3].installs, 1U);
}

TEST_F(in_parts, another_leader_goes_on_where_the_first_was) {
  chunks_left(6);
  g.run(2);
  compact(2); // The same state at the same index: the same bytes.
  g.heal();
  g.crash(1);
  for (int i = 0; i < 40 && g.leader() != 2; ++i) {
    g.tick(2);
    g.tick(3);
    g.deliver();
  }
  ASSERT_EQ(g.leader(), 2U);
  g.run(6);
  EXPECT_EQ(g[3].installs, 1U);
  EXPECT_LE(g.core_of(2).counts().snapshot_chunks_sent, 7U) << "not all ten again";
}

TEST_F(in_parts, the_image_that_is_on_its_way_stays_the_same_while_newer_ones_are_taken) {
  g.hold_writes(3);
  g.run(2);
  for (int i = 0; i < 5; ++i)
    EXPECT_TRUE(g.propose(1, "d" + std::to_string(i)));
  g.deliver();
  compact(1);
  g.sync(3);
  g.run(6);
  EXPECT_EQ(g.now(3).applied, g.now(1).applied);
}

} // namespace
} // namespace quorate::raft::test
