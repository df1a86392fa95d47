// What is allowed as the value of one option, without knowing the others.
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

/// The form of a text, or of each text in a list.
enum class text_form : std::uint8_t {
  any,
  path,           ///< The path of a file or directory, or nothing.
  listen,         ///< An address to listen on: host and port may be left to the system.
  reachable,      ///< An address that others connect to, or nothing: it names a host.
  seed,           ///< As `reachable`, and it has a port.
  listen_or_off,  ///< As `listen`, or `off`.
  log_format,     ///< `text` or `json`.
  initial_node,   ///< `name=host:port`.
  policy_setting, ///< A knob of the policy with its value: `target_members=5`.
  tls_mode,       ///< `mutual`, `server` or `off`.
  jwt_method,     ///< `RS256` and the like.
  node_role,      ///< `server` or `worker`.
  log_level,      ///< `info`, `warning` or `error`.
};

struct rule {
  option_kind kind = option_kind::text;
  std::uint64_t min = 0; ///< The smallest and the largest value, in ms, bytes, elements of a list,
                         ///< or as it is counted.
  std::uint64_t max = 0;
  text_form form = text_form::any;
  std::string_view note = {}; ///< What people are told in place of `min` and `max`, where these
                              ///< don't say everything.
};

rule text_between(std::uint64_t bytes_min, std::uint64_t bytes_max);
rule path();
rule address(text_form form);
/// One of the few words that `form` allows.
rule choice(text_form form);
rule addresses(std::uint64_t min, std::uint64_t max);
rule text_list(std::uint64_t min, std::uint64_t max, text_form form);
rule count_between(std::uint64_t min, std::uint64_t max);
rule duration_between(std::chrono::milliseconds min, std::chrono::milliseconds max,
                      std::string_view note = {});
rule size_up_to(std::uint64_t bytes_max);
rule flag();

/// The word for a value in a help text: `TIME`.
std::string placeholder_of(const rule& allowed);

/// Describes the allowed values to people: `1 ms to 1 s`.
std::string range_of(const rule& allowed);

/// Returns why a text, or one in a list, isn't of the rule's form; none if it is.
std::optional<std::string> syntax_error(const rule& allowed, const option_value& value);
/// Returns why the text is no address of that form; none if it is one.
std::optional<std::string> address_syntax_error(text_form form, const std::string& text);
/// Makes the sentence about a value that isn't in the rule's range.
std::string out_of_range_message(const rule& x, const option_value& value,
                                 std::optional<std::string_view> as_written);

/// Returns why `value` isn't allowed, as a sentence with the value and the range; none if it is.
/// `as_written` is the text that stood for it, if that is known: people look for what they have
/// typed.
std::optional<std::string> validation_error(
  const rule& allowed, const option_value& value,
  std::optional<std::string_view> as_written = std::nullopt);

/// Reads what somebody wrote. Errors: `invalid_argument`, a sentence with the value and the range.
result<option_value> read_value(const rule& allowed, std::string_view text);

} // namespace quorate::options
