// quorate_mutants: hunts the planted bugs with the simulator alone.
//
//   quorate_mutants [--seed S] [--cpu-seconds-each N] [--jobs N] [--only NAME]... [--from NAME]
//                   [--without NAME]... [--state FILE] [--known FILE] [--markdown]
//
// Without `--only` and `--from` it hunts those that drawn runs find within seconds. With a state
// file it can be ended and continued: what stands there isn't hunted again. `--known` begins with
// the seeds that a file names, and writes there which have found them now. Exit code 1: one
// survived; 2: the command line is wrong.
#include "tests/sim/runner/hunt.hpp"
#include "tests/sim/runner/mutant_table.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <map>
#include <string>
#include <vector>

namespace {

using quorate::base::mutant;
using quorate::sim::hunted;

struct arguments {
  quorate::sim::hunt_order order;
  std::vector<mutant> without;
  std::string state;
  std::string known;
  bool markdown = false;
};

int usage() {
  std::fprintf(stderr,
               "usage: quorate_mutants [--seed S] [--cpu-seconds-each N] [--jobs N] [--only NAME] "
               "[--from NAME] [--without NAME] [--state FILE] [--known FILE] [--markdown]\n");
  return 2;
}

bool choose(const std::string& option, const std::string& name, std::vector<mutant>& planted) {
  const auto found = quorate::sim::find_mutant(name);
  if (!found || *found == mutant::none)
    return false;
  if (option != "--from") {
    planted.push_back(*found);
    return true;
  }
  for (auto one : quorate::sim::all_mutants())
    if (one >= *found)
      planted.push_back(one);
  return true;
}

bool parse(int argc, char** argv, arguments& out) {
  for (int i = 1; i < argc; ++i) {
    const std::string option = argv[i];
    if (option == "--markdown") {
      out.markdown = true;
      continue;
    }
    if (i + 1 == argc)
      return false;
    const char* value = argv[++i];
    if (option == "--seed")
      out.order.first_seed = std::strtoull(value, nullptr, 10);
    else if (option == "--cpu-seconds-each")
      out.order.cpu_seconds_each = std::strtod(value, nullptr);
    else if (option == "--jobs")
      out.order.jobs = static_cast<unsigned>(std::strtoul(value, nullptr, 10));
    else if (option == "--state")
      out.state = value;
    else if (option == "--known")
      out.known = value;
    else if (option != "--only" && option != "--from" && option != "--without")
      return false;
    else if (!choose(option, value, option == "--without" ? out.without : out.order.planted))
      return false;
  }
  if (out.order.planted.empty())
    out.order.planted = quorate::sim::quickly_found_mutants();
  auto& all = out.order.planted;
  for (auto one : out.without)
    all.erase(std::remove(all.begin(), all.end(), one), all.end());
  return out.order.jobs > 0 && out.order.cpu_seconds_each > 0;
}

std::map<mutant, hunted> read_state(const std::string& file) {
  std::map<mutant, hunted> out;
  std::ifstream in{file};
  for (std::string line; std::getline(in, line);)
    if (auto x = quorate::sim::read_line(line))
      out[x->planted] = *x;
  return out;
}

} // namespace

int main(int argc, char** argv) {
  arguments with;
  if (!parse(argc, argv, with))
    return usage();
  auto known = read_state(with.state);
  const auto wanted = with.order.planted;
  auto& left = with.order.planted;
  left.erase(
    std::remove_if(left.begin(), left.end(), [&](mutant m) { return known.count(m) != 0; }),
    left.end());
  if (std::ifstream in{with.known}; in)
    with.order.known = quorate::sim::read_known_seeds(in);
  std::ofstream state;
  if (!with.state.empty())
    state.open(with.state, std::ios::app);
  quorate::sim::hunt_all(with.order, [&](const hunted& x) {
    known[x.planted] = x;
    state << line_of(x) << std::endl;
    std::fprintf(stderr, "%s\n", describe(x).c_str());
  });
  std::vector<hunted> all;
  double cpu_seconds = 0;
  for (auto m : wanted) {
    all.push_back(known[m]);
    cpu_seconds += known[m].cpu_seconds;
    if (!with.markdown)
      std::printf("%s\n", describe(known[m]).c_str());
  }
  if (with.markdown)
    std::printf("%s", markdown_table(all).c_str());
  for (const auto& x : all)
    if (x.killed())
      with.order.known[x.planted] = x.seed;
  if (!with.known.empty()) {
    std::ofstream out{with.known};
    quorate::sim::write_known_seeds(with.order.known, out);
  }
  const auto killed = std::count_if(all.begin(), all.end(),
                                    [](const hunted& x) { return x.killed(); });
  std::printf("%s%lld of %zu killed in %.0f CPU-seconds\n", with.markdown ? "\n" : "",
              static_cast<long long>(killed), all.size(), cpu_seconds);
  return static_cast<std::size_t>(killed) == all.size() ? 0 : 1;
}
