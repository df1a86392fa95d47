// Per-method counters of started and completed RPCs, for the metrics.
//
// Thread safety: add all methods before the server starts; the counters are thread-safe.
#pragma once

#include "etcd/rpc/outcome.hpp"

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string_view>

namespace quorate::etcd {

struct method_counts {
  static constexpr auto status_code_count = static_cast<std::size_t>(status_code::unauthenticated)
                                            + 1;

  method_counts(std::string_view its_name, std::string_view its_type)
    : name(its_name),
      type(its_type) {
    // nop
  }

  void record_start() noexcept {
    started.fetch_add(1, std::memory_order_relaxed);
  }
  void record_completion(status_code code) noexcept {
    completed[static_cast<std::size_t>(code)].fetch_add(1, std::memory_order_relaxed);
  }

  const std::string_view name; ///< `/package.Service/Method`.
  const std::string_view type; ///< `unary`, `server_stream` or `bidi_stream`.
  std::atomic<std::uint64_t> started{0};
  std::array<std::atomic<std::uint64_t>, status_code_count> completed{};
};

using rpc_counts = std::deque<method_counts>;

} // namespace quorate::etcd
