// Escapes user-chosen names in internal keys: `%` becomes `%25` and `/` becomes `%2F`, so the key
// prefixes of two names never overlap. Also formats the numbers in such keys.
//
// Thread safety: functions without shared state.
#pragma once

#include "quorate/types.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::kv {

/// Returns whether `escape_name` leaves the name unchanged.
bool is_plain_name(std::string_view name) noexcept;

std::string escape_name(std::string_view name);
/// Returns nullopt if `part` isn't a valid escaped name.
std::optional<std::string> unescape_name(std::string_view part);

/// Returns a unique id for a message in an inbox. Ids sort by `clock`, and then by one writer's
/// `sequence`.
std::string message_id(revision clock, std::uint64_t writer, std::uint64_t sequence);

} // namespace quorate::kv
