// The server and clients as they should be.
#include "tests/web/served.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <vector>

namespace quorate::web {

namespace {

using testing::HasSubstr;

/// Keeps what is asked until the test takes it.
class inbox {
public:
  std::function<void(const exchange_ptr&)> taker() {
    return [this](const exchange_ptr& x) { next_.set_value(x); };
  }
  exchange_ptr take() {
    auto out = next_.get_future().get();
    next_ = {};
    return out;
  }

private:
  std::promise<exchange_ptr> next_;
};

std::string body_of(const std::optional<heard>& x) {
  return x ? x->body : "no answer";
}

TEST(web_server, answers_many_requests_of_one_connection) {
  const auto server = started(with_bodies());
  http_client client{server.address()};
  for (int i = 0; i < 100; ++i) {
    const auto path = "/" + std::to_string(i);
    EXPECT_EQ(body_of(client.get(path)), "GET " + path + " ");
  }
  EXPECT_EQ(server.counts().accepted, 1u);
  EXPECT_TRUE(soon([&] { return server.counts().answered == 100; }));
}

TEST(web_server, takes_a_body_with_any_method) {
  const auto server = started(with_bodies());
  http_client client{server.address()};
  EXPECT_EQ(body_of(client.ask("GET", "/version", "{}")), "GET /version {}");
  EXPECT_EQ(body_of(client.ask("POST", "/", std::string(500'000, 'x'))),
            "POST / " + std::string(500'000, 'x'));
  client.say("PUT /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n");
  client.say("1\r\nc\r\n0\r\n\r\n");
  EXPECT_EQ(body_of(client.hear()), "PUT /a abc");
  EXPECT_EQ(body_of(client.get("/")), "GET / ");
}

TEST(web_server, says_that_a_body_is_wanted) {
  const auto server = started(with_bodies());
  http_client client{server.address()};
  client.say("POST / HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 3\r\n\r\n");
  EXPECT_EQ(client.hear()->status, 100);
  client.say("abc");
  EXPECT_EQ(body_of(client.hear()), "POST / abc");
  client.say("POST / HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 1000001\r\n\r\n");
  EXPECT_EQ(client.hear()->status, 413);
  EXPECT_TRUE(client.is_closed());
}

TEST(web_server, answers_requests_in_their_order) {
  auto options = with_bodies();
  options.on_request = [](const exchange_ptr& x) {
    // Somebody else answers, later than the next request comes.
    std::thread{[x] {
      std::this_thread::sleep_for(std::chrono::milliseconds{x->request().path == "/1" ? 50 : 0});
      x->answer({200, "text/plain", x->request().path});
    }}.detach();
  };
  const auto server = started(std::move(options));
  http_client client{server.address()};
  client.say("GET /1 HTTP/1.1\r\n\r\nGET /2 HTTP/1.1\r\n\r\nGET /3 HTTP/1.1\r\n\r\n");
  for (const auto* path : {"/1", "/2", "/3"})
    EXPECT_EQ(body_of(client.hear()), path);
}

TEST(web_server, answers_head_without_a_body) {
  const auto server = started();
  http_client client{server.address()};
  const auto answer = client.ask("HEAD", "/a");
  ASSERT_TRUE(answer);
  EXPECT_EQ(answer->field("content-length"), "8");
  EXPECT_EQ(body_of(client.get("/a")), "GET /a ");
}

TEST(web_server, answers_a_client_that_sends_nothing_more) {
  const auto server = started();
  http_client client{server.address()};
  client.say("GET /1 HTTP/1.1\r\n\r\nGET /2 HTTP/1.1\r\n\r\n");
  client.end_saying();
  EXPECT_EQ(body_of(client.hear()), "GET /1 ");
  EXPECT_EQ(body_of(client.hear()), "GET /2 ");
  EXPECT_TRUE(client.is_closed());
}

TEST(web_server, closes_when_a_client_wants_that) {
  const auto server = started();
  http_client client{server.address()};
  const auto answer = client.ask("GET", "/", {}, {{"Connection", "close"}});
  ASSERT_TRUE(answer);
  EXPECT_EQ(answer->field("connection"), "close");
  EXPECT_TRUE(client.is_closed());
}

TEST(web_server, sends_pieces_as_they_come) {
  inbox asked;
  server_options options;
  options.on_request = asked.taker();
  const auto server = started(std::move(options));
  http_client client{server.address()};
  client.say("GET /events HTTP/1.1\r\n\r\n");
  const auto x = asked.take();
  x->begin({200, "text/event-stream", {}, {{"Cache-Control", "no-store"}}});
  EXPECT_THAT(client.hear_some(), HasSubstr("text/event-stream"));
  for (const std::string piece : {"data: 1\n\n", "data: 2\n\n"}) {
    std::promise<bool> taken;
    x->send(piece, [&](bool there) { taken.set_value(there); });
    EXPECT_TRUE(taken.get_future().get());
    EXPECT_EQ(client.hear_some(), "9\r\n" + piece + "\r\n");
  }
  x->end();
  EXPECT_EQ(client.hear_some(), "0\r\n\r\n");
  client.say("GET / HTTP/1.1\r\n\r\n");
  asked.take()->answer({200, "text/plain", "and on"});
  EXPECT_EQ(body_of(client.hear()), "and on");
}

TEST(web_server, closes_behind_pieces_for_a_client_that_knows_no_chunks) {
  server_options options;
  options.on_request = [](const exchange_ptr& x) {
    x->begin({200, "text/plain", "a"});
    x->send("b", {});
    x->end();
  };
  const auto server = started(std::move(options));
  http_client client{server.address()};
  client.say("GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n");
  const auto answer = client.hear();
  EXPECT_EQ(body_of(answer), "ab");
  EXPECT_EQ(answer->field("connection"), "close");
}

TEST(web_server, says_when_a_client_has_gone) {
  inbox asked;
  server_options options;
  options.on_request = asked.taker();
  const auto server = started(std::move(options));
  exchange_ptr x;
  std::promise<void> gone;
  {
    http_client client{server.address()};
    client.say("GET / HTTP/1.1\r\n\r\n");
    x = asked.take();
    x->on_disconnect([&] { gone.set_value(); });
    x->begin({});
  }
  gone.get_future().get();
  std::promise<void> again;
  x->on_disconnect([&] { again.set_value(); });
  again.get_future().get();
  // What is sent now reaches nobody, and sooner or later the system says so.
  EXPECT_TRUE(soon([&] {
    std::promise<bool> taken;
    x->send("more", [&](bool there) { taken.set_value(there); });
    return !taken.get_future().get();
  }));
}

TEST(web_server, answers_what_nobody_has_answered) {
  server_options options;
  options.make_error_response = [](int status, const std::string& why) {
    return response{status, "application/json", '"' + why + '"'};
  };
  options.on_request = [](const exchange_ptr& x) {
    if (x->request().path == "/throw")
      throw std::runtime_error{"a bug"};
    if (x->request().path == "/cut")
      x->begin({200, "text/plain", "half of"});
  };
  const auto server = started(std::move(options));
  http_client client{server.address()};
  for (const auto* path : {"/", "/throw"}) {
    const auto answer = client.get(path);
    ASSERT_TRUE(answer);
    EXPECT_EQ(answer->status, 500);
    EXPECT_EQ(answer->body, "\"The response couldn't be created.\"");
  }
  EXPECT_FALSE(client.get("/cut"));
}

TEST(web_server, takes_the_first_answer_only) {
  server_options options;
  options.on_request = [](const exchange_ptr& x) {
    x->answer({200, "text/plain", "one"});
    x->answer({200, "text/plain", "two"});
    x->begin({200, "text/plain", "three"});
    x->end();
  };
  const auto server = started(std::move(options));
  http_client client{server.address()};
  EXPECT_EQ(body_of(client.get("/")), "one");
  EXPECT_EQ(body_of(client.get("/")), "one");
}

TEST(web_server, calls_nothing_once_it_has_stopped) {
  inbox asked;
  server_options options;
  options.on_request = asked.taker();
  auto server = started(std::move(options));
  http_client client{server.address()};
  client.say("GET / HTTP/1.1\r\n\r\n");
  const auto x = asked.take();
  int gone = 0;
  x->on_disconnect([&] { ++gone; });
  server.stop();
  server.stop();
  EXPECT_EQ(gone, 1); // While it stopped.
  x->on_disconnect([&] { ++gone; });
  x->begin({});
  x->send("more", [&](bool) { ++gone; });
  EXPECT_TRUE(client.is_closed());
  EXPECT_FALSE(http_client{server.address()}.is_connected());
  EXPECT_EQ(gone, 1);
}

TEST(web_server, does_not_start_with_what_makes_no_sense) {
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
  const auto first = started();
  EXPECT_EQ(refused([&](auto& x) { x.listen = first.address(); }), errc::address_unusable);
}

TEST(web_server, serves_many_at_once) {
  const auto server = started(with_bodies());
  std::vector<std::future<int>> clients;
  clients.reserve(8);
  for (int i = 0; i < 8; ++i)
    clients.push_back(std::async(std::launch::async, [&, i] {
      http_client client{server.address()};
      int good = 0;
      for (int n = 0; n < 100; ++n) {
        const auto body = std::to_string(i) + ' ' + std::to_string(n);
        good += body_of(client.ask("POST", "/", body)) == "POST / " + body ? 1 : 0;
      }
      return good;
    }));
  for (auto& one : clients)
    EXPECT_EQ(one.get(), 100);
}

} // namespace

} // namespace quorate::web
