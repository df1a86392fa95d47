// Two ends of a connection, without one: what they say to each other, and how it ends.
#include "runtime/wire/link.hpp"

#include "runtime/base/random.hpp"
#include "runtime/base/succession.hpp"
#include "runtime/wire/handshake.hpp"
#include "tests/wire/examples.hpp"
#include "tests/wire/two_ends.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace quorate::wire {
namespace {

node_mail mail_from(const std::string& name) {
  return {name + ":7400", "b:7400", discover_request{}};
}

TEST(a_link, is_open_when_both_have_greeted) {
  auto x = greeted();
  EXPECT_EQ(x.dialer.peer().name, "b");
  EXPECT_EQ(x.answerer.peer().name, "a");
}

TEST(a_link, reports_how_many_shard_calls_it_has_read_when_it_closes_or_times_out) {
  for (const bool times_out : {false, true}) {
    auto x = greeted();
    ASSERT_TRUE(x.dialer.send(calls::open_channel{}));
    ASSERT_TRUE(x.dialer.send(call<calls::request>{call_id{7}, {}}));
    x.settle();
    if (times_out)
      x.answerer.tick(x.now_ms + 60'000);
    else
      x.answerer.close(make_error(errc::shutting_down));
    ASSERT_TRUE(x.dialer.send(call<calls::request>{call_id{8}, {}}));
    x.settle();
    EXPECT_EQ(x.dialer.calls_received_by_peer(), 1U);
    EXPECT_EQ(x.answerer.take_messages().size(), 2U) << "the second call is never passed on";
  }
}

TEST(a_link, is_open_when_the_greetings_come_byte_by_byte) {
  connection x{node_named("a"), node_named("b")};
  x.settle(1);
  EXPECT_EQ(x.dialer.phase(), link_phase::open);
  EXPECT_EQ(x.answerer.phase(), link_phase::open);
}

TEST(a_link, takes_no_length_of_hello_for_a_tls_record) {
  for (std::size_t length = 1; length <= limits::name_bytes_max; ++length) {
    auto dialer = node_named("a");
    dialer.name.assign(length, 'a');
    connection ends{dialer, node_named("b")};
    ends.settle();
    EXPECT_EQ(ends.answerer.phase(), link_phase::open) << length;
  }
}

TEST(a_link, says_nothing_before_it_was_greeted) {
  link x{options_of(node_named("b"), false), 0};
  EXPECT_FALSE(x.has_output());
  EXPECT_EQ(x.send(mail_from("b")).error().code, errc::unreachable);
}

TEST(a_link, carries_mail_and_calls) {
  auto x = greeted();
  ASSERT_TRUE(x.dialer.send(mail_from("a")));
  ASSERT_TRUE(x.dialer.send(call<ops::status_request>{call_id{7}, {}}));
  x.settle(3);
  const auto got = x.answerer.take_messages();
  ASSERT_EQ(got.size(), 2u);
  EXPECT_EQ(std::get<node_mail>(got[0]).from, "a:7400");
  EXPECT_EQ(std::get<call<ops::status_request>>(got[1]).id, call_id{7});
  ASSERT_TRUE(x.answerer.send(call_refused{call_id{7}, make_error(errc::overloaded)}));
  x.settle();
  EXPECT_EQ(x.dialer.take_messages().size(), 1u);
}

TEST(a_link, refuses_another_cluster_and_tells_it_why) {
  auto other = node_named("a");
  other.cluster_name = "another";
  connection x{other, node_named("b")};
  x.settle();
  EXPECT_EQ(x.answerer.cause_of_close(), close_cause::closed_locally);
  EXPECT_EQ(x.dialer.cause_of_close(), close_cause::refused);
  EXPECT_EQ(x.dialer.close_reason().code, errc::cluster_name_differs);
}

TEST(a_link, refuses_a_cluster_of_the_same_name_and_another_fingerprint) {
  auto other = node_named("a");
  other.cluster = {1, 2};
  auto own = node_named("b");
  own.cluster = {3, 4};
  connection x{other, own};
  x.settle();
  EXPECT_EQ(x.dialer.close_reason().code, errc::foreign_cluster);
}

/// So that the nodes of the old cluster learn that it is over; but their services don't touch the
/// new one's store.
TEST(a_link, carries_only_mail_between_a_cluster_and_the_one_that_was_recovered_from_it) {
  auto old = node_named("a");
  old.cluster = {1, 2};
  auto recovered = node_named("b");
  recovered.cluster = base::successor_fingerprint(old.cluster, 3);
  for (const bool old_dials : {true, false}) {
    connection x{old_dials ? old : recovered, old_dials ? recovered : old};
    x.settle();
    ASSERT_EQ(x.dialer.phase(), link_phase::open) << to_string(x.dialer.close_reason());
    ASSERT_TRUE(x.dialer.send(mail_from(old_dials ? "a" : "b")));
    ASSERT_TRUE(x.dialer.send(call<kv::request>{call_id{1}, kv::open_session_request{}}));
    x.settle();
    EXPECT_EQ(x.answerer.take_messages().size(), 1u);
    const auto got = x.dialer.take_messages();
    ASSERT_EQ(got.size(), 1u);
    EXPECT_EQ(std::get<call_refused>(got[0]).why.code, errc::permission_denied);
  }
  auto client = somebody(peer_role::client);
  client.cluster = old.cluster;
  connection x{client, recovered};
  x.settle();
  EXPECT_EQ(x.dialer.close_reason().code, errc::foreign_cluster) << "a client finds out at once";
}

TEST(a_link, refuses_a_release_before_the_preceding_one_and_names_the_upgrade_step) {
  for (auto old :
       {node_named("old"), somebody(peer_role::client), somebody(peer_role::operator_)}) {
    old.versions.format = old.versions.feature_level = membership::feature_level_min;
    connection preceding{old, node_named("b")};
    preceding.settle();
    EXPECT_EQ(preceding.dialer.phase(), link_phase::open);
    old.versions.format = --old.versions.feature_level;
    connection older{old, node_named("b")};
    older.settle();
    for (const auto& reason : {older.dialer.close_reason(), older.answerer.close_reason()}) {
      EXPECT_EQ(reason.code, errc::protocol_unsupported);
      EXPECT_NE(reason.message.find(old.name), std::string::npos) << reason.message;
      EXPECT_NE(reason.message.find("upgrades to 0.7.0 first"), std::string::npos);
    }
  }
}

TEST(a_link, refuses_an_old_node_that_it_has_dialed) {
  auto old = node_named("old");
  old.versions.format = old.versions.feature_level = membership::feature_level_min - 1;
  connection x{somebody(peer_role::client), old};
  x.settle();
  EXPECT_EQ(x.dialer.close_reason().code, errc::protocol_unsupported);
}

TEST(a_link, refuses_itself) {
  connection x{node_named("a"), node_named("a")};
  x.settle();
  EXPECT_EQ(x.dialer.close_reason().code, errc::invalid_argument);
}

TEST(a_link, refuses_protocols_that_it_does_not_speak) {
  auto newer = node_named("a");
  newer.versions.protocol_min = newer.versions.protocol_max = 2;
  connection x{newer, node_named("b")};
  x.settle();
  EXPECT_EQ(x.dialer.close_reason().code, errc::protocol_unsupported);
}

TEST(a_link, ends_when_its_peer_speaks_for_another) {
  auto x = greeted();
  ASSERT_TRUE(x.dialer.send(mail_from("c")));
  x.settle();
  EXPECT_EQ(x.answerer.close_reason().code, errc::untrusted_peer);
  EXPECT_TRUE(x.answerer.take_messages().empty());
  EXPECT_EQ(x.dialer.cause_of_close(), close_cause::closed_by_peer);
  EXPECT_EQ(x.dialer.close_reason().code, errc::untrusted_peer);
}

TEST(a_link, ends_when_its_peer_registers_as_another) {
  auto x = greeted();
  membership::register_request request;
  request.name = "c";
  ASSERT_TRUE(x.dialer.send(node_mail{"a:7400", "b:7400", request}));
  x.settle();
  EXPECT_EQ(x.answerer.close_reason().code, errc::untrusted_peer);
}

TEST(a_client, may_use_the_store_and_nothing_else) {
  auto x = greeted(peer_role::client);
  ASSERT_TRUE(x.dialer.send(call<kv::request>{call_id{1}, kv::open_session_request{}}));
  x.settle();
  EXPECT_EQ(x.answerer.take_messages().size(), 1u);
  ASSERT_TRUE(x.dialer.send(call<membership::reconfigure_request>{call_id{2}, {}}));
  x.settle();
  EXPECT_TRUE(x.answerer.take_messages().empty());
  EXPECT_EQ(x.answerer.unauthorised_frame_count(), 1u);
  const auto got = x.dialer.take_messages();
  ASSERT_EQ(got.size(), 1u);
  EXPECT_EQ(std::get<call_refused>(got[0]).id, call_id{2});
  EXPECT_EQ(std::get<call_refused>(got[0]).why.code, errc::permission_denied);
  EXPECT_EQ(x.answerer.phase(), link_phase::open);
}

TEST(a_client, does_not_copy_the_whole_state_and_an_operator_does) {
  for (const auto role : {peer_role::client, peer_role::operator_}) {
    auto x = greeted(role);
    ASSERT_TRUE(x.dialer.send(
      call<kv::store_request>{call_id{1}, kv::image_request{kv::image_id{7}, "", 0}}));
    x.settle();
    const bool may = role == peer_role::operator_;
    EXPECT_EQ(x.answerer.take_messages().size(), may ? 1u : 0u);
    const auto got = x.dialer.take_messages();
    ASSERT_EQ(got.size(), may ? 0u : 1u);
    if (!may) {
      EXPECT_EQ(std::get<call_refused>(got[0]).why.code, errc::permission_denied);
    }
    EXPECT_EQ(x.answerer.phase(), link_phase::open);
  }
}

TEST(a_client, and_an_operator_speak_no_consensus) {
  for (const auto role : {peer_role::client, peer_role::operator_}) {
    auto x = greeted(role);
    ASSERT_TRUE(x.dialer.send(mail_from("a")));
    x.settle();
    EXPECT_EQ(x.answerer.close_reason().code, errc::permission_denied);
  }
}

TEST(whoever_was_connected_to, answers_and_asks_nothing) {
  auto x = greeted();
  ASSERT_TRUE(x.answerer.send(call<kv::request>{call_id{1}, kv::open_session_request{}}));
  x.settle();
  EXPECT_EQ(x.dialer.close_reason().code, errc::permission_denied);
}

TEST(a_link, takes_no_other_frame_before_the_greeting) {
  link x{options_of(node_named("b"), false), 0};
  x.on_bytes_received(frame_of(message{heartbeat{}}), 0);
  EXPECT_EQ(x.phase(), link_phase::closed);
  EXPECT_EQ(x.close_reason().code, errc::malformed);
}

TEST(a_link, takes_one_greeting_only) {
  auto x = greeted();
  x.answerer.on_bytes_received(frame_of(message{node_named("a")}), x.now_ms);
  EXPECT_EQ(x.answerer.phase(), link_phase::closed);
}

TEST(a_link, that_is_not_greeted_in_time_ends) {
  link x{options_of(node_named("b"), false), 1'000};
  EXPECT_EQ(x.next_due_ms(), 6'000u);
  x.tick(5'999);
  EXPECT_EQ(x.phase(), link_phase::handshake);
  x.tick(6'000);
  EXPECT_EQ(x.cause_of_close(), close_cause::timed_out);
}

TEST(a_link, keeps_itself_alive) {
  auto x = greeted();
  for (int i = 0; i < 100; ++i) {
    x.now_ms = std::min(x.dialer.next_due_ms(), x.answerer.next_due_ms());
    x.dialer.tick(x.now_ms);
    x.answerer.tick(x.now_ms);
    x.settle();
  }
  EXPECT_GT(x.now_ms, 20'000u);
  EXPECT_EQ(x.dialer.phase(), link_phase::open);
  EXPECT_TRUE(x.answerer.take_messages().empty());
}

TEST(a_link, gives_up_a_peer_that_is_silent) {
  auto x = greeted();
  x.dialer.tick(x.now_ms + 2'999);
  EXPECT_EQ(x.dialer.phase(), link_phase::open);
  x.dialer.tick(x.now_ms + 3'000);
  EXPECT_EQ(x.dialer.cause_of_close(), close_cause::timed_out);
}

TEST(a_link, tells_a_peer_that_closes_from_one_that_is_cut_off) {
  auto x = greeted();
  x.answerer.close(make_error(errc::shutting_down));
  x.settle();
  EXPECT_EQ(x.dialer.cause_of_close(), close_cause::closed_by_peer);
  EXPECT_EQ(x.dialer.close_reason().code, errc::shutting_down);
  auto y = greeted();
  y.dialer.on_connection_lost();
  EXPECT_EQ(y.dialer.cause_of_close(), close_cause::connection_lost);
}

TEST(a_link, takes_no_more_than_its_peer_wants_under_way) {
  auto small = node_named("b");
  small.limits.window_bytes = small.limits.frame_bytes = limits::frame_payload_bytes_min;
  connection x{node_named("a"), small};
  x.settle();
  call<kv::request> big{call_id{1}, kv::read_request{std::string(1 << 20, 'k'), {}}};
  int sent = 0;
  while (x.dialer.send(big))
    ++sent;
  EXPECT_EQ(sent, 4);
  EXPECT_LE(x.dialer.unwritten_bytes(), limits::frame_payload_bytes_min);
  EXPECT_EQ(x.dialer.send(big).error().code, errc::overloaded);
  x.dialer.on_bytes_written(x.dialer.take_output().size());
  EXPECT_EQ(x.dialer.unwritten_bytes(), 0u);
  EXPECT_TRUE(x.dialer.send(big));
}

TEST(a_link, sends_no_frame_that_is_longer_than_its_peer_takes) {
  auto small = node_named("b");
  small.limits.frame_bytes = limits::frame_payload_bytes_min;
  connection x{node_named("a"), small};
  x.settle();
  call<kv::request> big{call_id{1}, kv::read_request{std::string(6 << 20, 'k'), {}}};
  EXPECT_EQ(x.dialer.send(big).error().code, errc::invalid_argument);
  EXPECT_EQ(x.dialer.unwritten_bytes(), 0u);
}

TEST(a_link, survives_any_bytes) {
  base::random draw{7};
  for (int round = 0; round < 2'000; ++round) {
    auto x = greeted();
    std::string bytes;
    for (int i = 0; i < 3; ++i) {
      const auto all = random_messages(draw);
      bytes += frame_of(all[draw.below(all.size())]);
    }
    for (int i = 0; i < 3; ++i)
      bytes[draw.below(bytes.size())] = static_cast<char>(draw.next());
    x.answerer.on_bytes_received(bytes, x.now_ms);
    x.dialer.on_bytes_received(bytes, x.now_ms);
    static_cast<void>(x.answerer.take_messages());
  }
}

} // namespace
} // namespace quorate::wire
