// The parts of a shard call that only the layers on top of shards use.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/errc.hpp"

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::api {

struct call_attributes {
  shared_bytes metadata{}; ///< See `calls::request`.
  std::string traceparent{};
  /// Returns the error that is encoded in a reply, for the metrics. May be null.
  errc (*error_in_reply)(std::string_view) = nullptr;
  bool is_waiting = false; ///< The call may wait for long on purpose, so the metrics omit it.
  std::atomic<std::uint64_t>* assigned_id = nullptr; ///< Gets the call's id before the call is
                                                     ///< sent.
  std::string caller_info{};
};

} // namespace quorate::api
