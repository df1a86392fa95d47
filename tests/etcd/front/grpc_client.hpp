// A gRPC client for tests, with one connection and one RPC at a time.
#pragma once

#include "tests/support/http_client.hpp"

#include <google/protobuf/message_lite.h>

#include <cstdint>
#include <memory>
#include <string>

struct nghttp2_session;

namespace quorate::etcd {

class grpc_client {
public:
  /// Connects to `host:port`; the host must be numeric.
  explicit grpc_client(const std::string& address);
  grpc_client(const grpc_client&) = delete;
  grpc_client& operator=(const grpc_client&) = delete;
  ~grpc_client();

  /// Performs a unary RPC. Returns false if no response arrives.
  bool call_unary(const std::string& path, const google::protobuf::MessageLite& request,
                  google::protobuf::MessageLite& response) {
    return call(path, request, response, false);
  }
  /// Opens a stream, waits for its first response, and cancels it.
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
  std::int32_t stream_id_ = 0; ///< The stream of the RPC in flight.
  std::string unsent_request_; ///< Request bytes not yet sent.
  std::string received_bytes_; ///< Response bytes, including frame headers.
  bool is_stream_ = false;
  bool is_closed_ = false;
};

} // namespace quorate::etcd
