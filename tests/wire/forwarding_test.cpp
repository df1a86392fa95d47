// Authorization of forwarded requests, at the forwarding node and at the serving node.
#include "runtime/wire/forwarding.hpp"

#include "tests/wire/two_ends.hpp"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>

namespace quorate::wire {
namespace {

enclosed_request make_read_request() {
  return encode_for_forwarding(kv::request{kv::read_request{"key", kv::consistency::linearizable}});
}

enclosed_request make_reconfigure_request() {
  return encode_for_forwarding(membership::reconfigure_request{});
}

enclosed_request make_backup_request() {
  return encode_for_forwarding(kv::store_request{kv::image_request{kv::image_id{7}, "", 0}});
}

/// Delivers the single sent message, and returns the peer's refusal code, or `errc::none`.
errc deliver_and_get_refusal(connection& x) {
  x.settle();
  const auto got = x.dialer.take_messages();
  const auto passed = x.answerer.take_messages().size();
  EXPECT_EQ(x.answerer.phase(), link_phase::open);
  EXPECT_EQ(got.size() + passed, 1U);
  return got.empty() ? errc::none : std::get<call_refused>(got[0]).why.code;
}

errc send_forward_request(peer_role role, enclosed_request request) {
  auto x = greeted(role);
  EXPECT_TRUE(x.dialer.send(call<forward_request>{call_id{5}, {"c:7400", std::move(request)}}));
  return deliver_and_get_refusal(x);
}

errc send_forwarded_request(peer_role role, enclosed_request request) {
  auto x = greeted(peer_role::node);
  EXPECT_TRUE(
    x.dialer.send(call<forwarded_request>{call_id{5}, {role, "web", std::move(request)}}));
  return deliver_and_get_refusal(x);
}

TEST(a_forwarded_request, is_handled_like_a_direct_request) {
  auto x = greeted(peer_role::node);
  ASSERT_TRUE(x.dialer.send(
    call<forwarded_request>{call_id{5}, {peer_role::client, "web", make_read_request()}}));
  x.settle();
  const auto got = x.answerer.take_messages();
  ASSERT_EQ(got.size(), 1U);
  const auto& request = std::get<call<kv::request>>(got[0]);
  EXPECT_EQ(request.id, call_id{5}) << "that of this connection, not the caller's";
  EXPECT_EQ(std::get<kv::read_request>(request.content).key, "key");
}

TEST(a_forwarded_request, is_authorized_by_the_role_of_its_caller) {
  EXPECT_EQ(send_forwarded_request(peer_role::client, make_read_request()), errc::none);
  EXPECT_EQ(send_forwarded_request(peer_role::client, make_reconfigure_request()),
            errc::permission_denied);
  EXPECT_EQ(send_forwarded_request(peer_role::client, make_backup_request()),
            errc::permission_denied);
  EXPECT_EQ(send_forwarded_request(peer_role::operator_, make_reconfigure_request()), errc::none);
  EXPECT_EQ(send_forwarded_request(peer_role::operator_, make_backup_request()), errc::none);
}

TEST(a_forwarded_request, comes_from_nodes_only) {
  for (const auto role : {peer_role::client, peer_role::operator_}) {
    auto x = greeted(role);
    ASSERT_TRUE(x.dialer.send(
      call<forwarded_request>{call_id{5}, {peer_role::operator_, "jo", make_read_request()}}));
    EXPECT_EQ(deliver_and_get_refusal(x), errc::permission_denied);
  }
}

TEST(a_forwarded_request, that_is_malformed_leaves_the_connection_open) {
  auto garbage = make_read_request();
  garbage.payload = shared_bytes{"garbage"};
  EXPECT_EQ(send_forwarded_request(peer_role::client, garbage), errc::malformed);
  auto nested = make_read_request();
  nested.kind = static_cast<std::uint8_t>(kind::forwarded_request);
  EXPECT_EQ(send_forwarded_request(peer_role::operator_, nested), errc::invalid_argument);
}

TEST(a_node, forwards_only_requests_that_the_caller_may_send) {
  EXPECT_EQ(send_forward_request(peer_role::client, make_read_request()), errc::none);
  EXPECT_EQ(send_forward_request(peer_role::client, make_reconfigure_request()),
            errc::permission_denied);
  EXPECT_EQ(send_forward_request(peer_role::operator_, make_reconfigure_request()), errc::none);
  auto provision = make_read_request();
  provision.kind = static_cast<std::uint8_t>(kind::provision_request);
  EXPECT_EQ(send_forward_request(peer_role::operator_, provision), errc::invalid_argument);
}

} // namespace
} // namespace quorate::wire
