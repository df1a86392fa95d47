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
enum class text_syntax : std::uint8_t {
  any,
  path,                  ///< A file or directory path, or empty.
  listen_address,        ///< A listen address; may use a wildcard host or port.
  advertised_address,    ///< An address with a specific host, or empty.
  seed_address,          ///< An address with a specific host and port.
  listen_address_or_off, ///< Like `listen_address`, but also accepts `off`.
  log_format,            ///< `text` or `json`.
  initial_node,          ///< `name=host:port`.
  policy_setting,        ///< A policy setting, such as `target_members=5`.
  tls_mode,              ///< `mutual`, `server` or `off`.
  jwt_method,            ///< A JWT signing method, such as `RS256`.
  node_role,             ///< `server` or `worker`.
  log_level,             ///< `info`, `warning` or `error`.
};

struct value_rule {
  option_kind kind = option_kind::text;
  /// The unit of `min` and `max` depends on `kind`: milliseconds, bytes, list elements or a plain
  /// count.
  std::uint64_t min = 0;
  std::uint64_t max = 0;
  text_syntax syntax = text_syntax::any;
  /// If set, help texts and errors show this text instead of the numeric range.
  std::string_view range_description = {};
  /// An empty value from a command line, a variable or a file counts as unset, instead of failing.
  bool is_empty_unset = false;
};

value_rule text_length_rule(std::uint64_t bytes_min, std::uint64_t bytes_max);
value_rule path_rule();
value_rule address_rule(text_syntax form);
/// Returns a rule that accepts the fixed choices of `form`.
value_rule choice_rule(text_syntax form);
value_rule address_list_rule(std::uint64_t min, std::uint64_t max);
value_rule text_list_rule(std::uint64_t min, std::uint64_t max, text_syntax form);
value_rule count_range_rule(std::uint64_t min, std::uint64_t max);
value_rule duration_range_rule(std::chrono::milliseconds min, std::chrono::milliseconds max,
                               std::string_view note = {});
value_rule max_size_rule(std::uint64_t bytes_max);
value_rule boolean_rule();

/// Returns the value's placeholder in help texts, such as `TIME`.
std::string help_placeholder_of(const value_rule& allowed);

/// Describes the allowed values, such as `1 ms to 1 s`.
std::string describe_allowed_values(const value_rule& allowed);

/// Returns an error message if a string or list element doesn't have the rule's syntax.
std::optional<std::string> syntax_error(const value_rule& allowed, const option_value& value);
/// Returns an error message if `text` isn't an address of the given form.
std::optional<std::string> address_syntax_error(text_syntax form, const std::string& text);
/// Returns the error message for a value outside the rule's range.
std::string out_of_range_message(const value_rule& x, const option_value& value,
                                 std::optional<std::string_view> as_written);

/// Returns an error message with the value and the allowed range if `value` violates the rule.
/// Quotes `as_written`, if given, so that users recognize their input.
std::optional<std::string> validation_error(
  const value_rule& allowed, const option_value& value,
  std::optional<std::string_view> as_written = std::nullopt);

/// Parses user input. Errors: `invalid_argument`, quoting the value and the allowed range.
result<option_value> parse_option_value(const value_rule& allowed, std::string_view text);

} // namespace quorate::options
