// Options on a command line, by Boost.Program_options. Header only: quorate itself isn't linked to
// Boost, and whoever includes this links Boost::program_options.
//
//   auto known = quorate::node_options_description();
//   known.add_options()("help", "Show this.");
//   auto line = quorate::parse_command_line({argv + 1, argv + argc}, known);
//   if (line && line->count("help") > 0)
//     return std::cout << quorate::format_help(known), 0;
//   auto options = line ? quorate::read_options<quorate::node_options>(*line)
//                       : quorate::result<quorate::node_options>{line.error()};
//
// Thread safety: none for the values of Boost; the functions may be called from any thread.
#pragma once

#include <boost/program_options.hpp>
#include <quorate/option_list.hpp>

#include <sstream>
#include <string>
#include <type_traits>
#include <vector>

namespace quorate {

/// The help text of an option: what it is, what is allowed and what holds if it isn't given, where
/// that isn't plain from what it is, and its variable.
inline std::string help_of(const option_info& x) {
  auto out = x.help;
  const auto has_range = x.kind != option_kind::flag && x.kind != option_kind::text;
  if (has_range)
    out += " Allowed: " + x.range + '.';
  if (x.required)
    out += " Required.";
  else if (!x.preset.empty() && x.kind != option_kind::flag)
    out += " Default: " + x.preset + '.';
  return out + " [" + x.environment + ']';
}

/// All options of `Options`, under `caption`. Their values stay text until `read_options`.
template <class Options>
boost::program_options::options_description describe_options(const std::string& caption) {
  namespace po = boost::program_options;
  constexpr unsigned line_length = 100;
  constexpr unsigned help_length_min = 60;
  po::options_description out{caption, line_length, help_length_min};
  for (const auto& x : option_list<Options>::all()) {
    auto* value = po::value<std::vector<std::string>>()->value_name(x.placeholder);
    if (x.kind == option_kind::flag)
      value->implicit_value({"true"}, "true"); // `--insecure`, and `--insecure=false`.
    const auto names = x.alias.empty() ? x.name : x.name + ',' + x.alias;
    auto help = help_of(x);
    // The variable gets a line of its own, because Boost would break a long one in the middle.
    if (const auto variable = help.rfind(" ["); variable != std::string::npos)
      help[variable] = '\n';
    out.add_options()(names.c_str(), value, help.c_str());
  }
  return out;
}

/// Returns the help text of `known`.
inline std::string format_help(const boost::program_options::options_description& known) {
  std::ostringstream printed;
  printed << known;
  return printed.str();
}

/// Options of a node, and `--config FILE`, from which more of them are read.
inline boost::program_options::options_description node_options_description() {
  namespace po = boost::program_options;
  auto out = describe_options<node_options>("Node options");
  out.add_options()("config", po::value<std::string>()->value_name("FILE"),
                    "A configuration file with lines of the form name = value.\n[QUORATE_CONFIG]");
  return out;
}

/// How a node's process is watched, and when it ends by itself. They are read from the same places.
inline boost::program_options::options_description process_options_description() {
  return describe_options<process_options>("Process options");
}

/// Options of somebody outside of the cluster.
inline boost::program_options::options_description remote_options_description() {
  return describe_options<remote_options>("Connection options");
}

/// Options of whoever founds a cluster.
inline boost::program_options::options_description policy_options_description() {
  return describe_options<membership_policy>("Membership policy options");
}

namespace detail {

/// Lets the option table decide about `--name=`, which Boost would refuse.
inline std::vector<boost::program_options::option> parse_empty_value(
  std::vector<std::string>& rest) {
  const auto& word = rest.front();
  if (word.rfind("--", 0) != 0 || word.back() != '=')
    return {};
  const auto* known = find_node_or_process_option(word.substr(2, word.size() - 3));
  if (known == nullptr)
    return {};
  rest.erase(rest.begin());
  return {{known->name, {""}}};
}

/// Lets the option table see each occurrence of a flag. Boost's implicit value would replace the
/// earlier ones.
inline boost::program_options::parsed_options with_values_of_flags(
  boost::program_options::parsed_options parsed) {
  for (auto& each : parsed.options)
    if (const auto* known = find_node_or_process_option(each.string_key);
        known != nullptr && known->kind == option_kind::flag && each.value.empty())
      each.value = {"true"};
  return parsed;
}

} // namespace detail

/// Parses a command line without its first word. Abbreviations aren't guessed, because they would
/// change their meaning with the next option that is added.
///
/// Errors: `invalid_argument` instead of Boost's exceptions; a name that doesn't exist comes with
/// the nearest one that does.
inline result<boost::program_options::variables_map> parse_command_line(
  const std::vector<std::string>& arguments,
  const boost::program_options::options_description& known,
  const boost::program_options::positional_options_description& positional = {}) {
  namespace po = boost::program_options;
  try {
    constexpr auto style = po::command_line_style::unix_style
                           & ~po::command_line_style::allow_guessing;
    po::variables_map out;
    po::command_line_parser parser{arguments};
    parser.options(known).positional(positional).style(style);
    po::store(
      detail::with_values_of_flags(parser.extra_style_parser(detail::parse_empty_value).run()),
      out);
    po::notify(out);
    return out;
  } catch (const po::unknown_option& unknown) {
    std::vector<std::string> names;
    for (const auto& option : known.options())
      names.push_back(option->canonical_display_name(po::command_line_style::allow_long));
    const auto nearest = detail::nearest_option(unknown.get_option_name(), names);
    return make_error(errc::invalid_argument,
                      "There is no option '" + unknown.get_option_name() + "'"
                        + (nearest.empty() ? "." : "; did you mean '" + nearest + "'?"));
  } catch (const po::too_many_positional_options_error&) {
    return make_error(errc::invalid_argument,
                      "Unexpected argument; a value must follow the name of its option.");
  } catch (const po::error& wrong) {
    return make_error(errc::invalid_argument, std::string{wrong.what()} + '.');
  }
}

namespace detail {

/// Like `read_options`, but checks only each value by itself.
template <class Options>
result<option_list<Options>> read_option_values(const boost::program_options::variables_map& line,
                                                Options presets, const environment_lookup& lookup) {
  option_list<Options> list{std::move(presets)};
  for (const auto& x : option_list<Options>::all())
    if (line.count(x.name) > 0)
      if (auto set = list.set_from_command_line(
            x.name, line[x.name].template as<std::vector<std::string>>());
          !set)
        return set.error();
  if (auto read = list.read_environment(lookup); !read)
    return read.error();
  if constexpr (std::is_same_v<Options, node_options> || std::is_same_v<Options, process_options>) {
    std::vector<std::string> given;
    if (line.count("config") > 0)
      given.push_back(line["config"].template as<std::string>());
    const auto file = detail::configuration_path(given, lookup);
    if (!file)
      return file.error();
    if (!file->empty())
      if (auto read = list.read_file(*file); !read)
        return read.error();
  }
  return list;
}

} // namespace detail

/// Takes what `parse_command_line` has found of `Options`, then the environment, and for a node and
/// its process the file that `--config` or `QUORATE_CONFIG` names. The command line wins over the
/// environment, that over the file, and that over `presets`.
///
/// Errors: `invalid_argument` as `option_list`, also for values that another source wins over.
template <class Options>
result<Options> read_options(const boost::program_options::variables_map& line,
                             Options presets = {},
                             const environment_lookup& lookup = process_environment) {
  const auto list = detail::read_option_values(line, std::move(presets), lookup);
  return list ? list->finish() : list.error();
}

} // namespace quorate
