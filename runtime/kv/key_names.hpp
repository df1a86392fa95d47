// How names that users choose appear in the cluster's internal keys: `%` and `/` are written as
// `%25` and `%2F`, so no name is a prefix of another one's folder.
//
// Thread safety: functions without shared state.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace quorate::kv {

std::string escaped(std::string_view name);
/// None: no name is written so.
std::optional<std::string> unescaped(std::string_view part);

} // namespace quorate::kv
