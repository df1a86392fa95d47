// Builds the serialized requests of a workload.
#pragma once

#include "bench/etcd_load/options.hpp"

#include <grpcpp/support/byte_buffer.h>

#include <cstdint>
#include <string>

namespace quorate::bench {

class request_builder {
public:
  explicit request_builder(const etcd_load_options& options);

  /// Returns the full gRPC method name.
  const std::string& method() const noexcept {
    return method_;
  }

  /// Builds a request for `key`. Written values start with `sent_at_ns`, so that watchers can
  /// compute the event's delay.
  ::grpc::ByteBuffer build(std::uint64_t key, std::uint64_t sent_at_ns) const;

  /// Builds a request to watch all keys.
  static ::grpc::ByteBuffer build_watch_request();

private:
  const etcd_operation operation_;
  const bool use_restate_protocol_;
  const std::uint64_t keys_per_request_;
  const std::string method_;
  const std::string padding_; ///< Filler bytes that follow the timestamp in each value.
};

/// Summary of the events in a watch response.
struct event_summary {
  std::uint64_t count = 0;
  /// Send time of the put behind the first event; 0 unless `with_timestamp` was set.
  std::uint64_t sent_at_ns = 0;
};

/// Counts the events in a watch response. Parses them only if the timestamp is requested.
event_summary summarize_events(const ::grpc::ByteBuffer& answer, bool with_timestamp);

} // namespace quorate::bench
