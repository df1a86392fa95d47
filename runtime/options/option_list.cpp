// Parses options from text. An option is validated by the same rule whether it comes from a file,
// the environment or the command line.
#include "quorate/option_list.hpp"

#include "quorate/internal/options.hpp"
#include "runtime/options/file_lines.hpp"
#include "runtime/options/table.hpp"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <type_traits>
#include <utility>

namespace quorate {

namespace {

using options::option_spec;
using options::option_value;
using options::quote_for_message;
using options::table;

/// An unparsed option value and its origin.
struct raw_value {
  std::string text;
  /// Where the value came from, such as `QUORATE_TICK`, `--tick` or `quorate.conf:3: tick`.
  std::string origin;
};

constexpr auto not_found = static_cast<std::size_t>(-1);

std::string environment_variable_of(std::string_view prefix, std::string_view name) {
  std::string out{prefix};
  for (const char c : name)
    out += c == '-' ? '_' : c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return out;
}

std::string flag_name_of(std::string_view name) {
  return "--" + std::string{name};
}

template <class Options>
option_info make_option_info(const option_spec<Options>& r) {
  static const Options presets;
  const auto preset = r.read(presets);
  option_info out;
  out.name = r.labels.name;
  out.alias = r.labels.alias;
  out.environment = environment_variable_of(options::environment_prefix<Options>, r.labels.name);
  out.member = r.labels.member_path;
  out.group = r.help_group;
  out.kind = r.validation_rule.kind;
  out.placeholder = options::help_placeholder_of(r.validation_rule);
  out.range = options::describe_allowed_values(r.validation_rule);
  out.preset = options::format_value(out.kind, preset);
  out.required = options::validation_error(r.validation_rule, preset).has_value();
  out.help = r.labels.help;
  return out;
}

template <class Options>
std::size_t find_option_index(std::string_view name) {
  const auto& rows = table<Options>();
  for (std::size_t i = 0; i < rows.size(); ++i)
    if (!name.empty() && (rows[i].labels.name == name || rows[i].labels.alias == name))
      return i;
  return not_found;
}

/// Names the other options struct that may share a configuration file with `Options`.
template <class Options>
struct config_file_sibling {
  using type = Options;
};
template <>
struct config_file_sibling<node_options> {
  using type = process_options;
};
template <>
struct config_file_sibling<process_options> {
  using type = node_options;
};
template <class Options>
using options_in_same_file = typename config_file_sibling<Options>::type;

template <class Options>
void append_option_names(std::vector<std::string>& to) {
  for (const auto& r : table<Options>())
    for (const auto known : {r.labels.name, r.labels.alias})
      if (!known.empty())
        to.emplace_back(known);
}

/// Returns the error for an unknown option, suggesting a similar name if there is one. The message
/// starts with `location`, which is empty or has the form `file:line: `.
template <class Options>
error unknown_option_error(std::string_view name, const std::string& location) {
  std::vector<std::string> names;
  append_option_names<Options>(names);
  if (!location.empty() && !std::is_same_v<options_in_same_file<Options>, Options>)
    append_option_names<options_in_same_file<Options>>(names);
  const auto nearest = detail::nearest_option(name, names);
  return make_error(
    errc::invalid_argument,
    location + "there is no option " + quote_for_message(name)
      + (nearest.empty() ? "." : "; did you mean " + quote_for_message(nearest) + "?"));
}

error value_error(const raw_value& from, const std::string& reason) {
  return make_error(errc::invalid_argument, from.origin + ": " + reason);
}

/// Parses and validates all values that one source gives for one option.
template <class Options>
result<option_value> parse_values(const option_spec<Options>& r,
                                  const std::vector<raw_value>& from) {
  const auto is_list = r.validation_rule.kind == option_kind::list;
  const auto is_like_first = [&from](const raw_value& x) { return x.text == from.front().text; };
  const auto repeats_flag = r.validation_rule.kind == option_kind::flag
                            && std::ranges::all_of(from, is_like_first);
  if (from.size() > 1 && !is_list && !repeats_flag)
    return value_error(from.back(), "it is given more than once, and only lists may be.");
  option_value value = r.read(Options{});
  std::vector<std::string> elements;
  for (const auto& raw : from) {
    auto found = options::parse_option_value(r.validation_rule, raw.text);
    if (!found)
      return value_error(raw, found.error().message);
    value = std::move(*found);
    if (auto reason = options::syntax_error(r.validation_rule, value))
      return value_error(raw, *reason);
    if (auto* list = std::get_if<std::vector<std::string>>(&value))
      elements.insert(elements.end(), list->begin(), list->end());
    if (elements.size() > r.validation_rule.max && is_list)
      break; // The list is too long already, whatever follows.
  }
  if (is_list)
    value = std::move(elements);
  if (auto reason = options::validation_error(r.validation_rule, value, from.back().text))
    return value_error(from.back(), *reason);
  return value;
}

/// Limits the quadratic cost of `edit_distance`. No option name is this long.
constexpr std::size_t edit_distance_input_max = 64;

/// Returns the number of insertions, deletions, substitutions and adjacent swaps that turn `a` into
/// `b`.
std::size_t edit_distance(std::string_view a, std::string_view b) {
  const auto width = b.size() + 1;
  std::vector<std::size_t> cells((a.size() + 1) * width);
  const auto cell = [&](std::size_t i, std::size_t j) -> std::size_t& {
    return cells[i * width + j];
  };
  for (std::size_t i = 0; i <= a.size(); ++i)
    for (std::size_t j = 0; j <= b.size(); ++j) {
      if (i == 0 || j == 0) {
        cell(i, j) = i + j;
        continue;
      }
      const std::size_t replaced = a[i - 1] == b[j - 1] ? 0 : 1;
      cell(i,
           j) = std::min({cell(i - 1, j) + 1, cell(i, j - 1) + 1, cell(i - 1, j - 1) + replaced});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
        cell(i, j) = std::min(cell(i, j), cell(i - 2, j - 2) + 1);
    }
  return cell(a.size(), b.size());
}

} // namespace

std::optional<std::string> process_environment(const std::string& variable) {
  const char* value = std::getenv(variable.c_str());
  return value == nullptr ? std::nullopt : std::optional<std::string>{value};
}

result<configuration_file> read_configuration_file(const std::string& path,
                                                   const std::vector<std::string>& own_names) {
  const auto content = options::read_options_file(path);
  if (!content)
    return content.error();
  return options::separate_own_options(*content, own_names);
}

result<void> detail::refuse_empty_value(const std::string& origin, std::string_view value) {
  if (!options::trimmed(value).empty())
    return {};
  return make_error(errc::invalid_argument,
                    origin + ": the value is empty. Give a value, or omit the option.");
}

result<std::string> detail::configuration_path(const std::vector<std::string>& arguments,
                                               const environment_lookup& lookup) {
  if (arguments.size() > 1)
    return make_error(
      errc::invalid_argument,
      "--config is given more than once, but only one file is read. Merge the files.");
  const auto variable = lookup("QUORATE_CONFIG");
  if (variable)
    if (auto given = refuse_empty_value("QUORATE_CONFIG", *variable); !given)
      return given.error();
  if (arguments.empty())
    return variable.value_or("");
  if (auto given = refuse_empty_value("--config", arguments.front()); !given)
    return given.error();
  return arguments.front();
}

std::string detail::nearest_option(std::string_view name, const std::vector<std::string>& names) {
  if (name.empty() || name.size() > edit_distance_input_max)
    return {};
  std::string best;
  // Allow edits to a third of the letters; more would yield unrelated suggestions.
  auto least = std::max<std::size_t>(1, name.size() / 3) + 1;
  for (const auto& candidate : names) {
    const auto [less, more] = std::minmax({name.size(), candidate.size()});
    if (candidate.empty() || candidate.size() > edit_distance_input_max || more - less >= least)
      continue; // The length difference is a lower bound of the distance.
    const auto d = edit_distance(name, candidate);
    if (d < least) {
      least = d;
      best = candidate;
    }
  }
  return best;
}

result<std::chrono::milliseconds> parse_duration(std::string_view text) {
  return parse_duration(text, std::chrono::hours{30 * 24});
}

result<std::chrono::milliseconds> parse_duration(std::string_view text,
                                                 std::chrono::milliseconds longest) {
  const auto allowed = options::duration_range_rule(std::chrono::milliseconds{0}, longest);
  const auto found = options::parse_option_value(allowed, text);
  if (!found)
    return found.error();
  if (auto reason = options::validation_error(allowed, *found, text))
    return make_error(errc::invalid_argument, *reason);
  return std::get<std::chrono::milliseconds>(*found);
}

std::string duration_text(std::chrono::milliseconds x) {
  return options::format_value(option_kind::duration, x);
}

namespace {

struct removed_variable {
  std::string_view name;
  std::string_view successor;
};

constexpr removed_variable removed_node_variables[] = {
  {"QUORATE_CONNECTIONS_MAX", "QUORATE_MAX_CONNECTIONS"},
  {"QUORATE_DEADLINE", "QUORATE_REQUEST_TIMEOUT"},
  {"QUORATE_WORK_LEASE", "QUORATE_PROCESS_TTL"}};

constexpr removed_variable removed_client_variables[] = {
  {"QUORATE_CLIENT_DEADLINE", "QUORATE_CLIENT_REQUEST_TIMEOUT"},
  {"QUORATE_CLIENT_WORK_LEASE", "QUORATE_CLIENT_PROCESS_TTL"},
  {"QUORATE_CLIENT_WORK_NAME", "QUORATE_CLIENT_PROCESS_NAME"}};

/// Unknown variables are ignored, so a removed variable would silently yield the default.
template <class Options>
result<void> refuse_removed_variables([[maybe_unused]] const environment_lookup& lookup) {
  constexpr bool is_node = std::is_same_v<Options, node_options>;
  if constexpr (is_node || std::is_same_v<Options, remote_options>)
    for (const auto& each : is_node ? removed_node_variables : removed_client_variables) {
      const std::string name{each.name};
      const auto value = lookup(name);
      if (value && !options::trimmed(*value).empty())
        return make_error(errc::invalid_argument, name + " is no longer read; set "
                                                    + std::string{each.successor} + " instead.");
    }
  return {};
}

/// Adjusts the defaults that depend on the option `name`, which has just been given.
void adjust_dependent_presets(std::string_view name, const std::vector<option_source>& sources,
                              node_options& node) {
  if (name == "listen")
    node.listen_is_explicit = true;
  if (name == "data-dir" && !node.data_dir.empty()
      && sources[find_option_index<node_options>("in-memory")] == option_source::preset)
    node.in_memory = false;
}

/// The raw values from one source, such as a file, keyed by the option's index in the table.
using raw_values_by_option = std::map<std::size_t, std::vector<raw_value>>;

template <class Options>
result<void> apply_source_values(const raw_values_by_option& from, option_source source,
                                 Options& values, std::vector<option_source>& sources) {
  auto next = values;
  auto next_sources = sources;
  for (const auto& [position, texts] : from) {
    const auto& r = table<Options>()[position];
    // Outside of the program, an empty value usually comes from an unset variable of a script.
    const auto empty = std::find_if(texts.begin(), texts.end(), [](const raw_value& raw) {
      return options::trimmed(raw.text).empty();
    });
    if (empty != texts.end() && source != option_source::program) {
      if (r.validation_rule.is_empty_unset && texts.size() == 1)
        continue;
      return detail::refuse_empty_value(empty->origin, empty->text);
    }
    if (source == option_source::command_line && !texts.empty()
        && texts.front().text.rfind("--", 0) == 0)
      return make_error(errc::invalid_argument, texts.front().origin
                                                  + ": the value is missing, because '"
                                                  + texts.front().text + "' is another option.");
    auto value = parse_values(r, texts);
    if (!value)
      return value.error();
    if (source < next_sources[position])
      continue; // A higher-priority source has set the option, so this value is only validated.
    r.write(next, std::move(*value));
    next_sources[position] = source;
    if constexpr (std::is_same_v<Options, node_options>)
      adjust_dependent_presets(r.labels.name, next_sources, next);
  }
  values = std::move(next);
  sources = std::move(next_sources);
  return {};
}

} // namespace

template <class Options>
option_list<Options>::option_list(Options presets)
  : values_(std::move(presets)),
    sources_(table<Options>().size(), option_source::preset) {
  // nop
}

template <class Options>
const std::vector<option_info>& option_list<Options>::all() {
  static const auto found = [] {
    std::vector<option_info> out;
    for (const auto& r : table<Options>())
      out.push_back(make_option_info(r));
    return out;
  }();
  return found;
}

template <class Options>
result<void> option_list<Options>::set_from(option_source source, std::string_view name,
                                            const std::vector<std::string>& values,
                                            const std::string& called) {
  const auto position = find_option_index<Options>(name);
  if (position == not_found)
    return unknown_option_error<Options>(name, "");
  if (values.empty())
    return {};
  std::vector<raw_value> texts;
  texts.reserve(values.size());
  for (const auto& value : values)
    texts.push_back({value, called});
  return apply_source_values({{position, std::move(texts)}}, source, values_, sources_);
}

template <class Options>
result<void> option_list<Options>::set(std::string_view name, std::string_view value) {
  return set_from(option_source::program, name, {std::string{value}}, std::string{name});
}

template <class Options>
result<void> option_list<Options>::set_from_command_line(std::string_view name,
                                                         const std::vector<std::string>& values) {
  return set_from(option_source::command_line, name, values, flag_name_of(name));
}

template <class Options>
result<void> option_list<Options>::read_environment(const environment_lookup& lookup) {
  if (auto checked = refuse_removed_variables<Options>(lookup); !checked)
    return checked;
  raw_values_by_option found;
  const auto& rows = table<Options>();
  for (std::size_t i = 0; i < rows.size(); ++i)
    for (const auto name : {rows[i].labels.name, rows[i].labels.alias}) {
      if (name.empty())
        continue;
      auto variable = environment_variable_of(options::environment_prefix<Options>, name);
      auto value = lookup(variable);
      if (value)
        found[i].push_back({std::move(*value), std::move(variable)});
    }
  return apply_source_values(found, option_source::environment, values_, sources_);
}

template <class Options>
result<void> option_list<Options>::read_file(const std::string& path) {
  auto content = options::read_options_file(path);
  if (!content)
    return content.error();
  return read_text(*content, path);
}

template <class Options>
result<void> option_list<Options>::read_text(std::string_view content, const std::string& name) {
  raw_values_by_option found;
  options::file_lines lines{content};
  for (;;) {
    auto line = lines.next();
    const auto location = name + ':' + std::to_string(lines.line_number()) + ": ";
    if (!line)
      return make_error(errc::invalid_argument, location + line.error().message);
    if (!*line)
      return apply_source_values(found, option_source::file, values_, sources_);
    const auto position = find_option_index<Options>((*line)->name);
    if (position == not_found
        && find_option_index<options_in_same_file<Options>>((*line)->name) != not_found)
      continue;
    if (position == not_found)
      return unknown_option_error<Options>((*line)->name, location);
    auto& texts = found[position];
    texts.push_back({std::string{(*line)->value}, location + std::string{(*line)->name}});
    // Fail early, so that a file with a million seeds isn't collected in memory.
    const auto& allowed = table<Options>()[position].validation_rule;
    const auto most = allowed.kind == option_kind::list ? allowed.max : 1;
    if (texts.size() > most)
      return value_error(texts.back(), most == 1
                                         ? "it is given more than once, and only lists may be."
                                         : "it is given too often; the limit is "
                                             + options::describe_allowed_values(allowed) + '.');
  }
}

template <class Options>
std::string option_list<Options>::text(std::string_view name) const {
  const auto position = find_option_index<Options>(name);
  if (position == not_found)
    return {};
  const auto& r = table<Options>()[position];
  return options::format_value(r.validation_rule.kind, r.read(values_));
}

template <class Options>
option_source option_list<Options>::source(std::string_view name) const {
  const auto position = find_option_index<Options>(name);
  return position == not_found ? option_source::preset : sources_[position];
}

template <class Options>
result<Options> option_list<Options>::finish() const {
  const auto& known = all();
  for (std::size_t i = 0; i < known.size(); ++i) {
    const auto& r = table<Options>()[i];
    const auto is_unset = sources_[i] == option_source::preset && text(known[i].name).empty();
    if (known[i].required && is_unset)
      return make_error(errc::invalid_argument,
                        flag_name_of(known[i].name) + " is missing; it can also be set in "
                          + known[i].environment + ", or in a configuration file as "
                          + known[i].name + ". Allowed is "
                          + options::describe_allowed_values(r.validation_rule) + '.');
  }
  if (auto valid = options::validate_options(values_, flag_name_of); !valid)
    return valid.error();
  return values_;
}

template class option_list<node_options>;
template class option_list<process_options>;
template class option_list<remote_options>;
template class option_list<membership_policy>;

} // namespace quorate
