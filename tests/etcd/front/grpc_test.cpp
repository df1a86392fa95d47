// gRPC as bytes: a client of nghttp2's own, without sockets.
#include "etcd/grpc/connection.hpp"
#include "etcd/grpc/messages.hpp"
#include "etcd/grpc/session.hpp"
#include "etcd/proto/rpc.pb.h"
#include "tests/web/served.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nghttp2/nghttp2.h>

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace quorate::etcd {

namespace {

using testing::ElementsAre;
using testing::HasSubstr;

/// Keeps what a client has sent in a call.
struct recording_listener final : grpc_listener {
  void on_data(std::string_view bytes) override {
    received += bytes;
  }
  void on_half_close() override {
    received += '.';
  }
  void on_closed() override {
    is_gone = true;
  }

  std::int32_t call = 0;
  grpc_request asked;
  std::string received;
  bool is_gone = false;
};

/// What a client has received of one call.
struct answer {
  std::map<std::string, std::string> fields;
  std::string body;
  bool is_over = false;
};

class grpc_sessions : public testing::Test {
public:
  grpc_sessions() {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_session_callbacks_new(&callbacks);
    nghttp2_session_callbacks_set_on_header_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                    std::size_t name_bytes, const std::uint8_t* value, std::size_t value_bytes,
                    std::uint8_t, void* me) {
        of(me, frame->hd.stream_id).fields[{reinterpret_cast<const char*>(name), name_bytes}] = {
          reinterpret_cast<const char*>(value), value_bytes};
        return 0;
      });
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
      callbacks, [](nghttp2_session*, std::uint8_t, std::int32_t call, const std::uint8_t* bytes,
                    std::size_t length, void* me) {
        of(me, call).body.append(reinterpret_cast<const char*>(bytes), length);
        return 0;
      });
    nghttp2_session_callbacks_set_on_stream_close_callback(
      callbacks, [](nghttp2_session*, std::int32_t call, std::uint32_t, void* me) {
        of(me, call).is_over = true;
        return 0;
      });
    nghttp2_session_client_new(&client_, callbacks, this);
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_submit_settings(client_, NGHTTP2_FLAG_NONE, nullptr, 0);
  }
  ~grpc_sessions() override {
    nghttp2_session_del(client_);
  }

  static answer& of(void* me, std::int32_t call) {
    return static_cast<grpc_sessions*>(me)->answers[call];
  }

  std::int32_t ask(const std::string& path, const std::string& body,
                   const std::string& type = "application/grpc") {
    const std::vector<std::pair<std::string, std::string>> fields{
      {":method", "POST"}, {":scheme", "http"},    {":path", path},
      {":authority", "x"}, {"content-type", type}, {"hasleader", "true"}};
    std::vector<nghttp2_nv> head;
    for (const auto& [name, value] : fields)
      head.push_back({reinterpret_cast<std::uint8_t*>(const_cast<char*>(name.data())),
                      reinterpret_cast<std::uint8_t*>(const_cast<char*>(value.data())), name.size(),
                      value.size(), NGHTTP2_NV_FLAG_NONE});
    bodies_.push_back(std::make_unique<std::string>(body));
    nghttp2_data_provider from{};
    from.source.ptr = bodies_.back().get();
    from.read_callback = [](nghttp2_session*, std::int32_t, std::uint8_t* to, std::size_t bytes,
                            std::uint32_t* flags, nghttp2_data_source* source, void* me) {
      auto& left = *static_cast<std::string*>(source->ptr);
      if (left.empty() && static_cast<grpc_sessions*>(me)->sends_more_later)
        return ssize_t{NGHTTP2_ERR_DEFERRED};
      const auto some = left.copy(reinterpret_cast<char*>(to), bytes);
      left.erase(0, some);
      if (left.empty())
        *flags |= NGHTTP2_DATA_FLAG_EOF;
      return static_cast<ssize_t>(some);
    };
    const auto call = nghttp2_submit_request(client_, nullptr, head.data(), head.size(), &from,
                                             nullptr);
    talk();
    return call;
  }

  bool sends_more_later = false; ///< The client, in each call.

  /// Until nobody has more to say.
  void talk() {
    for (bool more = true; more;) {
      const std::uint8_t* some = nullptr;
      const auto length = nghttp2_session_mem_send(client_, &some);
      if (length > 0) {
        EXPECT_TRUE(
          server.receive({reinterpret_cast<const char*>(some), static_cast<std::size_t>(length)}));
      }
      const auto bytes = server.output(16'384);
      if (!bytes.empty()) {
        EXPECT_EQ(nghttp2_session_mem_recv(
                    client_, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()),
                  static_cast<ssize_t>(bytes.size()));
      }
      more = length > 0 || !bytes.empty();
    }
  }

  void cancel(std::int32_t call) {
    nghttp2_submit_rst_stream(client_, NGHTTP2_FLAG_NONE, call, NGHTTP2_CANCEL);
    talk();
  }

  std::vector<std::shared_ptr<recording_listener>> called;
  std::map<std::int32_t, answer> answers;
  grpc_session server{
    [this](std::int32_t call, grpc_request asked) -> std::shared_ptr<grpc_listener> {
      if (asked.method != "/a.B/C")
        return nullptr;
      called.push_back(std::make_shared<recording_listener>());
      called.back()->call = call;
      called.back()->asked = std::move(asked);
      return called.back();
    }};

private:
  nghttp2_session* client_ = nullptr;
  std::vector<std::unique_ptr<std::string>> bodies_;
};

