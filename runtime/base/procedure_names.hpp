// What a procedure may be called: its name stands in metrics, logs and errors as it is.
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

/// The end of a sentence that says so.
inline std::string procedure_name_rule() {
  return "a name of 1 to " + std::to_string(limits::name_bytes_max)
         + " ASCII letters, digits and punctuation marks.";
}

} // namespace quorate::base
