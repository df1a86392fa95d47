// Words that people type and read: numbers, ids, bytes. Pure.
#pragma once

#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "runtime/base/text/shell_quoted.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::app {

/// Decimal digits only. Errors: `invalid_argument`, which names the range.
result<std::uint64_t> parse_number(std::string_view text, std::uint64_t least, std::uint64_t most);

/// 32 hexadecimal digits, not all of them 0. Errors: `invalid_argument`.
result<op_id> parse_op_id(std::string_view text);

/// Up to 16 hexadecimal digits, not all of them 0. Errors: `invalid_argument`.
result<lease_id> parse_lease_id(std::string_view text);
/// 16 hexadecimal digits.
std::string lease_text(lease_id id);

/// Parses `id:3` or `3`. Returns no node for any other text.
node_id node_id_in(std::string_view text);

/// What comes from others, made safe for a terminal and a table: control characters and bytes that
/// aren't UTF-8 become `?`.
std::string printable(std::string_view text);

/// Returns a sentence with a leading space that names the nearest candidate, or an empty text.
std::string did_you_mean(const std::string& typed, const std::vector<std::string>& candidates);

using base::shell_quoted;

} // namespace quorate::app
