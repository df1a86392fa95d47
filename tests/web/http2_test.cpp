// Tests the hand-off of HTTP/2 connections on a port shared with HTTP/1.1.
#include "tests/web/echo.hpp"
#include "tests/web/served.hpp"

#include <gtest/gtest.h>

namespace quorate::web {

namespace {

constexpr std::string_view preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

TEST(http_2, is_handed_off_with_all_received_bytes) {
  server_options options;
  options.accept_http2 = make_echo_connection;
  const auto server = start_test_server(std::move(options));
  http_client client{server.address()};
  for (const char c : preface) {
    client.send({&c, 1});
    std::this_thread::sleep_for(std::chrono::milliseconds{1});
  }
  std::string received;
  while (received.size() < preface.size())
    received += client.read_some();
  EXPECT_EQ(received, preface);
  client.send("frames");
  EXPECT_EQ(client.read_some(), "frames");
  EXPECT_EQ(get(server.address(), "/")->status, 200);
}

TEST(http_2, is_not_detected_from_a_partial_preface) {
  server_options options;
  options.accept_http2 = [](server_context& context, http2_handoff&& from) {
    ADD_FAILURE();
    return make_echo_connection(context, std::move(from));
  };
  options.limits.request_timeout = std::chrono::hours{1};
  const auto server = start_test_server(std::move(options));
  http_client slow{server.address()};
  for (const char c : std::string_view{"PROPFIND / HTTP/1.1\r\n\r\n"}) {
    slow.send({&c, 1});
    std::this_thread::sleep_for(std::chrono::milliseconds{1});
  }
  EXPECT_EQ(slow.read_response()->body, "PROPFIND / ");
  // A partial preface followed by end-of-file is closed without waiting for the timeout.
  http_client short_one{server.address()};
  short_one.send("PRI");
  short_one.shutdown_output();
  EXPECT_TRUE(short_one.wait_until_closed());
}

} // namespace

} // namespace quorate::web
