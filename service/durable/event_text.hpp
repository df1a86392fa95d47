// The texts of waiting requests and of streams: their HTTP headers, and server-sent events.
//
// Thread safety: functions without shared state.
#pragma once

#include <quorate/result.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::service {

/// Returns the preference `wait` of a header `Prefer` (RFC 7240), up to a minute. An invalid
/// preference is ignored.
std::optional<std::chrono::seconds> preferred_wait(std::string_view header);

/// Returns where a stream starts: at the header `Last-Event-ID`, or else at the parameter `cursor`
/// of the query, or else at zero. Errors: `invalid_argument`.
result<std::uint64_t> first_cursor(std::string_view last_event_id, std::string_view query);

struct event_batch {
  std::string text; ///< Empty if there is no event.
  std::uint64_t last_cursor = 0;
};

/// Converts an `event_list` from JSON. Errors: `handler_failed`, unless its cursors ascend from
/// above `cursor`.
result<event_batch> to_events(std::string_view json, std::uint64_t cursor);

} // namespace quorate::service
