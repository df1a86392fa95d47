// Messages that are about as large as a frame, or larger.
#include "runtime/base/limits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/wire/forwarding.hpp"
#include "runtime/wire/watch_frames.hpp"
#include "tests/wire/two_ends.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::wire {
namespace {

TEST(an_oversized_entry, of_an_earlier_release_reaches_a_node_that_announces_room_for_it) {
  for (const auto role : {peer_role::node, peer_role::client}) {
    auto receiver = node_named("n2");
    // The client role's limits simulate a node of an earlier release, which announces the same
    // limits.
    receiver.limits = local_link_limits(role);
    connection ends{node_named("n1"), receiver};
    ends.settle();
    raft::entry entry;
    entry.payload = std::string(limits::link_window_bytes + 1, 'x');
    raft::envelope envelope;
    envelope.from.storage = ends.answerer.peer().storage;
    envelope.from_boot = ends.answerer.peer().boot;
    envelope.cluster = ends.answerer.peer().cluster;
    envelope.content = raft::append{{}, {entry}, {}, 1};
    const auto sent = ends.dialer.send(node_mail{"n1:7400", "n2:7400", envelope});
    EXPECT_EQ(static_cast<bool>(sent), role == peer_role::node);
    ends.settle();
    EXPECT_EQ(ends.answerer.take_messages().size(), sent ? 1U : 0U);
    EXPECT_EQ(ends.answerer.phase(), link_phase::open);
  }
}

TEST(an_oversized_request, is_refused_by_the_connection_when_it_is_to_be_forwarded) {
  auto ends = greeted(peer_role::operator_);
  const kv::change_request change{std::string(limits::frame_payload_bytes_max, 'x')};
  const forward_request request{"n3:7400", encode_for_forwarding(kv::store_request{change})};
  EXPECT_EQ(ends.dialer.send(call<forward_request>{call_id{1}, request}).error().code,
            errc::invalid_argument);
}

TEST(many_watches, with_long_keys_are_sent_in_several_frames_and_in_order) {
  constexpr std::uint64_t count = 12;
  kv::watch_request_batch calls;
  for (std::uint64_t id = 1; id <= count; ++id) {
    kv::watch_begin begin;
    begin.id = kv::watch_id{id};
    begin.keys = kv::single_key(std::string(limits::key_bytes_max, 'k'));
    calls.requests.emplace_back(begin);
  }
  auto ends = greeted(peer_role::operator_);
  std::uint64_t last = 0;
  for (const auto& batch : split_into_frames(calls)) {
    EXPECT_TRUE(ends.dialer.send(batch));
    ends.settle();
    for (const auto& request : batch.requests)
      EXPECT_EQ(std::get<kv::watch_begin>(request).id.value, ++last);
  }
  EXPECT_EQ(last, count);
}

} // namespace
} // namespace quorate::wire
