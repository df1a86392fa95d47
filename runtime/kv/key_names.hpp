// Escapes user-chosen names in internal keys: `%` becomes `%25` and `/` becomes `%2F`, so the key
// prefixes of two names never overlap.
//
// Thread safety: functions without shared state.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace quorate::kv {

std::string escape_name(std::string_view name);
/// Returns nullopt if `part` isn't a valid escaped name.
std::optional<std::string> unescape_name(std::string_view part);

} // namespace quorate::kv
