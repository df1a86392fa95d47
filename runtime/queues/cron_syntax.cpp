#include "runtime/queues/cron_syntax.hpp"

#include "quorate/internal/options.hpp"
#include "quorate/option_list.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <utility>
#include <vector>

namespace quorate::queues {

namespace {

constexpr std::size_t rule_bytes_max = 4'096;

struct cron_field_spec {
  std::string_view name;
  int value_min = 0;
  int value_max = 0;
  int wrap_period = 0; ///< After this many values, a range wraps around.
  /// The concatenated three-letter names of the values, starting at `value_min`; empty if they have
  /// no names.
  std::string_view value_names;
};

enum cron_field_index : std::size_t {
  minute_field,
  hour_field,
  day_field,
  month_field,
  weekday_field
};
constexpr std::array<cron_field_spec, 5> cron_field_table{
  {{"minute", 0, 59, 60, ""},
   {"hour", 0, 23, 24, ""},
   {"day", 1, 31, 31, ""},
   {"month", 1, 12, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
   {"weekday", 0, 7, 7, "sunmontuewedthufrisat"}}};

constexpr std::array<std::pair<std::string_view, std::string_view>, 7> cron_macros{
  {{"@yearly", "0 0 1 1 *"},
   {"@annually", "0 0 1 1 *"},
   {"@monthly", "0 0 1 * *"},
   {"@weekly", "0 0 * * 0"},
   {"@daily", "0 0 * * *"},
   {"@midnight", "0 0 * * *"},
   {"@hourly", "0 * * * *"}}};

error invalid_rule_error(std::string message) {
  return make_error(errc::invalid_argument, std::move(message));
}

std::vector<std::string> split_at(std::string_view text, std::string_view separators,
                                  bool keeps_empty) {
  std::vector<std::string> out;
  while (!text.empty()) {
    const auto end = std::min(text.find_first_of(separators), text.size());
    if (end > 0 || keeps_empty)
      out.emplace_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return out;
}

std::vector<std::string> split_whitespace(std::string_view text) {
  return split_at(text, " \t\r\n", false);
}

std::string join_with_separator(const std::vector<std::string>& parts, char separator) {
  std::string out;
  for (std::size_t i = 0; i < parts.size(); ++i)
    out += i == 0 ? parts[i] : separator + parts[i];
  return out;
}

std::string lower_case(std::string text) {
  for (auto& each : text)
    if (each >= 'A' && each <= 'Z')
      each = static_cast<char>(each - 'A' + 'a');
  return text;
}

std::optional<int> parse_cron_number(std::string_view text) {
  int out = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), out);
  return read.ec == std::errc{} && read.ptr == text.data() + text.size() ? std::optional{out}
                                                                         : std::nullopt;
}

/// Parses a number or a three-letter name. `text` must be lower case.
std::optional<int> parse_cron_value(const cron_field_spec& field, std::string_view text) {
  for (std::size_t i = 0; i < field.value_names.size(); i += 3)
    if (field.value_names.substr(i, 3) == text)
      return field.value_min + static_cast<int>(i / 3);
  const auto number = parse_cron_number(text);
  return number && *number >= field.value_min && *number <= field.value_max ? number : std::nullopt;
}

struct value_range {
  std::vector<int> values;
  bool wraps_around = false; ///< True if the range wraps around, like `22-2` or `sat-sun`.
};

/// Parses `5`, `1-5` or `*`, each with an optional step. A range of days may end with `l`.
std::optional<value_range> parse_cron_range(const cron_field_spec& field, std::string_view part) {
  const auto slash = part.find('/');
  const bool has_step = slash != std::string_view::npos;
  const auto step = has_step ? parse_cron_number(part.substr(slash + 1)) : 1;
  const auto range = part.substr(0, slash);
  const auto dash = range.find('-');
  const auto first = range == "*" ? field.value_min
                                  : parse_cron_value(field, range.substr(0, dash));
  auto last = range == "*" || has_step ? field.value_max : first;
  if (dash != std::string_view::npos)
    last = field.name == "day" && range.substr(dash + 1) == "l"
             ? field.value_max
             : parse_cron_value(field, range.substr(dash + 1));
  if (!first || !last || !step || *step < 1)
    return std::nullopt;
  value_range out;
  out.wraps_around = *last < *first;
  const int end = *last + (out.wraps_around ? field.wrap_period : 0);
  for (int value = *first; value <= end; value += std::min(*step, 2 * field.wrap_period))
    out.values.push_back(field.value_min + (value - field.value_min) % field.wrap_period);
  return out;
}

/// Parses `5#2` (second Friday), `mon-fri#1`, and `5l` or `l5` (last Friday of the month).
bool parse_nth_or_last_weekday(cron_fields& fields, std::string_view part) {
  constexpr int weeks_max = 5;
  const auto hash = part.find('#');
  const bool is_last = hash == std::string_view::npos;
  const auto week = is_last ? 1 : parse_cron_number(part.substr(hash + 1));
  if (is_last)
    part = part.front() == 'l' ? part.substr(1) : part.substr(0, part.size() - 1);
  const auto weekdays = parse_cron_range(cron_field_table[weekday_field], part.substr(0, hash));
  if (!weekdays || !week || *week < 1 || *week > weeks_max)
    return false;
  for (const auto weekday : weekdays->values)
    (is_last ? fields.last_weekdays : fields.nth_weekdays)
      .set(static_cast<std::size_t>(7 * (*week - 1)) + static_cast<std::size_t>(weekday));
  return true;
}

bool parse_cron_list_item(cron_fields& fields, std::size_t number, const std::string& part) {
  if (number == day_field && part == "l")
    return fields.matches_last_day_of_month = true;
  if (number == weekday_field && part.find_first_of("#l") != std::string::npos)
    return parse_nth_or_last_weekday(fields, part);
  const auto range = parse_cron_range(cron_field_table[number], part);
  if (!range)
    return false;
  const std::array bits{&fields.minutes, &fields.hours, &fields.days, &fields.months,
                        &fields.weekdays};
  for (const auto value : range->values)
    bits[number]->set(static_cast<std::size_t>(value));
  return true;
}

error invalid_field_error(std::size_t number, const std::string& text) {
  const auto& field = cron_field_table[number];
  if (number == day_field && text.find_first_of("wW") != std::string::npos)
    return invalid_rule_error("'" + text + "': W, the nearest weekday, isn't supported.");
  return invalid_rule_error("'" + text + "' isn't a valid cron " + std::string{field.name}
                            + ": expected " + std::to_string(field.value_min) + " to "
                            + std::to_string(field.value_max)
                            + (number == day_field       ? ", L"
                               : number == weekday_field ? ", DAY#N, DAYL"
                                                         : "")
                            + ", *, ranges, steps and lists.");
}

/// Normalizes a cron field: `?` becomes `*`, and ranges that wrap around or end in `L` become
/// lists. A schedule keeps its due time only if it is declared with its stored form, so never
/// change that.
std::string normalize_cron_field(const cron_field_spec& field, const std::string& text) {
  if (text == "?")
    return "*";
  auto parts = split_at(text, ",", true);
  for (auto& part : parts) {
    const auto lower = lower_case(part);
    const auto range = parse_cron_range(field, lower);
    if (!range || (!range->wraps_around && lower.find("-l") == std::string::npos))
      continue;
    std::vector<std::string> values;
    for (const auto value : range->values)
      values.push_back(std::to_string(value));
    part = join_with_separator(values, ',');
  }
  return join_with_separator(parts, ',');
}

/// Normalizes an interval to one number and one unit, for example `1m30s` to `every 90s`.
result<std::string> normalize_interval(const std::string& typed) {
  const auto interval = parse_duration(typed);
  if (!interval)
    return interval.error();
  const auto unit = typed.find_first_not_of("0123456789");
  const bool is_plain = typed.find_first_of("0123456789", unit) == std::string::npos;
  return "every " + (is_plain ? typed : duration_text(*interval));
}

/// Removes a leading `CRON_TZ=ZONE` or `TZ=ZONE`, and `cron` before or after it. Returns the zone.
std::string strip_cron_and_zone_prefixes(std::vector<std::string>& tokens) {
  std::string zone;
  while (!tokens.empty()) {
    const auto& token = tokens.front();
    const auto equals = token.find('=');
    const auto variable = token.substr(0, equals);
    if (equals != std::string::npos && zone.empty() && (variable == "CRON_TZ" || variable == "TZ"))
      zone = token.substr(equals + 1);
    else if (lower_case(token) != "cron")
      break;
    tokens.erase(tokens.begin());
  }
  return zone;
}

result<void> expand_cron_macro(std::vector<std::string>& tokens) {
  const auto name = lower_case(tokens.front());
  for (const auto& [macro, fields] : cron_macros)
    if (macro == name) {
      tokens.erase(tokens.begin());
      const auto expanded = split_whitespace(fields);
      tokens.insert(tokens.begin(), expanded.begin(), expanded.end());
      return {};
    }
  return invalid_rule_error(
    "'" + tokens.front()
    + "' isn't supported; use @hourly, @daily, @weekly, @monthly, @yearly or "
      "@every.");
}

/// Returns whether the sixth token is a cron field instead of a time zone. That indicates a rule
/// with a seconds field, as in Quartz and Spring.
bool has_seconds_field(const std::vector<std::string>& tokens) {
  cron_fields ignored;
  const auto first_part = lower_case(tokens[5].substr(0, tokens[5].find(',')));
  return first_part.find_first_of("0123456789*?") == 0
         || (!first_part.empty() && parse_cron_list_item(ignored, weekday_field, first_part));
}

} // namespace

result<std::string> normalize_schedule_rule(std::string_view text) {
  if (text.size() > rule_bytes_max)
    return invalid_rule_error("A schedule's rule is limited to 4,096 bytes.");
  if (text.substr(0, 3) == "\xef\xbb\xbf") // A byte order mark.
    text.remove_prefix(3);
  auto tokens = split_whitespace(text);
  const auto zone = strip_cron_and_zone_prefixes(tokens);
  const auto first = tokens.empty() ? std::string{} : lower_case(tokens.front());
  if (first == "every" || first == "@every")
    return normalize_interval(join_with_separator({tokens.begin() + 1, tokens.end()}, ' '));
  if (!first.empty() && first.front() == '@')
    if (auto expanded = expand_cron_macro(tokens); !expanded)
      return expanded.error();
  if (tokens.size() > 5 && has_seconds_field(tokens))
    return invalid_rule_error("Cron rules with six or seven fields, for seconds or years, aren't "
                              "supported: use five fields, or a rule such as 'every 30s'.");
  if (tokens.size() == 6 && !zone.empty())
    return invalid_rule_error("The rule names a time zone twice.");
  if (tokens.size() < 5 || tokens.size() > 6)
    return invalid_rule_error(
      "A schedule must be 'every TIME', or five cron fields, MINUTE HOUR DAY MONTH "
      "WEEKDAY, and an optional time zone; not '"
      + std::string{text} + "'.");
  for (std::size_t i = 0; i < cron_field_table.size(); ++i)
    tokens[i] = normalize_cron_field(cron_field_table[i], tokens[i]);
  if (!zone.empty())
    tokens.push_back(zone);
  return "cron " + join_with_separator(tokens, ' ');
}

result<cron_fields> parse_cron(std::string_view text) {
  const auto tokens = split_whitespace(text);
  if (tokens.size() < cron_field_table.size())
    return invalid_rule_error("A cron rule needs five fields.");
  cron_fields out;
  for (std::size_t i = 0; i < cron_field_table.size(); ++i)
    for (const auto& part : split_at(lower_case(tokens[i]), ",", true))
      if (!parse_cron_list_item(out, i, part))
        return invalid_field_error(i, tokens[i]);
  out.is_hour_wildcard = tokens[hour_field].front() == '*';
  out.is_day_wildcard = tokens[day_field].front() == '*';
  out.is_weekday_wildcard = tokens[weekday_field].front() == '*';
  out.time_zone_name = tokens.size() > cron_field_table.size() ? tokens.back() : "UTC";
  return out;
}

} // namespace quorate::queues
