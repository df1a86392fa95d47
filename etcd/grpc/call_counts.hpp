// How many calls of each method have begun and ended, for the metrics.
//
// Thread safety: methods are added before the server runs; all else may be done from any thread.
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
  static constexpr auto codes = static_cast<std::size_t>(status_code::unauthenticated) + 1;

  method_counts(std::string_view its_name, std::string_view its_type)
    : name(its_name),
      type(its_type) {
    // nop
  }

  void begin() noexcept {
    begun.fetch_add(1, std::memory_order_relaxed);
  }
  void end(status_code how) noexcept {
    ended[static_cast<std::size_t>(how)].fetch_add(1, std::memory_order_relaxed);
  }

  const std::string_view name; ///< `/package.Service/Method`.
  const std::string_view type; ///< `unary`, `server_stream` or `bidi_stream`.
  std::atomic<std::uint64_t> begun{0};
  std::array<std::atomic<std::uint64_t>, codes> ended{};
};

using call_counts = std::deque<method_counts>;

} // namespace quorate::etcd
