// The parts of a shard call that only the layers on top of shards use.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/errc.hpp"

#include <string>
#include <string_view>

namespace quorate::api {

struct call_attributes {
  shared_bytes metadata{}; ///< See `calls::request`.
  std::string traceparent{};
  /// Returns the error that is encoded in a reply, for the metrics. May be null.
  errc (*error_in_reply)(std::string_view) = nullptr;
  bool is_waiting = false; ///< The call may wait for long on purpose, so the metrics omit it.
};

} // namespace quorate::api
