#include "tests/etcd/front/grpc_client.hpp"

#include "service/etcd/grpc/messages.hpp"

#include <nghttp2/nghttp2.h>

#include <array>
#include <string_view>

namespace quorate::etcd {

namespace {

nghttp2_nv make_http2_header(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view x) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(x.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

} // namespace

grpc_client::grpc_client(const std::string& address) : connection_(address) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_session_callbacks_new(&callbacks);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
    callbacks, [](nghttp2_session*, std::uint8_t, std::int32_t id, const std::uint8_t* bytes,
                  std::size_t length, void* me) {
      auto& self = *static_cast<grpc_client*>(me);
      if (id == self.stream_id_) // Ignore data of cancelled RPCs.
        self.received_bytes_.append(reinterpret_cast<const char*>(bytes), length);
      return 0;
    });
  nghttp2_session_callbacks_set_on_stream_close_callback(
    callbacks, [](nghttp2_session*, std::int32_t id, std::uint32_t, void* me) {
      auto& self = *static_cast<grpc_client*>(me);
      self.is_closed_ = self.is_closed_ || id == self.stream_id_;
      return 0;
    });
  nghttp2_session_client_new(&session_, callbacks, this);
  nghttp2_session_callbacks_del(callbacks);
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, nullptr, 0);
}

grpc_client::~grpc_client() {
  nghttp2_session_del(session_);
}

bool grpc_client::call(const std::string& path, const google::protobuf::MessageLite& request,
                       google::protobuf::MessageLite& response, bool is_stream) {
  unsent_request_ = frame_message(request);
  received_bytes_.clear();
  is_stream_ = is_stream;
  is_closed_ = false;
  const std::array<nghttp2_nv, 6> head{make_http2_header(":method", "POST"),
                                       make_http2_header(":scheme", "http"),
                                       make_http2_header(":path", path),
                                       make_http2_header(":authority", "test"),
                                       make_http2_header("content-type", "application/grpc"),
                                       make_http2_header("te", "trailers")};
  nghttp2_data_provider body{};
  body.read_callback = [](nghttp2_session*, std::int32_t, std::uint8_t* buffer, std::size_t bytes,
                          std::uint32_t* flags, nghttp2_data_source*, void* me) {
    auto& self = *static_cast<grpc_client*>(me);
    if (self.unsent_request_.empty()) // A stream stays open for further requests.
      return ssize_t{NGHTTP2_ERR_DEFERRED};
    const auto length = self.unsent_request_.copy(reinterpret_cast<char*>(buffer), bytes);
    self.unsent_request_.erase(0, length);
    if (self.unsent_request_.empty() && !self.is_stream_)
      *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(length);
  };
  stream_id_ = nghttp2_submit_request(session_, nullptr, head.data(), head.size(), &body, nullptr);
  message_reader reader{std::make_shared<web::port_memory>(SIZE_MAX, SIZE_MAX, nullptr)};
  bool is_answered = false;
  while (!is_closed_ && !(is_stream && is_answered) && exchange_bytes()) {
    const auto read = reader.read(
      received_bytes_, [&](std::string_view x, const web::byte_reservation&) {
        is_answered = is_answered || response.ParseFromArray(x.data(), static_cast<int>(x.size()));
      });
    received_bytes_.clear();
    if (!read)
      return false;
  }
  if (!is_closed_)
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream_id_, NGHTTP2_CANCEL);
  return is_answered;
}

/// Sends pending output and waits for input. Returns false if none arrives.
bool grpc_client::exchange_bytes() {
  const std::uint8_t* bytes = nullptr;
  for (auto length = nghttp2_session_mem_send(session_, &bytes); length > 0;
       length = nghttp2_session_mem_send(session_, &bytes))
    connection_.send({reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(length)});
  const auto came = connection_.read_some();
  return !came.empty()
         && nghttp2_session_mem_recv(session_, reinterpret_cast<const std::uint8_t*>(came.data()),
                                     came.size())
              > 0;
}

} // namespace quorate::etcd