TEST_F(grpc_sessions, outlive_thousands_of_cancelled_calls) {
  for (int i = 0; i < 3'000; ++i)
    cancel(ask("/a.B/C", "question"));
  ask("/a.B/C", "one more");
  EXPECT_EQ(called.back()->received, "one more.");
}

TEST_F(grpc_sessions, carry_a_question_and_its_answer) {
  const auto call = ask("/a.B/C", "question");
  ASSERT_EQ(called.size(), 1U);
  EXPECT_EQ(called[0]->received, "question.");
  EXPECT_TRUE(called[0]->asked.needs_leader);
  server.send(call, "answer", {});
  server.finish(call, {});
  talk();
  const auto& got = answers[call];
  EXPECT_EQ(got.body, "answer");
  EXPECT_EQ(got.fields.at(":status"), "200");
  EXPECT_EQ(got.fields.at("content-type"), "application/grpc");
  EXPECT_EQ(got.fields.at("grpc-status"), "0");
  EXPECT_TRUE(got.is_over && called[0]->is_gone);
  EXPECT_EQ(server.open_rpc_count(), 0U);
}

TEST_F(grpc_sessions, say_what_was_wrong) {
  const auto call = ask("/a.B/C", "");
  server.finish(call, {status_code::not_found, "100 % d\u00e9j\u00e0"});
  talk();
  EXPECT_EQ(answers[call].fields.at("grpc-status"), "5");
  EXPECT_EQ(answers[call].fields.at("grpc-message"), "100 %25 d%C3%A9j%C3%A0");
  const auto unknown = ask("/a.B/D", "");
  EXPECT_EQ(answers[unknown].fields.at("grpc-status"), "12");
  EXPECT_EQ(answers[unknown].fields.at("grpc-message"), "unknown method D for service a.B");
  const auto page = ask("/a.B/C", "", "text/html");
  EXPECT_EQ(answers[page].fields.at(":status"), "415");
  EXPECT_EQ(called.size(), 1U);
}

TEST_F(grpc_sessions, end_calls_whose_clients_have_more_to_say) {
  sends_more_later = true;
  const auto call = ask("/a.B/D", "");
  EXPECT_EQ(answers[call].fields.at("grpc-status"), "12");
  EXPECT_EQ(server.open_rpc_count(), 0U);
}

TEST_F(grpc_sessions, wait_for_a_client_that_does_not_read) {
  const auto call = ask("/a.B/C", "");
  std::vector<int> taken;
  // More than a client takes without being asked.
  server.send(call, std::string(50'000, 'a'), [&](bool there) { taken.push_back(there ? 1 : 0); });
  server.send(call, std::string(50'000, 'b'), [&](bool there) { taken.push_back(there ? 2 : -2); });
  for (int i = 0; i < 100; ++i)
    server.output(16'384);
  EXPECT_THAT(taken, ElementsAre(1));
  server.close();
  EXPECT_THAT(taken, ElementsAre(1, -2));
  EXPECT_TRUE(called[0]->is_gone);
}

TEST_F(grpc_sessions, go_on_when_there_is_more) {
  const auto call = ask("/a.B/C", "");
  for (const char* each : {"one ", "two ", "three"}) {
    server.send(call, each, {});
    talk();
  }
  EXPECT_EQ(answers[call].body, "one two three");
  EXPECT_FALSE(answers[call].is_over);
  server.finish(call, {status_code::unavailable, "stopped"});
  talk();
  EXPECT_EQ(answers[call].fields.at("grpc-status"), "14");
  EXPECT_TRUE(answers[call].is_over);
}

TEST_F(grpc_sessions, tell_when_a_client_cancels) {
  const auto call = ask("/a.B/C", "");
  cancel(call);
  EXPECT_TRUE(called[0]->is_gone);
  bool there = true;
  server.send(call, "late", [&](bool x) { there = x; });
  EXPECT_FALSE(there);
}

/// The bytes of a client that makes one call, and sends nothing more.
std::string one_call() {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_session_callbacks_new(&callbacks);
  nghttp2_session* client = nullptr;
  nghttp2_session_client_new(&client, callbacks, nullptr);
  nghttp2_session_callbacks_del(callbacks);
  nghttp2_submit_settings(client, NGHTTP2_FLAG_NONE, nullptr, 0);
  std::array<std::string, 8> fields{":method",    "POST", ":path",        "/a.B/C",
                                    ":authority", "x",    "content-type", "application/grpc"};
  std::vector<nghttp2_nv> head;
  for (std::size_t i = 0; i < fields.size(); i += 2)
    head.push_back({reinterpret_cast<std::uint8_t*>(fields[i].data()),
                    reinterpret_cast<std::uint8_t*>(fields[i + 1].data()), fields[i].size(),
                    fields[i + 1].size(), NGHTTP2_NV_FLAG_NONE});
  nghttp2_submit_request(client, nullptr, head.data(), head.size(), nullptr, nullptr);
  std::string out;
  const std::uint8_t* some = nullptr;
  for (ssize_t length = 1; length > 0;) {
    length = nghttp2_session_mem_send(client, &some);
    if (length > 0)
      out.append(reinterpret_cast<const char*>(some), static_cast<std::size_t>(length));
  }
  nghttp2_session_del(client);
  return out;
}

TEST(a_grpc_connection, that_was_answered_gives_way_to_the_next) {
  const grpc_handler answers = [](const grpc_exchange_ptr& x) {
    x->respond(frame_message(etcdserverpb::PutResponse{}));
    return std::make_shared<recording_listener>();
  };
  web::server_options options;
  options.limits.connections_max = 1;
  options.accept_http2 = [&](web::server_context& context, web::http2_handoff&& handoff) {
    return std::make_shared<grpc_connection>(context, std::move(handoff), answers);
  };
  const auto server = web::started(std::move(options));
  web::http_client first{server.address()};
  first.say(one_call());
  EXPECT_FALSE(first.hear_some().empty());
  EXPECT_TRUE(web::soon([&] { return web::get(server.address(), "/").has_value(); }));
}

std::shared_ptr<incomplete_messages> all_messages() {
  return std::make_shared<incomplete_messages>();
}

TEST(grpc_messages, come_in_any_pieces) {
  etcdserverpb::PutRequest put;
  put.set_key(std::string(300, 'k'));
  const auto one = frame_message(put);
  const auto all = one + frame_message(etcdserverpb::PutRequest{}) + one;
  for (std::size_t size = 1; size < all.size(); ++size) {
    message_reader reader{all_messages()};
    std::vector<std::size_t> lengths;
    for (std::size_t i = 0; i < all.size(); i += size)
      EXPECT_TRUE(reader.read(std::string_view{all}.substr(i, size),
                              [&](std::string_view x) { lengths.push_back(x.size()); }));
    ASSERT_THAT(lengths, ElementsAre(one.size() - 5, 0, one.size() - 5)) << size;
  }
}

TEST(grpc_messages, are_refused_by_their_head) {
  const auto nobody = [](std::string_view) { ADD_FAILURE(); };
  EXPECT_EQ(message_reader{all_messages()}.read({"\1\0\0\0\1x", 6}, nobody).code,
            status_code::unimplemented);
  const auto how = message_reader{all_messages()}.read({"\0\1\0\0\0", 5}, nobody);
  EXPECT_EQ(how.code, status_code::resource_exhausted);
  EXPECT_THAT(how.message, HasSubstr("16777216"));
}

TEST(grpc_messages, that_are_not_whole_are_bounded_together) {
  const auto all = all_messages();
  all->bytes_max = 1'000;
  const auto take = [](message_reader& by, std::size_t bytes) {
    return by.read(std::string(bytes, '\0').replace(0, 5, std::string_view{"\0\0\0\3\xE8", 5}),
                   [](std::string_view) {});
  };
  std::optional<message_reader> first{all};
  message_reader second{all};
  EXPECT_TRUE(take(*first, 600));
  const auto how = take(second, 600);
  EXPECT_EQ(how.code, status_code::resource_exhausted);
  first.reset();
  EXPECT_EQ(all->bytes, 600U);
  EXPECT_TRUE(second.read(std::string(405, 'x'), [](std::string_view) {})) << "it is whole";
  EXPECT_EQ(all->bytes, 0U);
}

} // namespace

} // namespace quorate::etcd
