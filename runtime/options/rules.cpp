#include "runtime/options/rules.hpp"

#include "quorate/endpoint.hpp"
#include "quorate/internal/addresses.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/options/table.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace quorate::options {

namespace {

/// Formats `number` in the rule's unit.
std::string format_bound(const value_rule& x, std::uint64_t number) {
  if (x.kind == option_kind::duration)
    return format_for_message(x.kind, std::chrono::milliseconds{static_cast<std::int64_t>(number)});
  if (x.kind == option_kind::size)
    return format_for_message(x.kind, number);
  return format_for_message(option_kind::count, number);
}

/// Returns the quantity to compare with a rule's bounds: a string's length, a list's size, or the
/// numeric value. Returns nullopt for a negative duration.
std::optional<std::uint64_t> length_or_value_of(const option_value& value) {
  if (const auto* text = std::get_if<std::string>(&value))
    return text->size();
  if (const auto* list = std::get_if<std::vector<std::string>>(&value))
    return list->size();
  if (const auto* number = std::get_if<std::uint64_t>(&value))
    return *number;
  if (const auto* duration = std::get_if<std::chrono::milliseconds>(&value))
    return duration->count() < 0 ? std::nullopt
                                 : std::optional{static_cast<std::uint64_t>(duration->count())};
  return 0;
}

std::string error_message(const value_rule& x, const std::string& value_text,
                          const std::string& reason) {
  return value_text + ' ' + reason + "; allowed is " + describe_allowed_values(x) + '.';
}

/// Returns the fixed choices of `form`, or an empty list if it has none.
std::vector<std::string> choices_of(text_syntax form) {
  if (form == text_syntax::log_format)
    return {"text", "json"};
  if (form == text_syntax::log_level)
    return {"info", "warning", "error"};
  if (form == text_syntax::tls_mode)
    return {"mutual", "server", "off"};
  if (form == text_syntax::node_role)
    return {"server", "worker"};
  if (form == text_syntax::jwt_method)
    return {"RS256", "RS384", "RS512", "ES256", "ES384", "ES512", "HS256", "HS384", "HS512"};
  return {};
}

std::string join_choices(const std::vector<std::string>& choices) {
  auto out = choices.front();
  for (std::size_t i = 1; i < choices.size(); ++i)
    out += (i + 1 < choices.size() ? ", " : " or ") + choices[i];
  return out;
}

/// Returns an error message if `text` doesn't have the syntax of `form`.
std::optional<std::string> syntax_error(text_syntax form, const std::string& text) {
  if (form == text_syntax::listen_address_or_off && (text.empty() || text == "off"))
    return std::nullopt;
  if (const auto choices = choices_of(form); !choices.empty()) {
    if (std::find(choices.begin(), choices.end(), text) != choices.end())
      return std::nullopt;
    return quote_for_message(text)
           + (form == text_syntax::log_format ? " isn't a log format" : " isn't known")
           + "; allowed is " + join_choices(choices) + '.';
  }
  if (form == text_syntax::initial_node) {
    const auto found = parse_initial_node(text);
    return found ? std::nullopt : std::optional{found.error().message};
  }
  if (form == text_syntax::policy_setting) {
    policy_change change;
    const auto parsed = parse_policy_setting(change, text);
    return parsed ? std::nullopt : std::optional{parsed.error().message};
  }
  if (form == text_syntax::any && !base::is_utf8(text))
    return quote_for_message(text) + " isn't UTF-8.";
  const auto is_address = form != text_syntax::any && form != text_syntax::path;
  return is_address ? address_syntax_error(form, text) : std::nullopt;
}

/// Addresses may be typed as URLs, but nodes store, send and compare them as `host:port`.
void strip_url_scheme(text_syntax form, std::string& text) {
  if (form == text_syntax::initial_node) {
    if (const auto sign = text.rfind('='); sign != std::string::npos)
      text = text.substr(0, sign + 1) + without_url_scheme(text.substr(sign + 1));
  } else if (form == text_syntax::listen_address || form == text_syntax::listen_address_or_off
             || form == text_syntax::advertised_address || form == text_syntax::seed_address) {
    text = without_url_scheme(text);
  }
}

/// Formats a value for an out-of-range message.
std::string describe_value(const value_rule& allowed, const option_value& value,
                           std::optional<std::string_view> as_written) {
  if (const auto* list = std::get_if<std::vector<std::string>>(&value))
    return "a list of " + std::to_string(list->size());
  const auto is_long_text = allowed.kind == option_kind::text
                            && *length_or_value_of(value) > allowed.max;
  if (is_long_text)
    return "a text of " + std::to_string(*length_or_value_of(value)) + " bytes";
  return quote_for_message(as_written ? std::string{*as_written}
                                      : format_value(allowed.kind, value));
}

} // namespace

value_rule text_length_rule(std::uint64_t bytes_min, std::uint64_t bytes_max) {
  return {option_kind::text, bytes_min, bytes_max};
}

value_rule path_rule() {
  return {option_kind::text, 0, limits::path_bytes_max, text_syntax::path};
}

value_rule address_rule(text_syntax form) {
  return {option_kind::text, 0, limits::name_bytes_max + 10, form};
}

value_rule choice_rule(text_syntax form) {
  return {option_kind::text, 0, limits::name_bytes_max, form};
}

value_rule address_list_rule(std::uint64_t min, std::uint64_t max) {
  return {option_kind::list, min, max, text_syntax::seed_address};
}

