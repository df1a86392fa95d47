// Starts spans.
#pragma once

#include <quorate/export.hpp>

#include <string>
#include <string_view>

namespace quorate {

/// Returns a `traceparent` with a random span id, in the trace of `parent`. If `parent` is empty or
/// invalid, starts a new, sampled trace.
QUORATE_EXPORT std::string make_traceparent(std::string_view parent = {});

} // namespace quorate
