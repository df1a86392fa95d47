#include "quorate/internal/recover.hpp"
#include "quorate/node_options_description.hpp"
#include "apps/quorate/demo/demo.hpp"
#include "apps/quorate/local_commands.hpp"
#include "apps/quorate/recover_text.hpp"

#include <charconv>
#include <chrono>
#include <iostream>
#include <optional>
#include <string>
#include <vector>

namespace quorate::app {

namespace {

namespace po = boost::program_options;

/// `inspect` reports an entry as failing after this much processor time.
constexpr std::chrono::seconds inspected_entry_cpu_limit{60};

struct recover_settings {
  std::string act;
  std::vector<std::string> directories;
  std::optional<std::string> confirm;
  std::optional<std::string> to_index;
  bool no_replay = false;
  bool no_backup = false;
  bool json = false;
};

/// Returns zero unless `text` is a positive number.
log_index parse_log_index(const std::string& text) {
  log_index out{};
  const auto* end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, out.value);
  return parsed.ec == std::errc{} && parsed.ptr == end ? out : log_index{};
}

recover::replay_options replay_options_of(const recover_settings& settings) {
  recover::replay_options out;
  out.to_index = parse_log_index(settings.to_index.value_or(""));
  out.isolate = true;
  return out;
}

po::options_description options_into(recover_settings& settings) {
  po::options_description options{"Options"};
  auto add = options.add_options();
  add("confirm",
      po::value<std::string>()->value_name("PHRASE")->notifier(
        [&settings](const std::string& x) { settings.confirm = x; }),
      "with apply: the phrase that plan printed for this directory");
  add("no-backup", po::bool_switch(&settings.no_backup),
      "with apply: don't keep a copy of the directory (DIR~before-recover)");
  add("to-index",
      po::value<std::string>()->value_name("INDEX")->notifier(
        [&settings](const std::string& x) { settings.to_index = x; }),
      "with plan, apply and export: drop the log entries after this index");
  add("no-replay", po::bool_switch(&settings.no_replay),
      "with inspect: apply no command of the store, not even in a child process");
  add("json", po::bool_switch(&settings.json), "print one JSON object");
  add("help,h", "this text");
  return options;
}

void print_recover_help(const po::options_description& options) {
  std::cout
    << "usage: quorate recover inspect DIR... [--no-replay] [--json]\n"
       "       quorate recover plan DIR... [--to-index INDEX] [--json]\n"
       "       quorate recover apply DIR --confirm PHRASE [--to-index INDEX] "
       "[--no-backup] [--json]\n"
       "       quorate recover export DIR FILE [--to-index INDEX] [--json]\n\n"
       "Disaster recovery for a cluster that has permanently lost the disks of a majority of its\n"
       "members, or whose log has an entry that fails on replay. Works offline, on data\n"
       "directories.\n\n"
       "  inspect  show what each directory contains, which is the newest, and which entry fails\n"
       "  plan     show what apply would do with the newest, and what may be lost\n"
       "  apply    make that node the only voter of a new cluster with the old cluster's name and\n"
       "           data; the change is atomic\n"
       "  export   write the node's data to a backup file, without changing the directory\n\n"
    << options
    << "\n"
       "Exit codes: 0 success; 1 failure, with the cause; 2 usage error.\n";
}

int fail(const recover_settings& settings, const error& why) {
  if (settings.json)
    std::cout << json_of(why) << '\n';
  else
    std::cerr << "quorate recover: " << to_string(why) << '\n';
  return exit_failed;
}

void say(const std::vector<std::string>& lines) {
  for (const auto& line : lines)
    std::cout << line << '\n';
}

int run_inspect(const recover_settings& settings) {
  const auto what = settings.no_replay
                      ? recover::inspect_without_replay(settings.directories)
                      : recover::inspect_isolated(settings.directories, inspected_entry_cpu_limit);
  if (!what)
    return fail(settings, what.error());
  if (settings.json)
    std::cout << json_of(*what) << '\n';
  else
    say(text_of(*what));
  return what->newest ? exit_ok : exit_failed;
}

int run_plan(const recover_settings& settings) {
  const auto what = recover::plan_with(settings.directories, replay_options_of(settings));
  if (!what)
    return fail(settings, what.error());
  if (settings.json)
    std::cout << json_of(*what) << '\n';
  else
    say(text_of(*what));
  return exit_ok;
}

int run_apply(const recover_settings& settings) {
  const auto& directory = settings.directories.front();
  const auto what = recover::apply(
    directory, {*settings.confirm, !settings.no_backup, replay_options_of(settings)});
  if (!what)
    return fail(settings, what.error());
  if (settings.json)
    std::cout << json_of(*what, directory) << '\n';
  else
    say(text_of(*what, directory));
  return exit_ok;
}

int run_export(const recover_settings& settings) {
  const auto& file = settings.directories.back();
  const auto exported = recover::export_backup(settings.directories.front(), file,
                                               replay_options_of(settings));
  if (!exported)
    return fail(settings, exported.error());
  if (!exported->warning.empty())
    std::cerr << "quorate recover: warning: " << exported->warning << '\n';
  if (settings.json)
    std::cout << json_of(*exported, file) << '\n';
  else
    say(text_of(*exported, file));
  return exit_ok;
}

std::optional<std::string> objection(const recover_settings& x) {
  const bool applies = x.act == "apply";
  if (x.act.empty())
    return "a subcommand is missing: export, inspect, plan or apply.";
  if (!applies && x.act != "inspect" && x.act != "plan" && x.act != "export")
    return "unknown subcommand '" + x.act + "'; use export, inspect, plan or apply.";
  if (x.act == "export" && x.directories.size() != 2)
    return "export takes a data directory and the name of the backup file.";
  if (x.act == "export" && (x.directories.back() == "-" || x.directories.back() == "/dev/stdout"))
    return "export prints its report to standard output, so the backup needs a file name.";
  if (x.to_index && x.act == "inspect")
    return "--to-index is for plan, apply and export.";
  if (x.to_index && !parse_log_index(*x.to_index))
    return "--to-index takes the index of a log entry, which is a number from 1.";
  if (x.no_replay && x.act != "inspect")
    return "--no-replay is for inspect.";
  if (x.directories.empty() || x.directories.size() > recover::directories_max)
    return x.act + " takes 1 to " + std::to_string(recover::directories_max) + " data directories.";
  if (!applies && (x.confirm || x.no_backup))
    return "--confirm and --no-backup are for apply.";
  if (applies && x.directories.size() != 1)
    return "apply takes one data directory: the directory that plan has named.";
  if (applies && !x.confirm)
    return "apply needs --confirm with the phrase that plan prints for this directory.";
  return std::nullopt;
}

int run(const recover_settings& settings) {
  if (settings.act == "inspect")
    return run_inspect(settings);
  if (settings.act == "export")
    return run_export(settings);
  return settings.act == "plan" ? run_plan(settings) : run_apply(settings);
}

} // namespace

int recover_command(int argc, const char* const* argv) {
  recover_settings settings;
  const auto shown = options_into(settings);
  po::options_description hidden;
  hidden.add_options()("word", po::value<std::vector<std::string>>());
  po::options_description all;
  all.add(shown).add(hidden);
  po::positional_options_description operands;
  operands.add("word", -1);
  const auto given = parse_command_line({argv + 1, argv + argc}, all, operands);
  if (!given)
    return report_usage_error("recover", given.error().message);
  if (given->count("help") != 0) {
    print_recover_help(shown);
    return exit_ok;
  }
  if (given->count("word") != 0) {
    const auto& words = given->at("word").as<std::vector<std::string>>();
    settings.act = words.front();
    settings.directories.assign(words.begin() + 1, words.end());
  }
  if (const auto no = objection(settings))
    return report_usage_error("recover", *no);
  return run(settings);
}

} // namespace quorate::app
