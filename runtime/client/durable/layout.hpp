// Layouts describe the fields of a service's types, so that tools can show stored values without
// the service's code. `fields::layout_of` writes them, and docs/storage_format.md has the grammar.
//
// Thread safety: functions without shared state. Both accept any input.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace quorate::durable {

/// Returns whether values that were written with one layout mean the same in the other. Fields may
/// be renamed, but a name must not move to another position.
bool are_compatible_layouts(std::string_view stored, std::string_view current);

/// Converts encoded fields to JSON. Returns nothing if the layout doesn't describe them. Bytes of
/// strings that aren't UTF-8 appear as the code points U+0080 to U+00FF.
std::optional<std::string> fields_as_json(std::string_view layout, std::string_view encoded);

} // namespace quorate::durable