value_rule text_list_rule(std::uint64_t min, std::uint64_t max, text_syntax form) {
  return {option_kind::list, min, max, form};
}

value_rule count_range_rule(std::uint64_t min, std::uint64_t max) {
  return {option_kind::count, min, max};
}

value_rule duration_range_rule(std::chrono::milliseconds min, std::chrono::milliseconds max,
                               std::string_view note) {
  return {option_kind::duration, static_cast<std::uint64_t>(min.count()),
          static_cast<std::uint64_t>(max.count()), text_syntax::any, note};
}

value_rule max_size_rule(std::uint64_t bytes_max) {
  return {option_kind::size, 0, bytes_max};
}

value_rule boolean_rule() {
  return {option_kind::flag};
}

std::string help_placeholder_of(const value_rule& allowed) {
  switch (allowed.kind) {
  case option_kind::text:
    return allowed.syntax == text_syntax::any || !choices_of(allowed.syntax).empty() ? "TEXT"
           : allowed.syntax == text_syntax::path                                     ? "PATH"
                                                                                     : "ADDRESS";
  case option_kind::list:
    return allowed.syntax == text_syntax::policy_setting ? "SETTINGS"
           : allowed.syntax == text_syntax::initial_node ? "NODES"
           : allowed.syntax == text_syntax::any          ? "NAMES"
                                                         : "ADDRESSES";
  case option_kind::count:
    return "NUMBER";
  case option_kind::duration:
    return "TIME";
  case option_kind::size:
    return "SIZE";
  case option_kind::flag:
    return "BOOL";
  }
  return "VALUE";
}

std::string describe_allowed_values(const value_rule& allowed) {
  if (!allowed.range_description.empty())
    return std::string{allowed.range_description};
  switch (allowed.syntax) {
  case text_syntax::listen_address:
    return "host:port, [ipv6]:port or :port";
  case text_syntax::listen_address_or_off:
    return "host:port, [ipv6]:port, :port or off";
  case text_syntax::log_format:
  case text_syntax::log_level:
  case text_syntax::tls_mode:
  case text_syntax::jwt_method:
  case text_syntax::node_role:
    return join_choices(choices_of(allowed.syntax));
  case text_syntax::advertised_address:
    return "host:port or [ipv6]:port";
  case text_syntax::seed_address:
    return format_bound(allowed, allowed.min) + " to " + format_bound(allowed, allowed.max)
           + " addresses, host:port or [ipv6]:port";
  case text_syntax::initial_node:
    return format_bound(allowed, allowed.min) + " to " + format_bound(allowed, allowed.max)
           + " nodes, name=host:port each";
  case text_syntax::policy_setting:
    return "setting=value, as for 'quorate policy set'";
  case text_syntax::path:
    return "a path of up to " + format_bound(allowed, allowed.max) + " bytes";
  case text_syntax::any:
    break;
  }
  if (allowed.kind == option_kind::flag)
    return "true or false";
  if (allowed.kind == option_kind::list)
    return "up to " + format_bound(allowed, allowed.max) + " names";
  if (allowed.max == UINT64_MAX)
    return format_bound(allowed, allowed.min) + " or more";
  if (allowed.kind == option_kind::text)
    return (allowed.min == 0 ? "up " : format_bound(allowed, allowed.min) + ' ') + "to "
           + format_bound(allowed, allowed.max) + " bytes";
  return format_bound(allowed, allowed.min) + " to " + format_bound(allowed, allowed.max);
}

std::optional<std::string> address_syntax_error(text_syntax form, const std::string& text) {
  if (form == text_syntax::advertised_address && text.empty())
    return std::nullopt;
  const auto found = parse_endpoint(text);
  if (!found)
    return found.error().message;
  if (form == text_syntax::listen_address || form == text_syntax::listen_address_or_off)
    return std::nullopt;
  if (is_every_address(*found))
    return quote_for_message(text) + " names no host to connect to.";
  if (form == text_syntax::seed_address && found->port == 0)
    return quote_for_message(text) + " has port 0, which can't be connected to.";
  return std::nullopt;
}

std::optional<std::string> syntax_error(const value_rule& allowed, const option_value& value) {
  if (const auto* text = std::get_if<std::string>(&value))
    return syntax_error(allowed.syntax, *text);
  if (const auto* list = std::get_if<std::vector<std::string>>(&value))
    for (const auto& element : *list)
      if (auto why = syntax_error(allowed.syntax, element))
        return why;
  return std::nullopt;
}

std::optional<std::string> validation_error(const value_rule& allowed, const option_value& value,
                                            std::optional<std::string_view> as_written) {
  const auto measured = length_or_value_of(value);
  if (!measured || *measured < allowed.min || *measured > allowed.max)
    return out_of_range_message(allowed, value, as_written);
  return syntax_error(allowed, value);
}

std::string out_of_range_message(const value_rule& x, const option_value& value,
                                 std::optional<std::string_view> as_written) {
  return error_message(x, describe_value(x, value, as_written), "is out of range");
}

result<option_value> parse_option_value(const value_rule& allowed, std::string_view text) {
  auto found = parse_value(allowed.kind, text);
  if (!found)
    return make_error(errc::invalid_argument,
                      error_message(allowed, quote_for_message(text), found.error().message));
  if (auto* single = std::get_if<std::string>(&*found))
    strip_url_scheme(allowed.syntax, *single);
  if (auto* list = std::get_if<std::vector<std::string>>(&*found))
    for (auto& element : *list)
      strip_url_scheme(allowed.syntax, element);
  return found;
}

} // namespace quorate::options
