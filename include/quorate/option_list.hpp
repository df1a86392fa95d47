// Options by name: what there is, what it means, and values for it as text, from a command line,
// the environment or a file. <quorate/node_options_description.hpp> joins it to
// Boost.Program_options; this header needs the standard library only.
//
//   quorate::option_list<quorate::node_options> list;
//   auto read = list.read_file("/etc/quorate.conf");
//   if (read)
//     read = list.read_environment();
//   if (read)
//     read = list.set("tick", "50ms");
//   auto options = read ? list.finish() : quorate::result<quorate::node_options>{read.error()};
//
// Thread safety: none; one list belongs to one thread. `all()` may be called from any.
#pragma once

#include <quorate/export.hpp>
#include <quorate/membership.hpp>
#include <quorate/node_options.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// How a value is written.
enum class option_kind : std::uint8_t {
  text,     ///< As it is, but without blanks around it. No control characters, 32 KiB at most.
  list,     ///< Texts with commas between them; may be given several times, except to `set`.
  count,    ///< Decimal digits.
  duration, ///< A whole number and its unit: `250ms`, `2s`, `5m`, `1h`, `30d`; or `off`, which is
            ///< 0.
  size,     ///< A whole number and its unit: `512B`, `64KiB`, `128MiB`, `1GiB`, `1TiB`.
  flag,     ///< `true`, `yes` or `on`; `false`, `no` or `off`.
};

/// One option, for help texts and forms.
struct option_info {
  std::string name{};        ///< `data-dir`: with `--` on a command line, and the key in a file.
  std::string alias{};       ///< Another name for the same; empty: none.
  std::string environment{}; ///< `QUORATE_DATA_DIR`.
  std::string member{};      ///< Of the struct: `data_dir`.
  std::string group{};       ///< A heading that several have in common.
  option_kind kind = option_kind::text;
  std::string placeholder{}; ///< What stands for a value in a help text: `PATH`, `TIME`.
  std::string range{};       ///< What is allowed, for people: `1 ms to 1 s`. Never empty.
  std::string preset{};      ///< The default as `set` takes it; empty: none.
  bool required = false;     ///< There is no default, and it has to be given.
  std::string help{};        ///< One sentence.
};

/// Where a value comes from. A later source wins, whatever order they are read in.
enum class option_source : std::uint8_t { preset, file, environment, command_line, program };

/// The value of a variable; none if it isn't set.
using environment_lookup = std::function<std::optional<std::string>(const std::string& variable)>;

/// Variables of this process. Not to be called while another thread changes them.
QUORATE_EXPORT std::optional<std::string> process_environment(const std::string& variable);

/// A duration as options take it: `10m`, `1.5s` or `1m30s`, up to 30 days. Errors:
/// `invalid_argument`, with the value and what is allowed.
QUORATE_EXPORT result<std::chrono::milliseconds> parse_duration(std::string_view text);
/// Like `parse_duration(text)`, with the limit `longest` instead of 30 days.
QUORATE_EXPORT result<std::chrono::milliseconds> parse_duration(std::string_view text,
                                                                std::chrono::milliseconds longest);

/// A configuration file that also has options of the program itself.
struct configuration_file {
  /// The program's options that the file sets, by name. The last line of a name wins.
  std::map<std::string, std::string> own_values{};
  /// The text for `option_list::read_text`. The program's lines are blank, which keeps the line
  /// numbers of errors.
  std::string other_lines{};
};

/// Reads a file, and separates the lines of the options `own_names`. In their values, only a `#`
/// that stands alone starts a comment, so `#general` is a value. Errors: `invalid_argument` if the
/// file is unreadable or exceeds 1 MiB.
QUORATE_EXPORT result<configuration_file> read_configuration_file(
  const std::string& path, const std::vector<std::string>& own_names);

/// @cond
namespace detail {

/// The one of `names` that `name` most probably should have been; empty: none is near.
QUORATE_EXPORT std::string nearest_option(std::string_view name,
                                          const std::vector<std::string>& names);

/// Returns the file that the values of `--config` name, or else `QUORATE_CONFIG`; empty: none.
/// Errors: `invalid_argument` for an empty value, or for more than one `--config`.
QUORATE_EXPORT result<std::string> configuration_path(const std::vector<std::string>& arguments,
                                                      const environment_lookup& lookup);

/// Returns `invalid_argument`, starting with `origin`, if `value` is empty or blank.
QUORATE_EXPORT result<void> refuse_empty_value(const std::string& origin, std::string_view value);

} // namespace detail
/// @endcond

