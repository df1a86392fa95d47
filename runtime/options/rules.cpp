#include "runtime/options/rules.hpp"

#include "quorate/endpoint.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/utf8.hpp"
#include "runtime/options/table.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace quorate::options {

namespace {

/// Formats `number` in the rule's unit.
std::string format_bound(const rule& x, std::uint64_t number) {
  if (x.kind == option_kind::duration)
    return format_for_message(x.kind, std::chrono::milliseconds{static_cast<std::int64_t>(number)});
  if (x.kind == option_kind::size)
    return format_for_message(x.kind, number);
  return format_for_message(option_kind::count, number);
}

/// Returns the number that a rule's range limits: bytes, elements, or the value itself; none if it
/// is negative.
std::optional<std::uint64_t> measure_of(const option_value& value) {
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

std::string error_message(const rule& x, const std::string& what, const std::string& why) {
  return what + ' ' + why + "; allowed is " + range_of(x) + '.';
}

/// Returns the fixed choices of `form`, or an empty list if it has none.
std::vector<std::string> choices_of(text_form form) {
  if (form == text_form::log_format)
    return {"text", "json"};
  if (form == text_form::log_level)
    return {"info", "warning", "error"};
  if (form == text_form::tls_mode)
    return {"mutual", "server", "off"};
  if (form == text_form::node_role)
    return {"server", "worker"};
  if (form == text_form::jwt_method)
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
std::optional<std::string> syntax_error(text_form form, const std::string& text) {
  if (form == text_form::listen_or_off && (text.empty() || text == "off"))
    return std::nullopt;
  if (const auto choices = choices_of(form); !choices.empty()) {
    if (std::find(choices.begin(), choices.end(), text) != choices.end())
      return std::nullopt;
    return in_quotes(text)
           + (form == text_form::log_format ? " isn't a log format" : " isn't known")
           + "; allowed is " + join_choices(choices) + '.';
  }
  if (form == text_form::initial_node) {
    const auto found = parse_initial_node(text);
    return found ? std::nullopt : std::optional{found.error().message};
  }
  if (form == text_form::policy_setting) {
    policy_change change;
    const auto parsed = parse_policy_setting(change, text);
    return parsed ? std::nullopt : std::optional{parsed.error().message};
  }
  if (form == text_form::any && !base::is_utf8(text))
    return in_quotes(text) + " isn't UTF-8.";
  const auto is_address = form != text_form::any && form != text_form::path;
  return is_address ? address_syntax_error(form, text) : std::nullopt;
}

/// Addresses may be typed as URLs, but nodes store, send and compare them as `host:port`.
void strip_url_scheme(text_form form, std::string& text) {
  if (form == text_form::initial_node) {
    if (const auto sign = text.rfind('='); sign != std::string::npos)
      text = text.substr(0, sign + 1) + without_url_scheme(text.substr(sign + 1));
  } else if (form == text_form::listen || form == text_form::listen_or_off
             || form == text_form::reachable || form == text_form::seed) {
    text = without_url_scheme(text);
  }
}

/// Formats a value for an out-of-range message.
std::string describe_value(const rule& allowed, const option_value& value,
                           std::optional<std::string_view> as_written) {
  if (const auto* list = std::get_if<std::vector<std::string>>(&value))
    return "a list of " + std::to_string(list->size());
  const auto is_long_text = allowed.kind == option_kind::text && *measure_of(value) > allowed.max;
  if (is_long_text)
    return "a text of " + std::to_string(*measure_of(value)) + " bytes";
  return in_quotes(as_written ? std::string{*as_written} : format_value(allowed.kind, value));
}

} // namespace

rule text_between(std::uint64_t bytes_min, std::uint64_t bytes_max) {
  return {option_kind::text, bytes_min, bytes_max};
}

rule path() {
  return {option_kind::text, 0, limits::path_bytes_max, text_form::path};
}

rule address(text_form form) {
  return {option_kind::text, 0, limits::name_bytes_max + 10, form};
}

rule choice(text_form form) {
  return {option_kind::text, 0, limits::name_bytes_max, form};
}

rule addresses(std::uint64_t min, std::uint64_t max) {
  return {option_kind::list, min, max, text_form::seed};
}

rule text_list(std::uint64_t min, std::uint64_t max, text_form form) {
  return {option_kind::list, min, max, form};
}

rule count_between(std::uint64_t min, std::uint64_t max) {
  return {option_kind::count, min, max};
}

rule duration_between(std::chrono::milliseconds min, std::chrono::milliseconds max,
                      std::string_view note) {
  return {option_kind::duration, static_cast<std::uint64_t>(min.count()),
          static_cast<std::uint64_t>(max.count()), text_form::any, note};
}

rule size_up_to(std::uint64_t bytes_max) {
  return {option_kind::size, 0, bytes_max};
}

rule flag() {
  return {option_kind::flag};
}

std::string placeholder_of(const rule& allowed) {
  switch (allowed.kind) {
  case option_kind::text:
    return allowed.form == text_form::any || !choices_of(allowed.form).empty() ? "TEXT"
           : allowed.form == text_form::path                                   ? "PATH"
                                                                               : "ADDRESS";
  case option_kind::list:
    return allowed.form == text_form::policy_setting ? "SETTINGS"
           : allowed.form == text_form::initial_node ? "NODES"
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

std::string range_of(const rule& allowed) {
  if (!allowed.note.empty())
    return std::string{allowed.note};
  switch (allowed.form) {
  case text_form::listen:
    return "host:port, [ipv6]:port or :port";
  case text_form::listen_or_off:
    return "host:port, [ipv6]:port, :port or off";
  case text_form::log_format:
  case text_form::log_level:
  case text_form::tls_mode:
  case text_form::jwt_method:
  case text_form::node_role:
    return join_choices(choices_of(allowed.form));
  case text_form::reachable:
    return "host:port or [ipv6]:port";
  case text_form::seed:
    return format_bound(allowed, allowed.min) + " to " + format_bound(allowed, allowed.max)
           + " addresses, host:port or [ipv6]:port";
  case text_form::initial_node:
    return format_bound(allowed, allowed.min) + " to " + format_bound(allowed, allowed.max)
           + " nodes, name=host:port each";
  case text_form::policy_setting:
    return "setting=value, as for 'quorate policy set'";
  case text_form::path:
    return "a path of up to " + format_bound(allowed, allowed.max) + " bytes";
  case text_form::any:
    break;
  }
  if (allowed.kind == option_kind::flag)
    return "true or false";
  if (allowed.max == UINT64_MAX)
    return format_bound(allowed, allowed.min) + " or more";
  if (allowed.kind == option_kind::text)
    return (allowed.min == 0 ? "up " : format_bound(allowed, allowed.min) + ' ') + "to "
           + format_bound(allowed, allowed.max) + " bytes";
  return format_bound(allowed, allowed.min) + " to " + format_bound(allowed, allowed.max);
}

std::optional<std::string> address_syntax_error(text_form form, const std::string& text) {
  if (form == text_form::reachable && text.empty())
    return std::nullopt;
  const auto found = parse_endpoint(text);
  if (!found)
    return found.error().message;
  if (form == text_form::listen || form == text_form::listen_or_off)
    return std::nullopt;
  if (is_every_address(*found))
    return in_quotes(text) + " names no host to connect to.";
  if (form == text_form::seed && found->port == 0)
    return in_quotes(text) + " has port 0, which can't be connected to.";
  return std::nullopt;
}

std::optional<std::string> syntax_error(const rule& allowed, const option_value& value) {
  if (const auto* text = std::get_if<std::string>(&value))
    return syntax_error(allowed.form, *text);
  if (const auto* list = std::get_if<std::vector<std::string>>(&value))
    for (const auto& element : *list)
      if (auto why = syntax_error(allowed.form, element))
        return why;
  return std::nullopt;
}

std::optional<std::string> validation_error(const rule& allowed, const option_value& value,
                                            std::optional<std::string_view> as_written) {
  const auto measured = measure_of(value);
  if (!measured || *measured < allowed.min || *measured > allowed.max)
    return out_of_range_message(allowed, value, as_written);
  return syntax_error(allowed, value);
}

std::string out_of_range_message(const rule& x, const option_value& value,
                                 std::optional<std::string_view> as_written) {
  return error_message(x, describe_value(x, value, as_written), "is out of range");
}

result<option_value> read_value(const rule& allowed, std::string_view text) {
  auto found = parse_value(allowed.kind, text);
  if (!found)
    return make_error(errc::invalid_argument,
                      error_message(allowed, in_quotes(text), found.error().message));
  if (auto* single = std::get_if<std::string>(&*found))
    strip_url_scheme(allowed.form, *single);
  if (auto* list = std::get_if<std::vector<std::string>>(&*found))
    for (auto& element : *list)
      strip_url_scheme(allowed.form, element);
  return found;
}

} // namespace quorate::options
