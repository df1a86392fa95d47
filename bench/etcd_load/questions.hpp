// The requests of a load, as bytes.
#pragma once

#include "bench/etcd_load/options.hpp"

#include <grpcpp/support/byte_buffer.h>

#include <cstdint>
#include <string>

namespace quorate::bench {

class request_builder {
public:
  explicit request_builder(const etcd_load_options& options);

  /// By which gRPC calls it.
  const std::string& method() const noexcept {
    return method_;
  }

  /// Its value begins with `marked`, so that whoever hears of a put knows when it began.
  ::grpc::ByteBuffer build(std::uint64_t key, std::uint64_t sent_at_ns) const;

  /// To hear of all keys.
  static ::grpc::ByteBuffer watch();

private:
  const etcd_operation operation_;
  const bool use_restate_;
  const std::string method_;
  const std::string padding_; ///< Of each value.
};

/// What an answer to a watch has in it.
struct event_summary {
  std::uint64_t count = 0;
  std::uint64_t sent_at_ns = 0; ///< Of the first put, if that was asked for.
};

/// Counts without reading them, which is cheap.
event_summary events_in(const ::grpc::ByteBuffer& answer, bool with_timestamp);

} // namespace quorate::bench
