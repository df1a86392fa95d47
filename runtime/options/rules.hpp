// Validation rules for individual option values.
//
// Thread safety: pure functions.
#pragma once

#include "quorate/result.hpp"
#include "runtime/options/values.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::options {

/// The required syntax of a string, or of each string in a list.
enum class text_form : std::uint8_t {
  any,
  path,           ///< A file or directory path, or empty.
  listen,         ///< A listen address; may use a wildcard host or port.
  reachable,      ///< An address with a specific host, or empty.
  seed,           ///< An address with a specific host and port.
  listen_or_off,  ///< Like `listen`, but also accepts `off`.
  log_format,     ///< `text` or `json`.
  initial_node,   ///< `name=host:port`.
  policy_setting, ///< A policy setting, such as `target_members=5`.
  tls_mode,       ///< `mutual`, `server` or `off`.
  jwt_method,     ///< `RS256` and the like.
  node_role,      ///< `server` or `worker`.
  log_level,      ///< `info`, `warning` or `error`.
};

struct rule {
  option_kind kind = option_kind::text;
  std::uint64_t min = 0; ///< Bounds in ms, bytes, list elements or a plain count.
  std::uint64_t max = 0;
  text_form form = text_form::any;
  std::string_view note = {}; ///< If set, replaces the range in help texts and errors.
};

rule text_between(std::uint64_t bytes_min, std::uint64_t bytes_max);
rule path();
rule address(text_form form);
/// Returns a rule that accepts the fixed choices of `form`.
rule choice(text_form form);
rule addresses(std::uint64_t min, std::uint64_t max);
rule text_list(std::uint64_t min, std::uint64_t max, text_form form);
rule count_between(std::uint64_t min, std::uint64_t max);
rule duration_between(std::chrono::milliseconds min, std::chrono::milliseconds max,
                      std::string_view note = {});
rule size_up_to(std::uint64_t bytes_max);
rule flag();

/// Returns the value's placeholder in help texts, such as `TIME`.
std::string placeholder_of(const rule& allowed);

/// Describes the allowed values, such as `1 ms to 1 s`.
std::string range_of(const rule& allowed);

/// Returns an error message if a string or list element doesn't have the rule's syntax.
std::optional<std::string> syntax_error(const rule& allowed, const option_value& value);
/// Returns an error message if `text` isn't an address of the given form.
std::optional<std::string> address_syntax_error(text_form form, const std::string& text);
/// Returns the error message for a value outside the rule's range.
std::string out_of_range_message(const rule& x, const option_value& value,
                                 std::optional<std::string_view> as_written);

/// Returns an error message with the value and the allowed range if `value` violates the rule.
/// Quotes `as_written`, if given, so that users recognize their input.
std::optional<std::string> validation_error(
  const rule& allowed, const option_value& value,
  std::optional<std::string_view> as_written = std::nullopt);

/// Parses user input. Errors: `invalid_argument`, quoting the value and the allowed range.
result<option_value> read_value(const rule& allowed, std::string_view text);

} // namespace quorate::options
