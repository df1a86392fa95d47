// Tests that short requests get a connection slot, however many long-lived requests there are.
#include "tests/web/served.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <list>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace quorate::web {

namespace {

using std::chrono::milliseconds;

/// A test server limited to 16 connections. `/stream` starts a streaming response, `/lock` waits
/// indefinitely, and all other paths respond immediately.
class server_with_connection_limit : public ::testing::Test {
protected:
  server_with_connection_limit() : server_(start_test_server(options())) {
    // nop
  }
  ~server_with_connection_limit() override {
    server_.stop();
  }

  server_options options() {
    server_options out;
    out.limits.connections_max = 16;
    out.on_request = [this](const exchange_ptr& incoming) {
      const auto& path = incoming->request().path;
      if (path == "/lock" && !incoming->try_reserve_long_lived_slot())
        return incoming->respond({409, "text/plain", ""});
      if (path != "/lock" && path != "/stream")
        return incoming->respond({});
      if (path == "/stream")
        incoming->begin_stream({200, "text/plain", "begun"});
      incoming->on_disconnect([this] { ++disconnects_; });
      const std::lock_guard guard{mutex_};
      open_exchanges_.push_back(incoming);
    };
    return out;
  }

  std::string start_long_request(const std::string& path) {
    auto& x = clients_.emplace_back(server_.address());
    x.send("GET " + path + " HTTP/1.1\r\n\r\n");
    return x.read_some(12, path == "/lock" ? milliseconds{50} : milliseconds{10'000});
  }

  std::mutex mutex_;
  std::vector<exchange_ptr> open_exchanges_;
  std::atomic<int> disconnects_{0};
  std::list<http_client> clients_;
  server server_;
};

TEST_F(server_with_connection_limit, reserves_slots_for_short_requests_despite_streams) {
  for (int i = 0; i < 14; ++i)
    EXPECT_EQ(start_long_request("/stream"), "HTTP/1.1 200") << i;
  for (int i = 0; i < 5; ++i) {
    EXPECT_EQ(start_long_request("/stream"), "HTTP/1.1 503") << i;
    const auto reply = get(server_.address(), "/");
    ASSERT_TRUE(reply);
    EXPECT_EQ(reply->status, 200);
  }
  EXPECT_TRUE(wait_until([&] { return disconnects_ == 5; }))
    << "whoever is at work for them hears of it";
  clients_.pop_front();
  EXPECT_TRUE(wait_until([&] { return disconnects_ == 6; }));
  {
    const std::lock_guard guard{mutex_};
    // Release the exchange, as a real handler does after a disconnect.
    open_exchanges_.erase(open_exchanges_.begin());
  }
  EXPECT_TRUE(wait_until([&] { return start_long_request("/stream") == "HTTP/1.1 200"; }));
}

TEST_F(server_with_connection_limit, reserves_slots_for_short_requests_despite_lock_waits) {
  for (int i = 0; i < 14; ++i)
    EXPECT_EQ(start_long_request("/lock"), "") << i;
  EXPECT_EQ(start_long_request("/lock"), "HTTP/1.1 409");
  EXPECT_TRUE(get(server_.address(), "/"));
}

} // namespace

} // namespace quorate::web
