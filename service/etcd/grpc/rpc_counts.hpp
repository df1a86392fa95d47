// Per-method counters of started and completed RPCs, for the metrics.
//
// Thread safety: add all methods before the server starts; the counters are thread-safe.
#pragma once

#include "service/etcd/rpc/outcome.hpp"

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string_view>

namespace quorate::etcd {

struct rpc_method_counters {
  static constexpr auto status_code_count = static_cast<std::size_t>(status_code::unauthenticated)
                                            + 1;

  rpc_method_counters(std::string_view method_name, std::string_view rpc_type)
    : name(method_name),
      type(rpc_type) {
    // nop
  }

  void record_start() noexcept {
    started_count.fetch_add(1, std::memory_order_relaxed);
  }
  void record_completion(status_code code) noexcept {
    completed_by_status[static_cast<std::size_t>(code)].fetch_add(1, std::memory_order_relaxed);
  }

  const std::string_view name; ///< `/package.Service/Method`.
  const std::string_view type; ///< `unary`, `server_stream` or `bidi_stream`.
  std::atomic<std::uint64_t> started_count{0};
  std::array<std::atomic<std::uint64_t>, status_code_count> completed_by_status{};
};

using rpc_counts = std::deque<rpc_method_counters>;

} // namespace quorate::etcd
