// Tests the HTTP server with well-behaved clients.
#include "tests/web/served.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <vector>

namespace quorate::web {

namespace {

using testing::HasSubstr;

/// Holds an incoming request until the test takes it.
class request_inbox {
public:
  std::function<void(const exchange_ptr&)> handler() {
    return [this](const exchange_ptr& x) { next_request_.set_value(x); };
  }
  exchange_ptr take() {
    auto out = next_request_.get_future().get();
    next_request_ = {};
    return out;
  }

private:
  std::promise<exchange_ptr> next_request_;
};

std::string body_of(const std::optional<received_response>& x) {
  return x ? x->body : "no answer";
}

TEST(web_server, answers_many_requests_of_one_connection) {
  const auto server = start_test_server(options_with_request_bodies());
  http_client client{server.address()};
  for (int i = 0; i < 100; ++i) {
    const auto path = "/" + std::to_string(i);
    EXPECT_EQ(body_of(client.get(path)), "GET " + path + " ");
  }
  EXPECT_EQ(server.counts().accepted, 1u);
  EXPECT_TRUE(wait_until([&] { return server.counts().answered == 100; }));
}

TEST(web_server, takes_a_body_with_any_method) {
  const auto server = start_test_server(options_with_request_bodies());
  http_client client{server.address()};
  EXPECT_EQ(body_of(client.send_request("GET", "/version", "{}")), "GET /version {}");
  EXPECT_EQ(body_of(client.send_request("POST", "/", std::string(500'000, 'x'))),
            "POST / " + std::string(500'000, 'x'));
  client.send("PUT /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n");
  client.send("1\r\nc\r\n0\r\n\r\n");
  EXPECT_EQ(body_of(client.read_response()), "PUT /a abc");
  EXPECT_EQ(body_of(client.get("/")), "GET / ");
}

TEST(web_server, sends_100_continue) {
  const auto server = start_test_server(options_with_request_bodies());
  http_client client{server.address()};
  client.send("POST / HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 3\r\n\r\n");
  EXPECT_EQ(client.read_response()->status, 100);
  client.send("abc");
  EXPECT_EQ(body_of(client.read_response()), "POST / abc");
  client.send("POST / HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 1000001\r\n\r\n");
  EXPECT_EQ(client.read_response()->status, 413);
  EXPECT_TRUE(client.wait_until_closed());
}

TEST(web_server, answers_requests_in_their_order) {
  auto options = options_with_request_bodies();
  options.on_request = [](const exchange_ptr& x) {
    // Another thread responds, after the next request has arrived.
    std::thread{[x] {
      std::this_thread::sleep_for(std::chrono::milliseconds{x->request().path == "/1" ? 50 : 0});
      x->respond({200, "text/plain", x->request().path});
    }}.detach();
  };
  const auto server = start_test_server(std::move(options));
  http_client client{server.address()};
  client.send("GET /1 HTTP/1.1\r\n\r\nGET /2 HTTP/1.1\r\n\r\nGET /3 HTTP/1.1\r\n\r\n");
  for (const auto* path : {"/1", "/2", "/3"})
    EXPECT_EQ(body_of(client.read_response()), path);
}

TEST(web_server, answers_head_without_a_body) {
  const auto server = start_test_server();
  http_client client{server.address()};
  const auto reply = client.send_request("HEAD", "/a");
  ASSERT_TRUE(reply);
  EXPECT_EQ(reply->field("content-length"), "8");
  EXPECT_EQ(body_of(client.get("/a")), "GET /a ");
}

TEST(web_server, responds_to_a_half_closed_client) {
  const auto server = start_test_server();
  http_client client{server.address()};
  client.send("GET /1 HTTP/1.1\r\n\r\nGET /2 HTTP/1.1\r\n\r\n");
  client.shutdown_output();
  EXPECT_EQ(body_of(client.read_response()), "GET /1 ");
  EXPECT_EQ(body_of(client.read_response()), "GET /2 ");
  EXPECT_TRUE(client.wait_until_closed());
}

TEST(web_server, honours_connection_close) {
  const auto server = start_test_server();
  http_client client{server.address()};
  const auto reply = client.send_request("GET", "/", {}, {{"Connection", "close"}});
  ASSERT_TRUE(reply);
  EXPECT_EQ(reply->field("connection"), "close");
  EXPECT_TRUE(client.wait_until_closed());
}

TEST(web_server, streams_chunks_immediately) {
  request_inbox requests;
  server_options options;
  options.on_request = requests.handler();
  const auto server = start_test_server(std::move(options));
  http_client client{server.address()};
  client.send("GET /events HTTP/1.1\r\n\r\n");
  const auto pending = requests.take();
  pending->begin_stream({200, "text/event-stream", {}, {{"Cache-Control", "no-store"}}});
  EXPECT_THAT(client.read_some(), HasSubstr("text/event-stream"));
  for (const std::string piece : {"data: 1\n\n", "data: 2\n\n"}) {
    std::promise<bool> taken;
    pending->send_chunk(piece, [&](bool there) { taken.set_value(there); });
    EXPECT_TRUE(taken.get_future().get());
    EXPECT_EQ(client.read_some(), "9\r\n" + piece + "\r\n");
  }
  pending->end_stream();
  EXPECT_EQ(client.read_some(), "0\r\n\r\n");
  client.send("GET / HTTP/1.1\r\n\r\n");
  requests.take()->respond({200, "text/plain", "and on"});
  EXPECT_EQ(body_of(client.read_response()), "and on");
}

TEST(web_server, sends_heartbeats_only_while_a_stream_is_open) {
  request_inbox requests;
  server_options options;
  options.on_request = requests.handler();
  const auto server = start_test_server(std::move(options));
  http_client client{server.address()};
  client.send("GET /events HTTP/1.1\r\n\r\n");
  const auto stream = requests.take();
  stream->begin_stream({200, "text/plain", {}}, {"~", std::chrono::milliseconds{1}});
  std::string received;
  while (std::count(received.begin(), received.end(), '~') < 3)
    received += client.read_some();
  stream->end_stream();
  while (received.substr(received.size() - 5) != "0\r\n\r\n")
    received += client.read_some();
  client.send("GET / HTTP/1.1\r\n\r\n");
  const auto next = requests.take();
  std::this_thread::sleep_for(std::chrono::milliseconds{20});
  next->respond({200, "text/plain", "and on"});
  EXPECT_EQ(body_of(client.read_response()), "and on");
}

TEST(web_server, ends_a_stream_by_closing_for_http_1_0) {
  server_options options;
  options.on_request = [](const exchange_ptr& x) {
    x->begin_stream({200, "text/plain", "a"});
    x->send_chunk("b", {});
    x->end_stream();
  };
  const auto server = start_test_server(std::move(options));
  http_client client{server.address()};
  client.send("GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n");
  const auto reply = client.read_response();
  EXPECT_EQ(body_of(reply), "ab");
  EXPECT_EQ(reply->field("connection"), "close");
}

TEST(web_server, reports_client_disconnects) {
  request_inbox requests;
  server_options options;
  options.on_request = requests.handler();
  const auto server = start_test_server(std::move(options));
  exchange_ptr pending;
  std::promise<void> gone;
  {
    http_client client{server.address()};
    client.send("GET / HTTP/1.1\r\n\r\n");
    pending = requests.take();
    pending->on_disconnect([&] { gone.set_value(); });
    pending->begin_stream({});
  }
  gone.get_future().get();
  std::promise<void> again;
  pending->on_disconnect([&] { again.set_value(); });
  again.get_future().get();
  // Writes to the closed connection eventually fail.
  EXPECT_TRUE(wait_until([&] {
    std::promise<bool> taken;
    pending->send_chunk("more", [&](bool there) { taken.set_value(there); });
    return !taken.get_future().get();
  }));
}

TEST(web_server, responds_with_500_to_abandoned_requests) {
  server_options options;
  options.make_error_response = [](int status, const std::string& message, const request&) {
    return response{status, "application/json", '"' + message + '"'};
  };
  options.on_request = [](const exchange_ptr& x) {
    if (x->request().path == "/throw")
      throw std::runtime_error{"a bug"};
    if (x->request().path == "/cut")
      x->begin_stream({200, "text/plain", "half of"});
  };
  const auto server = start_test_server(std::move(options));
  http_client client{server.address()};
  for (const auto* path : {"/", "/throw"}) {
    const auto reply = client.get(path);
    ASSERT_TRUE(reply);
    EXPECT_EQ(reply->status, 500);
    EXPECT_EQ(reply->body, "\"The response couldn't be created.\"");
  }
  EXPECT_FALSE(client.get("/cut"));
}

TEST(web_server, sends_only_the_first_response) {
  server_options options;
  options.on_request = [](const exchange_ptr& x) {
    x->respond({200, "text/plain", "one"});
    x->respond({200, "text/plain", "two"});
    x->begin_stream({200, "text/plain", "three"});
    x->end_stream();
  };
  const auto server = start_test_server(std::move(options));
  http_client client{server.address()};
  EXPECT_EQ(body_of(client.get("/")), "one");
  EXPECT_EQ(body_of(client.get("/")), "one");
}

TEST(web_server, calls_nothing_once_it_has_stopped) {
  request_inbox requests;
  server_options options;
  options.on_request = requests.handler();
  auto server = start_test_server(std::move(options));
  http_client client{server.address()};
  client.send("GET / HTTP/1.1\r\n\r\n");
  const auto pending = requests.take();
  int gone = 0;
  pending->on_disconnect([&] { ++gone; });
  server.stop();
  server.stop();
  EXPECT_EQ(gone, 1); // The disconnect callback ran once, during `stop`.
  pending->on_disconnect([&] { ++gone; });
  pending->begin_stream({});
  pending->send_chunk("more", [&](bool) { ++gone; });
  EXPECT_TRUE(client.wait_until_closed());
  EXPECT_FALSE(http_client{server.address()}.is_connected());
  EXPECT_EQ(gone, 1);
}

TEST(web_server, sends_pending_responses_before_it_stops) {
  request_inbox requests;
  server_options options;
  options.on_request = requests.handler();
  auto server = start_test_server(std::move(options));
  http_client client{server.address()};
  client.send("GET / HTTP/1.1\r\n\r\n");
  const auto pending = requests.take();
  [[maybe_unused]] const auto stopped = std::async(std::launch::async,
                                                   [&] { server.stop(std::chrono::minutes{1}); });
  const std::string large(std::size_t{8} << 20U, 'x');
  pending->respond({200, "text/plain", large});
  EXPECT_EQ(body_of(client.read_response()).size(), large.size());
}

TEST(web_server, closes_connections_after_their_response_while_it_drains) {
  std::atomic<bool> is_draining{false};
  server_options options;
  options.is_draining = [&] { return is_draining.load(); };
  const auto server = start_test_server(std::move(options));
  http_client client{server.address()};
  EXPECT_NE(client.get("/").value().field("connection"), "close");
  is_draining = true;
  EXPECT_EQ(client.get("/").value().field("connection"), "close");
  EXPECT_TRUE(client.wait_until_closed());
  EXPECT_EQ(get(server.address(), "/").value().status, 200);
}

TEST(web_server, serves_its_backlog_and_unread_requests_when_it_stops) {
  std::promise<void> entered;
  std::promise<void> released;
  server_options options;
  options.on_request = [&](const exchange_ptr& x) {
    if (x->request().path == "/block") {
      entered.set_value();
      released.get_future().wait();
    }
    x->respond({200, "text/plain", "served"});
  };
  auto server = start_test_server(std::move(options));
  std::vector<http_client> clients;
  ASSERT_TRUE(clients.emplace_back(server.address()).get("/"));
  clients.emplace_back(server.address()).send("GET /block HTTP/1.1\r\n\r\n");
  entered.get_future().wait();
  [[maybe_unused]] const auto stopped = std::async(std::launch::async,
                                                   [&] { server.stop(std::chrono::hours{1}); });
  clients.front().send("GET / HTTP/1.1\r\n\r\n");
  http_client silent{server.address()};
  for (int i = 0; i < 100; ++i) // More than one batch of accepts.
    clients.emplace_back(server.address()).send("GET / HTTP/1.1\r\n\r\n");
  released.set_value();
  for (auto& client : clients)
    EXPECT_EQ(body_of(client.read_response()), "served");
  EXPECT_TRUE(silent.wait_until_closed());
}

TEST(web_server, responds_with_an_error_when_its_drain_times_out_or_is_aborted) {
  for (const bool aborts : {false, true}) {
    request_inbox requests;
    server_options options;
    options.on_request = requests.handler();
    options.should_abort_drain = [aborts] { return aborts; };
    auto server = start_test_server(std::move(options));
    http_client client{server.address()};
    client.send("GET / HTTP/1.1\r\n\r\n");
    [[maybe_unused]] const auto pending = requests.take();
    server.stop(std::chrono::milliseconds{aborts ? 3'600'000 : 1});
    const auto reply = client.read_response().value();
    EXPECT_EQ(reply.status, 503);
    EXPECT_EQ(reply.field("connection"), "close");
    EXPECT_THAT(reply.body, HasSubstr("may have taken effect"));
  }
}

TEST(web_server, rejects_invalid_options) {
  const auto refused = [](auto change) {
    server_options options;
    options.listen = "127.0.0.1:0";
    options.on_request = [](const exchange_ptr&) {};
    change(options);
    const auto made = server::start(std::move(options));
    return made ? errc::none : made.error().code;
  };
  EXPECT_EQ(refused([](auto&) {}), errc::none);
  EXPECT_EQ(refused([](auto& x) { x.on_request = {}; }), errc::invalid_argument);
  EXPECT_EQ(refused([](auto& x) { x.listen = "nowhere"; }), errc::invalid_argument);
  EXPECT_EQ(refused([](auto& x) { x.limits.connections_max = 0; }), errc::invalid_argument);
  EXPECT_EQ(refused([](auto& x) { x.limits.head_bytes_max = 0; }), errc::invalid_argument);
  EXPECT_EQ(refused([](auto& x) { x.limits.write_timeout = {}; }), errc::invalid_argument);
  EXPECT_EQ(refused([](auto& x) { x.tls.ca_file = "/nowhere"; }), errc::tls_unusable);
  const auto first = start_test_server();
  EXPECT_EQ(refused([&](auto& x) { x.listen = first.address(); }), errc::address_unusable);
}

TEST(web_server, serves_concurrent_clients) {
  const auto server = start_test_server(options_with_request_bodies());
  std::vector<std::future<int>> clients;
  clients.reserve(8);
  for (int i = 0; i < 8; ++i)
    clients.push_back(std::async(std::launch::async, [&, i] {
      http_client client{server.address()};
      int good = 0;
      for (int n = 0; n < 100; ++n) {
        const auto body = std::to_string(i) + ' ' + std::to_string(n);
        good += body_of(client.send_request("POST", "/", body)) == "POST / " + body ? 1 : 0;
      }
      return good;
    }));
  for (auto& one : clients)
    EXPECT_EQ(one.get(), 100);
}

} // namespace

} // namespace quorate::web
