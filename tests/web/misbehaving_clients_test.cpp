// Tests clients that are slow, send nothing, send too much, or don't read.
#include "tests/web/served.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <vector>

namespace quorate::web {

namespace {

using std::chrono::milliseconds;

void expect_server_responds(const server& x) {
  const auto reply = get(x.address(), "/");
  EXPECT_TRUE(reply && reply->status == 200);
}

/// A response size that exceeds a connection's socket buffers.
constexpr std::size_t large_response_bytes = 16U << 20;

server_options large_response_options() {
  server_options out;
  out.limits.write_timeout = std::chrono::hours{1};
  out.on_request = [](const exchange_ptr& x) {
    x->respond({200, "text/plain",
                x->request().path == "/large" ? std::string(large_response_bytes, 'x') : ""});
  };
  return out;
}

TEST(idle_web_clients, hit_the_request_timeout) {
  server_limits limits;
  limits.request_timeout = milliseconds{50};
  const auto server = start_test_server_with_limits(limits);
  http_client silent{server.address()};
  EXPECT_TRUE(silent.wait_until_closed());
  http_client slow{server.address()};
  for (int i = 0; i < 200 && !slow.wait_until_closed(milliseconds{5}); ++i)
    slow.send_nonblocking("G");
  EXPECT_TRUE(slow.wait_until_closed());
  EXPECT_EQ(server.counts().timed_out, 2u);
  EXPECT_TRUE(wait_until([&] { // Under load, a good client may miss the timeout, too.
    const auto reply = get(server.address(), "/");
    return reply && reply->status == 200;
  }));
}

TEST(idle_web_clients, stay_connected_until_the_idle_timeout) {
  server_limits limits;
  limits.request_timeout = milliseconds{20};
  limits.idle_timeout = milliseconds{200};
  EXPECT_TRUE(wait_until([&] { // Repeats an attempt in which load made the client miss a timeout.
    const auto server = start_test_server_with_limits(limits);
    http_client client{server.address()};
    if (!client.get("/"))
      return false;
    std::this_thread::sleep_for(milliseconds{60});
    if (!client.get("/"))
      return false;
    EXPECT_TRUE(client.wait_until_closed());
    EXPECT_EQ(server.counts().timed_out, 0u);
    return true;
  }));
}

TEST(idle_web_clients, are_evicted_before_active_clients) {
  server_limits limits;
  limits.connections_max = 4;
  exchange_ptr kept;
  server_options options;
  options.limits = limits;
  options.on_request = [&](const exchange_ptr& x) {
    if (x->request().path == "/wait")
      kept = x;
    else
      x->respond({});
  };
  const auto server = start_test_server(std::move(options));
  http_client served{server.address()};
  served.send("GET /wait HTTP/1.1\r\n\r\n");
  http_client resting{server.address()};
  EXPECT_TRUE(resting.get("/"));
  std::vector<http_client> silent;
  silent.reserve(20);
  for (int i = 0; i < 20; ++i)
    silent.emplace_back(server.address());
  expect_server_responds(server);
  EXPECT_TRUE(resting.wait_until_closed());
  EXPECT_GE(server.counts().crowded_out, 18u);
  kept->respond({200, "text/plain", "at last"});
  EXPECT_EQ(served.read_response()->body, "at last");
}

TEST(slow_web_readers, hit_the_write_timeout) {
  auto options = large_response_options();
  options.limits.write_timeout = milliseconds{100};
  const auto server = start_test_server(std::move(options));
  http_client non_reader{server.address()};
  non_reader.send("GET /large HTTP/1.1\r\n\r\n");
  EXPECT_TRUE(wait_until([&] { return server.counts().timed_out == 1; }));
  expect_server_responds(server);
}

/// Reads for three write timeouts. Returns whether the whole response arrived without a timeout.
bool reads_large_response_slowly() {
  auto options = large_response_options();
  options.limits.write_timeout = milliseconds{300};
  const auto server = start_test_server(std::move(options));
  http_client slow{server.address()};
  slow.send("GET /large HTTP/1.1\r\n\r\n");
  std::size_t got = 0;
  const auto from = std::chrono::steady_clock::now();
  while (std::chrono::steady_clock::now() - from < milliseconds{900}) {
    got += slow.read_some(1U << 20).size();
    std::this_thread::sleep_for(milliseconds{5});
  }
  while (got <= large_response_bytes) {
    const auto some = slow.read_some(1U << 20).size();
    if (some == 0)
      break;
    got += some;
  }
  return got > large_response_bytes && server.counts().timed_out == 0;
}

TEST(slow_web_readers, restart_the_write_timeout_by_reading) {
  // Repeats an attempt in which load stalled the reader for a whole timeout.
  EXPECT_TRUE(wait_until(reads_large_response_slowly));
}

TEST(slow_web_readers, get_one_pipelined_response_at_a_time) {
  std::atomic<int> request_count{0};
  auto options = large_response_options();
  options.on_request = [&, reply = options.on_request](const exchange_ptr& x) {
    ++request_count;
    reply(x);
  };
  const auto server = start_test_server(std::move(options));
  http_client non_reader{server.address()};
  for (int i = 0; i < 100; ++i)
    non_reader.send("GET /large HTTP/1.1\r\n\r\n");
  expect_server_responds(server);
  EXPECT_TRUE(wait_until([&] { return request_count >= 2; }));
  std::this_thread::sleep_for(milliseconds{50});
  // The server handled only the first pipelined request, plus the request from
  // `expect_server_responds`.
  EXPECT_EQ(request_count, 2);
}

TEST(slow_web_readers, apply_backpressure_to_streams) {
  std::atomic<int> taken{0};
  exchange_ptr kept;
  std::function<void()> more;
  server_options options;
  options.limits.write_timeout = milliseconds{100};
  std::atomic<bool> gone{false};
  options.on_request = [&](const exchange_ptr& x) {
    kept = x;
    x->begin_stream({});
    more = [&] {
      kept->send_chunk(std::string(1U << 20, 'x'), [&](bool there) {
        if (!there) {
          gone = true;
          return;
        }
        ++taken;
        more();
      });
    };
    more();
  };
  auto server = start_test_server(std::move(options));
  http_client non_reader{server.address()};
  non_reader.send("GET / HTTP/1.1\r\n\r\n");
  EXPECT_TRUE(wait_until([&] { return gone.load(); }));
  EXPECT_LT(taken, 16);
  EXPECT_EQ(server.counts().timed_out, 1u);
  server.stop();
}

TEST(flooding_web_clients, are_not_read_while_a_request_is_pending) {
  exchange_ptr kept;
  std::atomic<bool> is_requested{false};
  server_options options;
  options.on_request = [&](const exchange_ptr& x) {
    kept = x;
    is_requested = true;
  };
  auto server = start_test_server(std::move(options));
  http_client greedy{server.address()};
  greedy.send("GET / HTTP/1.1\r\n\r\n");
  EXPECT_TRUE(wait_until([&] { return is_requested.load(); }));
  // The server reads little of this flood, regardless of how much the kernel buffers.
  for (int i = 0; i < 1'000; ++i)
    greedy.send_nonblocking(std::string(65'536, 'x'));
  kept->respond({200, "text/plain", "enough"});
  EXPECT_EQ(greedy.read_response()->body, "enough");
  EXPECT_EQ(greedy.read_response()->status, 431);
  server.stop();
}

TEST(disconnecting_web_clients, do_not_affect_the_server) {
  const auto server = start_test_server(large_response_options());
  for (int i = 0; i < 12; ++i) { // Every other client abandons a large response.
    const http_client gone{server.address()};
    gone.send(i % 2 == 0 ? "GET /large HTTP/1.1\r\n\r\n" : "GET /lar");
  }
  expect_server_responds(server);
}

TEST(malformed_web_requests, get_status_400) {
  const auto server = start_test_server();
  const std::string wrong[] = {"\r\n\r\n",
                               "hello\r\n\r\n",
                               "GET /\r\n\r\n",
                               "GET / HTTP/3.0\r\n\r\n",
                               "P\r\n\r\n",
                               "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
                               std::string{"\x16\x03\x01\x02\x01\x01"}};
  for (const auto& bytes : wrong) {
    http_client client{server.address()};
    client.send(bytes);
    const auto reply = client.read_response();
    ASSERT_TRUE(reply) << bytes;
    EXPECT_EQ(reply->status, 400) << bytes;
    EXPECT_TRUE(client.wait_until_closed());
  }
  expect_server_responds(server);
}

} // namespace

} // namespace quorate::web
