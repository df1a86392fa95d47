// Validates procedure names, which appear unescaped in metrics, logs and errors.
//
// Thread safety: free functions without shared state.
#pragma once

#include "runtime/base/limits.hpp"

#include <algorithm>
#include <string>
#include <string_view>

namespace quorate::base {

inline bool is_procedure_name(std::string_view text) noexcept {
  return !text.empty() && text.size() <= limits::name_bytes_max
         && std::all_of(text.begin(), text.end(), [](char x) { return x > ' ' && x <= '~'; });
}

/// Returns the naming rule, worded as the end of an error message.
inline std::string procedure_name_rule() {
  return "a name of 1 to " + std::to_string(limits::name_bytes_max)
         + " ASCII letters, digits and punctuation marks.";
}

} // namespace quorate::base
