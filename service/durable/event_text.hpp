// The texts of waiting requests and of streams: their HTTP headers, and server-sent events.
//
// Thread safety: functions without shared state.
#pragma once

#include "service/http/query.hpp"

#include <quorate/result.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::service {

struct request_preferences {
  std::optional<std::chrono::seconds> timeout; ///< From `wait`, up to a minute.
  bool allows_stale = false;                   ///< From `allow-stale`.
};

/// Reads a header `Prefer` (RFC 7240). An invalid preference is ignored.
request_preferences read_preferences(std::string_view header);

struct stream_start {
  std::uint64_t cursor = 0;
  web::query_parameters fields; ///< The query without the cursor.
};

/// A stream starts at the header `Last-Event-ID`, or else at the parameter `lastEventId`, which
/// polyfills send, or else at the parameter `cursor`, or else at zero. Errors: `invalid_argument`.
result<stream_start> read_stream_start(std::string_view last_event_id, std::string_view query);

struct event_batch {
  std::string text; ///< Empty if the list is empty.
  std::uint64_t last_cursor = 0;
};

/// Converts an `event_list` from JSON. A `null` becomes an id without data, which an `EventSource`
/// records without an event. Errors: `handler_failed`, unless the cursors ascend from above
/// `cursor`.
result<event_batch> to_events(std::string_view json, std::uint64_t cursor);

} // namespace quorate::service
