// Shows stored values without the service's code.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace quorate::durable {

/// Converts the fields of a stored value to JSON. Accepts any input, and returns nothing if the
/// layout doesn't describe the value. Bytes of strings that aren't UTF-8 appear as the code points
/// U+0080 to U+00FF.
std::optional<std::string> value_as_json(std::string_view recorded_layout, std::string_view stored);

} // namespace quorate::durable
