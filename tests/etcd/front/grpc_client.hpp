// A client of gRPC for tests: one connection, and one call at a time.
#pragma once

#include "tests/web/http_client.hpp"

#include <google/protobuf/message_lite.h>

#include <cstdint>
#include <memory>
#include <string>

struct nghttp2_session;

namespace quorate::etcd {

class grpc_client {
public:
  /// `host:port`, the host as a number.
  explicit grpc_client(const std::string& address);
  grpc_client(const grpc_client&) = delete;
  grpc_client& operator=(const grpc_client&) = delete;
  ~grpc_client();

  /// Calls a method that has one answer. False: there is none.
  bool call_unary(const std::string& path, const google::protobuf::MessageLite& request,
                  google::protobuf::MessageLite& response) {
    return call(path, request, response, false);
  }
  /// Opens a stream, waits for its first answer, and cancels it.
  bool read_first_response(const std::string& path, const google::protobuf::MessageLite& request,
                           google::protobuf::MessageLite& response) {
    return call(path, request, response, true);
  }

private:
  bool call(const std::string& path, const google::protobuf::MessageLite& request,
            google::protobuf::MessageLite& response, bool is_stream);
  bool exchange_bytes();

  web::http_client connection_;
  nghttp2_session* session_ = nullptr;
  std::int32_t stream_id_ = 0; ///< Of the call under way.
  std::string unsent_;         ///< Of the question.
  std::string received_;       ///< With their heads.
  bool is_stream_ = false;
  bool is_closed_ = false;
};

} // namespace quorate::etcd
