// Tests the gRPC transport against an in-memory nghttp2 client.
#include "etcd/proto/rpc.pb.h"
#include "service/etcd/grpc/connection.hpp"
#include "service/etcd/grpc/messages.hpp"
#include "service/etcd/grpc/session.hpp"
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

/// Records the client's input of one RPC.
struct recording_listener final : grpc_listener {
  void on_data(std::string_view bytes) override {
    received_bytes += bytes;
  }
  void on_half_close() override {
    received_bytes += '.';
  }
  void on_closed() override {
    is_closed = true;
  }
  grpc_input_state input_state() const override {
    return input;
  }

  grpc_input_state input = grpc_input_state::idle;
  std::int32_t stream_id = 0;
  grpc_request request;
  std::string received_bytes;
  bool is_closed = false;
};

/// The response to one RPC, as the client received it.
struct received_response {
  std::map<std::string, std::string> header_fields;
  std::string body;
  bool is_closed = false;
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
        response_of(me, frame->hd.stream_id)
          .header_fields[{reinterpret_cast<const char*>(name), name_bytes}] = {
          reinterpret_cast<const char*>(value), value_bytes};
        return 0;
      });
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
      callbacks, [](nghttp2_session*, std::uint8_t, std::int32_t call, const std::uint8_t* bytes,
                    std::size_t length, void* me) {
        response_of(me, call).body.append(reinterpret_cast<const char*>(bytes), length);
        return 0;
      });
    nghttp2_session_callbacks_set_on_stream_close_callback(
      callbacks, [](nghttp2_session*, std::int32_t call, std::uint32_t, void* me) {
        response_of(me, call).is_closed = true;
        return 0;
      });
    nghttp2_session_client_new(&client_, callbacks, this);
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_submit_settings(client_, NGHTTP2_FLAG_NONE, nullptr, 0);
  }
  ~grpc_sessions() override {
    nghttp2_session_del(client_);
  }

  static received_response& response_of(void* me, std::int32_t call) {
    return static_cast<grpc_sessions*>(me)->responses[call];
  }

  std::int32_t start_rpc(const std::string& path, const std::string& body,
                         const std::string& type = "application/grpc") {
    const std::vector<std::pair<std::string, std::string>> fields{
      {":method", "POST"}, {":scheme", "http"},    {":path", path},
      {":authority", "x"}, {"content-type", type}, {"hasleader", "true"}};
    std::vector<nghttp2_nv> head;
    for (const auto& [name, value] : fields)
      head.push_back({reinterpret_cast<std::uint8_t*>(const_cast<char*>(name.data())),
                      reinterpret_cast<std::uint8_t*>(const_cast<char*>(value.data())), name.size(),
                      value.size(), NGHTTP2_NV_FLAG_NONE});
    request_bodies_.push_back(std::make_unique<std::string>(body));
    nghttp2_data_provider from{};
    from.source.ptr = request_bodies_.back().get();
    from.read_callback = [](nghttp2_session*, std::int32_t, std::uint8_t* buffer, std::size_t bytes,
                            std::uint32_t* flags, nghttp2_data_source* source, void* me) {
      auto& left = *static_cast<std::string*>(source->ptr);
      if (left.empty() && static_cast<grpc_sessions*>(me)->keeps_requests_open)
        return ssize_t{NGHTTP2_ERR_DEFERRED};
      const auto some = left.copy(reinterpret_cast<char*>(buffer), bytes);
      left.erase(0, some);
      if (left.empty())
        *flags |= NGHTTP2_DATA_FLAG_EOF;
      return static_cast<ssize_t>(some);
    };
    const auto call = nghttp2_submit_request(client_, nullptr, head.data(), head.size(), &from,
                                             nullptr);
    exchange_until_idle();
    return call;
  }

  bool keeps_requests_open = false; ///< Makes the client keep its request streams open.

  /// Exchanges bytes until both sides are idle.
  void exchange_until_idle() {
    for (bool more = true; more;) {
      const std::uint8_t* some = nullptr;
      const auto length = nghttp2_session_mem_send(client_, &some);
      if (length > 0) {
        EXPECT_TRUE(
          server.receive({reinterpret_cast<const char*>(some), static_cast<std::size_t>(length)}));
      }
      const auto bytes = server.take_output(16'384);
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
    exchange_until_idle();
  }

  std::vector<std::shared_ptr<recording_listener>> listeners;
  std::map<std::int32_t, received_response> responses;
  grpc_input_state input_of_next_rpc = grpc_input_state::idle;
  grpc_session server{
    [this](std::int32_t call, grpc_request request) -> std::shared_ptr<grpc_listener> {
      if (request.method != "/a.B/C")
        return nullptr;
      listeners.push_back(std::make_shared<recording_listener>());
      listeners.back()->stream_id = call;
      listeners.back()->input = input_of_next_rpc;
      listeners.back()->request = std::move(request);
      return listeners.back();
    }};

private:
  nghttp2_session* client_ = nullptr;
  std::vector<std::unique_ptr<std::string>> request_bodies_;
};

TEST_F(grpc_sessions, outlive_thousands_of_cancelled_calls) {
  for (int i = 0; i < 3'000; ++i)
    cancel(start_rpc("/a.B/C", "question"));
  start_rpc("/a.B/C", "one more");
  EXPECT_EQ(listeners.back()->received_bytes, "one more.");
}

TEST_F(grpc_sessions, deliver_a_request_and_its_response) {
  const auto call = start_rpc("/a.B/C", "question");
  ASSERT_EQ(listeners.size(), 1U);
  EXPECT_EQ(listeners[0]->received_bytes, "question.");
  EXPECT_TRUE(listeners[0]->request.needs_leader);
  server.send(call, "answer", {});
  server.finish(call, {});
  exchange_until_idle();
  const auto& got = responses[call];
  EXPECT_EQ(got.body, "answer");
  EXPECT_EQ(got.header_fields.at(":status"), "200");
  EXPECT_EQ(got.header_fields.at("content-type"), "application/grpc");
  EXPECT_EQ(got.header_fields.at("grpc-status"), "0");
  EXPECT_TRUE(got.is_closed && listeners[0]->is_closed);
  EXPECT_EQ(server.open_rpc_count(), 0U);
}

TEST_F(grpc_sessions, report_error_statuses) {
  const auto call = start_rpc("/a.B/C", "");
  server.finish(call, {status_code::not_found, "100 % d\u00e9j\u00e0"});
  exchange_until_idle();
  EXPECT_EQ(responses[call].header_fields.at("grpc-status"), "5");
  EXPECT_EQ(responses[call].header_fields.at("grpc-message"), "100 %25 d%C3%A9j%C3%A0");
  const auto unknown = start_rpc("/a.B/D", "");
  EXPECT_EQ(responses[unknown].header_fields.at("grpc-status"), "12");
  EXPECT_EQ(responses[unknown].header_fields.at("grpc-message"),
            "unknown method D for service a.B");
  const auto page = start_rpc("/a.B/C", "", "text/html");
  EXPECT_EQ(responses[page].header_fields.at(":status"), "415");
  EXPECT_EQ(listeners.size(), 1U);
}

TEST_F(grpc_sessions, close_a_completed_rpc_while_the_client_is_still_sending) {
  keeps_requests_open = true;
  const auto call = start_rpc("/a.B/D", "");
  EXPECT_EQ(responses[call].header_fields.at("grpc-status"), "12");
  EXPECT_EQ(server.open_rpc_count(), 0U);
}

TEST_F(grpc_sessions, wait_for_a_client_that_does_not_read) {
  const auto call = start_rpc("/a.B/C", "");
  std::vector<int> taken;
  // Together these exceed the client's flow-control window.
  server.send(call, std::string(50'000, 'a'), [&](bool there) { taken.push_back(there ? 1 : 0); });
  server.send(call, std::string(50'000, 'b'), [&](bool there) { taken.push_back(there ? 2 : -2); });
  for (int i = 0; i < 100; ++i)
    server.take_output(16'384);
  EXPECT_THAT(taken, ElementsAre(1));
  server.close();
  EXPECT_THAT(taken, ElementsAre(1, -2));
  EXPECT_TRUE(listeners[0]->is_closed);
}

TEST_F(grpc_sessions, resume_a_stream_when_more_messages_are_queued) {
  const auto call = start_rpc("/a.B/C", "");
  for (const char* each : {"one ", "two ", "three"}) {
    server.send(call, each, {});
    exchange_until_idle();
  }
  EXPECT_EQ(responses[call].body, "one two three");
  EXPECT_FALSE(responses[call].is_closed);
  server.finish(call, {status_code::unavailable, "stopped"});
  exchange_until_idle();
  EXPECT_EQ(responses[call].header_fields.at("grpc-status"), "14");
  EXPECT_TRUE(responses[call].is_closed);
}

TEST_F(grpc_sessions, notify_the_listener_when_a_client_cancels) {
  const auto call = start_rpc("/a.B/C", "");
  cancel(call);
  EXPECT_TRUE(listeners[0]->is_closed);
  bool there = true;
  server.send(call, "late", [&](bool x) { there = x; });
  EXPECT_FALSE(there);
}

TEST_F(grpc_sessions, hold_back_a_waiting_request_but_no_other_streams) {
  const std::string large(1'000'000, 'x');
  input_of_next_rpc = grpc_input_state::waiting;
  const auto waiting = start_rpc("/a.B/C", large);
  input_of_next_rpc = grpc_input_state::idle;
  start_rpc("/a.B/C", large);
  EXPECT_EQ(listeners[0]->received_bytes.size(), 65'535U);
  EXPECT_EQ(listeners[1]->received_bytes.size(), large.size() + 1);
  listeners[0]->input = grpc_input_state::receiving;
  server.resume_input(waiting);
  exchange_until_idle();
  EXPECT_EQ(listeners[0]->received_bytes.size(), large.size() + 1);
}

TEST_F(grpc_sessions, report_stalls_only_of_transfers_that_wait_for_the_client) {
  const auto never = std::chrono::steady_clock::time_point::min();
  const auto always = std::chrono::steady_clock::time_point::max();
  const auto call = start_rpc("/a.B/C", "x");
  listeners[0]->input = grpc_input_state::waiting;
  EXPECT_FALSE(server.has_stalled_rpc({always, always}));
  listeners[0]->input = grpc_input_state::receiving;
  EXPECT_TRUE(server.has_stalled_rpc({always, never}));
  EXPECT_FALSE(server.has_stalled_rpc({never, always}));
  server.send(call, "unread", {});
  EXPECT_TRUE(server.has_stalled_rpc({never, always}));
}

/// Returns the bytes that a client sends for a single RPC.
std::string encode_single_rpc() {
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

TEST(a_grpc_connection, is_evicted_for_a_new_connection_once_idle) {
  const grpc_handler answers = [](const grpc_exchange_ptr& x) {
    x->respond(frame_message(etcdserverpb::PutResponse{}));
    return std::make_shared<recording_listener>();
  };
  web::server_options options;
  options.limits.connections_max = 1;
  options.accept_http2 = [&](web::server_context& context, web::http2_handoff&& handoff) {
    return std::make_shared<grpc_connection>(context, std::move(handoff), answers);
  };
  const auto server = web::start_test_server(std::move(options));
  web::http_client first{server.address()};
  first.send(encode_single_rpc());
  EXPECT_FALSE(first.read_some().empty());
  EXPECT_TRUE(wait_until([&] { return web::get(server.address(), "/").has_value(); }));
}

std::shared_ptr<web::port_memory> make_message_budget() {
  return std::make_shared<web::port_memory>(SIZE_MAX, SIZE_MAX, nullptr);
}

TEST(grpc_messages, are_reassembled_from_chunks_of_any_size) {
  etcdserverpb::PutRequest put;
  put.set_key(std::string(300, 'k'));
  const auto frame = frame_message(put);
  const auto input = frame + frame_message(etcdserverpb::PutRequest{}) + frame;
  for (std::size_t size = 1; size < input.size(); ++size) {
    message_reader reader{make_message_budget()};
    std::vector<std::size_t> lengths;
    for (std::size_t i = 0; i < input.size(); i += size)
      EXPECT_TRUE(
        reader.read(std::string_view{input}.substr(i, size),
                    [&](std::string_view x, const auto&) { lengths.push_back(x.size()); }));
    ASSERT_THAT(lengths, ElementsAre(frame.size() - 5, 0, frame.size() - 5)) << size;
  }
}

TEST(grpc_messages, are_refused_if_compressed_or_too_long) {
  const auto nobody = [](std::string_view, const auto&) { ADD_FAILURE(); };
  EXPECT_EQ(message_reader{make_message_budget()}.read({"\1\0\0\0\1x", 6}, nobody).code,
            status_code::unimplemented);
  const auto status = message_reader{make_message_budget()}.read({"\0\1\0\0\0", 5}, nobody);
  EXPECT_EQ(status.code, status_code::resource_exhausted);
  EXPECT_THAT(status.message, HasSubstr("16777216"));
}

TEST(grpc_messages, share_a_memory_budget_from_their_header_until_they_are_released) {
  const auto tasks = std::make_shared<web::task_queue>([] {});
  const auto memory = std::make_shared<web::port_memory>(100'000, 1, tasks);
  etcdserverpb::PutRequest put;
  put.set_key(std::string(100'000, 'k'));
  const auto frame = frame_message(put);
  web::byte_reservation held;
  const auto hold = [&](std::string_view, web::byte_reservation share) { held = std::move(share); };
  const auto ignore = [](std::string_view, const auto&) {};
  message_reader first{memory};
  EXPECT_TRUE(first.read(frame.substr(0, 5), hold));
  EXPECT_EQ(message_reader{memory}.read(frame, ignore).code, status_code::resource_exhausted);
  EXPECT_TRUE(message_reader{memory}.read(frame_message(etcdserverpb::PutRequest{}), ignore));
  bool is_admitted = false;
  message_reader second{memory, [&] { is_admitted = true; }};
  EXPECT_TRUE(second.read(frame.substr(0, 5), ignore));
  EXPECT_TRUE(first.read(frame.substr(5), hold));
  tasks->run();
  EXPECT_EQ(second.input_state(), grpc_input_state::waiting);
  held = nullptr;
  tasks->run();
  EXPECT_TRUE(is_admitted);
  EXPECT_TRUE(second.read(frame.substr(5), ignore));
  tasks->close();
}

} // namespace

} // namespace quorate::etcd
