#include "platform/sockets.hpp"

#include "quorate/internal/addresses.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/resource.h>

#include <string>
#include <vector>

namespace quorate::platform {

namespace {

using ::testing::HasSubstr;

descriptor make_listener(const std::string& address = "127.0.0.1:0") {
  auto socket = listen_on(address);
  EXPECT_TRUE(socket) << address;
  return socket ? std::move(*socket) : descriptor{};
}

/// Starts a connect, which the kernel completes without an `accept`.
descriptor connect_to(const descriptor& to) {
  const auto address = parse_address(to_string(local_endpoint(to.get())));
  EXPECT_TRUE(address);
  auto socket = begin_connect(address->front());
  EXPECT_TRUE(socket);
  return std::move(*socket);
}

descriptor accept_next_connection(const descriptor& listener) {
  pollfd readable{listener.get(), POLLIN, 0};
  EXPECT_EQ(::poll(&readable, 1, 10'000), 1);
  auto socket = accept_connection(listener.get());
  EXPECT_TRUE(socket);
  return std::move(*socket);
}

TEST(sockets, find_the_name_of_an_ipv4_mapped_address) {
  EXPECT_EQ(names_of_address("::ffff:127.0.0.1"), names_of_address("127.0.0.1"));
}

TEST(listening, on_localhost_prefers_ipv4) {
  EXPECT_EQ(local_endpoint(make_listener("localhost:0").get()).host, "127.0.0.1");
}

TEST(listening, without_a_host_is_at_all_addresses) {
  const auto wildcard = make_listener(":0");
  EXPECT_TRUE(is_every_address(local_endpoint(wildcard.get())));
  const auto port = std::to_string(local_endpoint(wildcard.get()).port);
  const auto client = begin_connect(parse_address("127.0.0.1:" + port)->front());
  ASSERT_TRUE(client);
  EXPECT_EQ(peer_host(accept_next_connection(wildcard).get()), "::ffff:127.0.0.1");
}

TEST(listening, reports_an_address_in_use) {
  const auto first = make_listener();
  const auto address = to_string(local_endpoint(first.get()));
  const auto second = listen_on(address);
  ASSERT_FALSE(second);
  EXPECT_EQ(second.error().code, errc::address_unusable);
  EXPECT_EQ(second.error().message, "Can't listen on " + address + ": Address already in use.");
}

TEST(listening, distinguishes_malformed_from_non_local_addresses) {
  EXPECT_EQ(listen_on("localhost").error().code, errc::invalid_argument);
  EXPECT_EQ(listen_on("192.0.2.1:0").error().code, errc::address_unusable); // Reserved by RFC 5737.
}

TEST(listening, has_a_large_backlog) {
  const auto listener = make_listener();
  // The backlog size can't be queried, so open many connections before accepting any. Connects
  // beyond the backlog would take a second or more.
  std::vector<descriptor> clients;
  for (int i = 0; i < 300; ++i)
    clients.push_back(connect_to(listener));
  for (int i = 0; i < 300; ++i)
    EXPECT_TRUE(accept_next_connection(listener).is_open()) << i;
  EXPECT_FALSE(accept_connection(listener.get())->is_open());
}

TEST(local_addresses, are_those_of_this_machine) {
  EXPECT_TRUE(is_local_address("127.0.0.1:1"));
  EXPECT_TRUE(is_local_address(":1"));
  EXPECT_FALSE(is_local_address("192.0.2.1:1"));
  EXPECT_TRUE(is_local_address("no address")) << "Nobody should wait for it.";
}

TEST(accepting, reports_descriptor_exhaustion) {
  const auto listener = make_listener();
  const auto client = connect_to(listener);
  pollfd readable{listener.get(), POLLIN, 0};
  ASSERT_EQ(::poll(&readable, 1, 10'000), 1);
  rlimit files{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &files), 0);
  const rlimit none{0, files.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  const auto refused = accept_connection(listener.get());
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &files), 0);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, errc::overloaded);
  EXPECT_THAT(refused.error().message, HasSubstr("more files"));
  EXPECT_TRUE(accept_connection(listener.get())->is_open()) << "It has waited.";
}

TEST(accepted_sockets, detect_a_dead_peer_within_30_seconds) {
  const auto listener = make_listener();
  const auto client = connect_to(listener);
  const auto socket = accept_next_connection(listener);
  enable_dead_peer_detection(socket.get());
  const auto option = [&](int name) {
    int value = 0;
    socklen_t size = sizeof value;
    EXPECT_EQ(::getsockopt(socket.get(), IPPROTO_TCP, name, &value, &size), 0);
    return value;
  };
  EXPECT_EQ(option(TCP_USER_TIMEOUT), 30'000) << "with something on its way to it";
  EXPECT_LE(option(TCP_KEEPIDLE) + option(TCP_KEEPCNT) * option(TCP_KEEPINTVL), 30) << "without";
  EXPECT_EQ(option(TCP_NODELAY), 1);
}

} // namespace

} // namespace quorate::platform
