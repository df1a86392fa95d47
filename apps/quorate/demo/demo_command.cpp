#include "quorate/node_options_description.hpp"
#include "apps/quorate/demo/demo.hpp"
#include "apps/quorate/demo/settings.hpp"
#include "apps/quorate/local_commands.hpp"

#include <iostream>
#include <string>

namespace quorate::app {

namespace {

namespace po = boost::program_options;

po::options_description options_into(demo_settings& settings) {
  po::options_description options{"Options"};
  auto add = options.add_options();
  add("nodes", po::value(&settings.nodes)->default_value(settings.nodes)->value_name("N"),
      "the initial number of nodes: the target plus 2, up to 16; one more is started later");
  add("target", po::value(&settings.target)->default_value(settings.target)->value_name("N"),
      "the number of members: 3, 5, 7 or 9");
  add("input", po::value(&settings.input)->default_value(settings.input)->value_name("FILE"),
      "the data to load: a Debian package database, or lines of {\"key\": \"...\", \"value\": "
      "...}");
  add("data-dir",
      po::value<std::string>()->value_name("DIR")->notifier(
        [&settings](const std::string& x) { settings.data_dir = x; }),
      "keep the data in this directory instead of in memory; an existing cluster resumes, and "
      "the acts are skipped");
  add("json", po::bool_switch(&settings.json),
      "print one JSON object per line, with the verdict last");
  add("help,h", "this text");
  return options;
}

void print_demo_help(const po::options_description& options) {
  std::cout
    << "usage: quorate demo [--nodes N] [--target N] [--input FILE] [--data-dir DIR] [--json]\n\n"
       "Runs a cluster in this process. Nodes join automatically while data is loaded, and\n"
       "durable entities then serve requests. Meanwhile a member is parked; the members are\n"
       "reconfigured just after a new node registers; the leader is killed, and a spare takes\n"
       "over; the parked node is activated. The demo prints every transition, and finally\n"
       "verifies the data and the count of the requests. With --data-dir you can kill it at\n"
       "any moment: the next run resumes from the disk, and verifies the loaded data.\n\n"
    << options
    << "\n"
       "Exit codes: 0 all checks passed, 1 a check failed, 2 usage error or invalid "
       "input.\n";
}

} // namespace

int demo_command(int argc, const char* const* argv) {
  demo_settings settings;
  const auto options = options_into(settings);
  const auto given = parse_command_line({argv + 1, argv + argc}, options);
  if (!given)
    return report_usage_error("demo", given.error().message);
  if (given->count("help") != 0) {
    print_demo_help(options);
    return exit_ok;
  }
  if (const auto no = objection(settings))
    return report_usage_error("demo", *no);
  return run_demo(settings);
}

} // namespace quorate::app