/// Values for all options of `Options`, which is `node_options` or `process_options` (variables
/// begin with `QUORATE_`), `remote_options` (`QUORATE_CLIENT_`) or `membership_policy`
/// (`QUORATE_POLICY_`). What can't be written as text, as `node_options::storage`, stays as it is.
///
/// Errors: `invalid_argument`, with where the value came from, the value and what is allowed:
/// `QUORATE_TICK: '5 s' is out of range; allowed is 1 ms to 1 s.` After one, the list is as it was
/// before the call. An empty value is an error, unless its source is the program.
template <class Options>
class option_list {
public:
  /// `presets` stand where nothing else is given. A given `data-dir` replaces a preset `in_memory`.
  explicit option_list(Options presets = {});

  /// All options, in the order in which they are shown to people.
  static const std::vector<option_info>& all();

  /// Gives an option a value, by its name or alias without dashes, and replaces one that `set` has
  /// given it before.
  result<void> set(std::string_view name, std::string_view value);

  /// What stands on a command line: all values of one option. Only lists may have several.
  result<void> set_from_command_line(std::string_view name, const std::vector<std::string>& values);

  /// Takes the values of an option that a program also calls otherwise: `called`, as errors name
  /// it.
  result<void> set_from(option_source source, std::string_view name,
                        const std::vector<std::string>& values, const std::string& called);

  /// Takes all variables that are set.
  result<void> read_environment(const environment_lookup& lookup = process_environment);

  /// Reads lines of `name = value`; what begins with a `#`, alone or after a space, is a comment.
  /// A name that doesn't exist is an error, and so is one that stands there twice, unless it is
  /// a list. At most 1 MiB, and 32 KiB in a line. Options of a node and of its process may stand in
  /// one file: each list takes its own.
  result<void> read_file(const std::string& path);

  /// The same with the content of a file; `name` stands in errors.
  result<void> read_text(std::string_view content, const std::string& name);

  /// The present value of an option as `set` takes it, and where it is from. Empty and `preset` for
  /// an unknown name.
  std::string text(std::string_view name) const;
  option_source source(std::string_view name) const;

  /// The options as they are, complete or not, and whether they go together or not.
  const Options& values() const noexcept {
    return values_;
  }

  /// The options, once they are complete and go together. Errors: `invalid_argument`, naming
  /// the options as on a command line.
  result<Options> finish() const;

private:
  Options values_;
  std::vector<option_source> sources_; ///< By position in `all()`.
};

/// One knob of a policy, for whoever shows them or lets people turn them.
struct policy_setting {
  std::string_view name{};   ///< As people call it: `replace_after`.
  std::string_view member{}; ///< Of `membership_policy`: `replace_after_ms`. Also in JSON.
  std::string_view help{};   ///< One sentence.
  option_kind kind = option_kind::count; ///< Or `duration`, or `flag`.
  std::uint64_t value = 0;               ///< In ms if it is a duration; 1 for `true`.
  std::string text{};                    ///< The value as `set_policy_value` takes it: `10m`.
};

/// Returns all settings with their values in `policy`, in display order.
QUORATE_EXPORT std::vector<policy_setting> settings_of(const membership_policy& policy);

/// Adds one setting to `change`. Errors: `invalid_argument` for an unknown name or a malformed
/// value. The cluster checks the value's range.
QUORATE_EXPORT result<void> set_policy_value(policy_change& change, std::string_view setting,
                                             std::string_view value);

extern template class QUORATE_EXPORT option_list<node_options>;
extern template class QUORATE_EXPORT option_list<process_options>;
extern template class QUORATE_EXPORT option_list<remote_options>;
extern template class QUORATE_EXPORT option_list<membership_policy>;

namespace detail {

/// Finds an option by its name or alias. Returns null if there is none.
inline const option_info* find_node_or_process_option(std::string_view name) {
  for (const auto* all : {&option_list<node_options>::all(), &option_list<process_options>::all()})
    for (const auto& each : *all)
      if (each.name == name || (!each.alias.empty() && each.alias == name))
        return &each;
  return nullptr;
}

} // namespace detail

} // namespace quorate
