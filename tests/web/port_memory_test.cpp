// Tests the byte budgets for requests and responses.
#include "tests/web/served.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace quorate::web {

namespace {

constexpr std::size_t upload_bytes = 100'000;
constexpr std::size_t download_bytes = 32U << 20; // Exceeds a connection's socket buffers.

/// A server whose budgets are exhausted by one upload, and by one download. It holds the requests
/// for `/held` until `answer_held_requests`.
class a_server_with_small_budgets : public testing::Test {
protected:
  a_server_with_small_budgets() {
    limits.body_bytes_max = 1'000'000;
    limits.request_budget_bytes = upload_bytes;
    limits.response_budget_bytes = download_bytes;
    limits.request_timeout = limits.write_timeout = limits.stall_timeout = std::chrono::hours{1};
  }

  void start() {
    server_options options;
    options.limits = limits;
    options.on_overload = [this](const error&) { ++overload_reports; };
    options.on_request = [this](const exchange_ptr& exchange) {
      const auto& request = exchange->request();
      if (request.path == "/download")
        return exchange->respond({200, "text/plain", std::string(download_bytes, 'x')});
      if (request.path != "/held")
        return exchange->respond({200, "text/plain", std::to_string(request.body.size())});
      const std::lock_guard guard{mutex_};
      held_.push_back(exchange);
    };
    port.emplace(start_test_server(std::move(options)));
  }

  /// Returns once the server has charged the body to its budget, which `100 Continue` shows.
  http_client announce_upload(const std::string& path) {
    http_client client{port->address()};
    client.send(upload_head(path, "Expect: 100-continue\r\n"));
    EXPECT_EQ(client.read_some(), "HTTP/1.1 100 Continue\r\n\r\n");
    return client;
  }

  static std::string upload_head(const std::string& path, const std::string& fields = {}) {
    return "POST " + path + " HTTP/1.1\r\n" + fields
           + "Content-Length: " + std::to_string(upload_bytes) + "\r\n\r\n";
  }

  http_client start_download() {
    http_client client{port->address()};
    client.send("GET /download HTTP/1.1\r\n\r\n");
    EXPECT_EQ(client.read_some(12), "HTTP/1.1 200");
    return client;
  }

  int status_of(const std::string& path, const std::string& body = {}) {
    const auto reply = http_client{port->address()}.send_request("POST", path, body);
    return reply ? reply->status : 0;
  }

  bool has_held_request() {
    const std::lock_guard guard{mutex_};
    return !held_.empty();
  }

  void answer_held_requests() {
    const std::lock_guard guard{mutex_};
    for (const auto& exchange : std::exchange(held_, {}))
      exchange->respond({});
  }

private:
  std::mutex mutex_;
  std::vector<exchange_ptr> held_;

protected:
  const std::string upload = std::string(upload_bytes, 'x');
  server_limits limits;
  std::atomic<int> overload_reports{0};
  std::optional<server> port;
};

TEST_F(a_server_with_small_budgets, delays_large_requests_until_earlier_requests_are_answered) {
  start();
  auto first = announce_upload("/held");
  first.send(upload);
  ASSERT_TRUE(wait_until([&] { return has_held_request(); }));
  http_client second{port->address()};
  second.send(upload_head("/") + upload);
  http_client chunked{port->address()};
  chunked.send("POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n186a0\r\n" + upload
               + "\r\n0\r\n\r\n");
  ASSERT_TRUE(wait_until([&] { return port->counts().over_budget == 2; }));
  EXPECT_EQ(port->counts().answered, 0U);
  EXPECT_EQ(status_of("/", "small"), 200);
  EXPECT_EQ(status_of("/", std::string(50'000, 'x')), 200);
  EXPECT_TRUE(wait_until([&] { return overload_reports == 1; }));
  answer_held_requests();
  EXPECT_EQ(second.read_response().value().body, "100000");
  EXPECT_EQ(chunked.read_response().value().body, "100000");
}

TEST_F(a_server_with_small_budgets, delays_large_headers_like_a_large_body) {
  limits.head_bytes_max = upload_bytes;
  start();
  auto first = announce_upload("/held");
  first.send(upload);
  ASSERT_TRUE(wait_until([&] { return has_held_request(); }));
  http_client second{port->address()};
  second.send("GET / HTTP/1.1\r\nCookie: " + std::string(60'000, 'x') + "\r\n\r\n");
  ASSERT_TRUE(wait_until([&] { return port->counts().over_budget == 1; }));
  EXPECT_EQ(port->counts().answered, 0U);
  answer_held_requests();
  EXPECT_EQ(second.read_response().value().status, 200);
}

TEST_F(a_server_with_small_budgets, refuses_a_request_that_has_waited_too_long) {
  limits.request_timeout = std::chrono::seconds{2};
  start();
  auto first = announce_upload("/held");
  first.send(upload);
  ASSERT_TRUE(wait_until([&] { return has_held_request(); }));
  EXPECT_EQ(status_of("/", upload), 503);
}

TEST_F(a_server_with_small_budgets, closes_a_stalled_sender) {
  limits.stall_timeout = std::chrono::milliseconds{500};
  start();
  auto stalled = announce_upload("/");
  stalled.send("x");
  EXPECT_TRUE(stalled.wait_until_closed());
  EXPECT_TRUE(wait_until([&] { return status_of("/", upload) == 200; }));
}

TEST_F(a_server_with_small_budgets, refuses_large_responses_while_others_are_unread) {
  start();
  std::optional unread = start_download();
  EXPECT_EQ(status_of("/download"), 503);
  EXPECT_EQ(status_of("/"), 200);
  unread.reset();
  EXPECT_TRUE(wait_until([&] { return status_of("/download") == 200; }));
}

TEST_F(a_server_with_small_budgets, closes_a_stalled_reader) {
  limits.stall_timeout = std::chrono::milliseconds{500};
  start();
  const auto unread = start_download();
  EXPECT_TRUE(wait_until([&] { return port->counts().timed_out == 1; }));
  EXPECT_TRUE(wait_until([&] { return status_of("/download") == 200; }));
}

} // namespace

} // namespace quorate::web
