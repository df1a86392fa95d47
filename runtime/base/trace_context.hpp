// Packs a W3C `tracestate` into a `traceparent`, as the appended field that a later version may
// have. The library's internal `traceparent` members hold such a context. `parse_traceparent` drops
// the appended field.
//
// Thread safety: functions without shared state. They accept any text.
#pragma once

#include "quorate/trace.hpp"

#include <algorithm>
#include <string>
#include <string_view>

namespace quorate::base {

/// Returns an empty text if `traceparent` is invalid.
inline std::string pack_trace_context(std::string_view traceparent, std::string_view tracestate) {
  auto out = parse_traceparent(traceparent);
  if (out.empty() || tracestate.empty())
    return out;
  if (const auto state = parse_tracestate(tracestate); !state.empty())
    out.replace(0, 2, "01").append(1, '-').append(state);
  return out;
}

inline std::string_view tracestate_in(std::string_view context) noexcept {
  return context.substr(std::min(context.size(), traceparent_size + 1));
}

/// Returns the valid part of a context from the store or from another process.
inline std::string read_trace_context(std::string_view context) {
  return pack_trace_context(context, tracestate_in(context));
}

} // namespace quorate::base
