#include "simulation/runner/replay.hpp"

#include "runtime/base/text/shell_quoted.hpp"

#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace quorate::simulated {

namespace {

constexpr const char* seeds_variable = "QUORATE_SIMULATION_SEEDS";
constexpr const char* faults_variable = "QUORATE_SIMULATION_FAULTS";
constexpr const char* jobs_variable = "QUORATE_SIMULATION_JOBS";
constexpr std::size_t jobs_max = 1'024;

std::string environment_value(const char* name) {
  const auto* value = std::getenv(name);
  return value != nullptr ? value : "";
}

/// Returns an empty list for malformed text.
std::vector<std::uint64_t> parse_numbers(const std::string& text, char separator) {
  std::vector<std::uint64_t> numbers;
  const auto* end = text.data() + text.size();
  for (const auto* next = text.data();;) {
    const auto [rest, problem] = std::from_chars(next, end, numbers.emplace_back());
    if (problem != std::errc{} || (rest != end && *rest != separator))
      return {};
    if (rest == end)
      return numbers;
    next = rest + 1;
  }
}

error invalid_variable(const char* name, const char* expected) {
  return make_error(errc::invalid_argument, std::string{name} + " is '" + environment_value(name)
                                              + "', but must be " + expected + '.');
}

} // namespace

std::string program_path() {
  std::error_code problem;
  const auto path = std::filesystem::read_symlink("/proc/self/exe", problem);
  return problem ? program_invocation_name : path.string();
}

result<seed_selection> select_seeds(const testing::simulation_options& options) {
  seed_selection selected{options.first_seed, options.seeds, std::nullopt};
  if (const auto text = environment_value(seeds_variable); !text.empty()) {
    const auto range = parse_numbers(text, '-');
    if (range.empty() || range.size() > 2 || range.front() > range.back())
      return invalid_variable(seeds_variable, "a seed, or a range such as 1-500");
    selected = {range.front(), range.back() - range.front() + 1, std::nullopt, range.size() == 1};
  }
  if (const auto text = environment_value(faults_variable); !text.empty()) {
    const auto numbers = parse_numbers(text, ',');
    if (numbers.empty() && text != "none")
      return invalid_variable(faults_variable, "'none', or fault numbers such as 2,5");
    if (!selected.is_replay)
      return invalid_variable(seeds_variable, "a single seed when faults are selected");
    selected.faults.emplace(numbers.begin(), numbers.end());
  }
  selected.jobs = std::min(options.jobs, jobs_max);
  if (const auto text = environment_value(jobs_variable); !text.empty()) {
    const auto numbers = parse_numbers(text, ',');
    if (text != "all" && (numbers.size() != 1 || numbers[0] == 0 || numbers[0] > jobs_max))
      return invalid_variable(jobs_variable, "'all', or a number from 1 to 1024");
    selected.jobs = text == "all" ? 0 : numbers[0];
  }
  if (selected.count == 0)
    return make_error(errc::invalid_argument, "The number of seeds must be at least 1.");
  return selected;
}

std::string replay_command(std::uint64_t seed, const fault_selection& faults,
                           const std::string& test_argument) {
  auto command = std::string{seeds_variable} + '=' + std::to_string(seed) + ' ';
  if (faults) {
    std::string numbers;
    for (const auto number : *faults)
      numbers += (numbers.empty() ? "" : ",") + std::to_string(number);
    command += std::string{faults_variable} + '=' + (numbers.empty() ? "none" : numbers) + ' ';
  }
  command += base::shell_quoted(program_path());
  if (!test_argument.empty())
    return command + ' ' + base::shell_quoted(test_argument);
  std::ifstream arguments{"/proc/self/cmdline"};
  std::string argument;
  std::getline(arguments, argument, '\0'); // The program's name.
  while (std::getline(arguments, argument, '\0'))
    command += ' ' + base::shell_quoted(argument);
  return command;
}

} // namespace quorate::simulated
