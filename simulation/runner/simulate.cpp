// The loop over the seeds: replay checks, shrinking and the report.
#include "quorate/testing/simulation.hpp"
#include "simulation/libc/interpose.hpp"
#include "simulation/runner/backtrace.hpp"
#include "simulation/runner/child.hpp"
#include "simulation/runner/replay.hpp"

#include <cctype>
#include <iostream>
#include <sstream>

/// GoogleTest's `UnitTest::GetInstance`. Its address is null unless the program links GoogleTest.
extern "C" __attribute__((weak, visibility("default"))) void* quorate_gtest_instance() __asm__(
  "_ZN7testing8UnitTest11GetInstanceEv");

namespace quorate::testing {

using namespace simulated;

namespace {

test_framework connected_framework;

const char* setup_problem(const simulation_options& options) {
  if (const system_call call{})
    os().record.fail(failure_kind::usage, "Simulations can't be nested.");
  if (options.time_limit <= 0ms || options.cpu_limit <= 0ms || options.stall_limit <= 0ms)
    return "time_limit, cpu_limit and stall_limit must be positive.";
  if (&quorate_gtest_instance != nullptr && connected_framework.forward_failures == nullptr)
    return "This program links GoogleTest, whose assertions would be ignored inside a simulation. Include <quorate/testing/simulation_gtest.hpp>.";
  return interposition_problem();
}

/// Returns where two runs of a request differ, or an empty string.
std::string find_divergence(const run_outcome& first, const run_outcome& second) {
  if (first.fingerprint == second.fingerprint && first.failure == second.failure)
    return {};
  const auto& expected = first.checkpoints;
  const auto differing = std::mismatch(expected.begin(), expected.end(), second.checkpoints.begin(),
                                       second.checkpoints.end())
                           .first;
  const auto equal_time = std::min<nanos>((differing - expected.begin()) * 1s, first.virtual_time);
  auto text =
    "The replay diverged after " + std::to_string(equal_time / 1s)
    + " s of virtual time. Look for a dependency on real files, thread ids, memory addresses or uninitialized memory.";
  if (second.failure && second.reason != first.reason)
    text += " The replay failed: " + second.reason;
  return text;
}

/// Ignores numbers, because counts and times in a message change with the faults.
bool is_same_failure(const run_outcome& first, const run_outcome& second) {
  const auto without_digits = [](std::string text) {
    const auto is_digit = [](unsigned char x) { return std::isdigit(x) != 0; };
    text.erase(std::remove_if(text.begin(), text.end(), is_digit), text.end());
    return text;
  };
  return first.failure == second.failure
         && without_digits(first.reason) == without_digits(second.reason);
}

/// Removes ever smaller groups of faults while the failure remains, until no single fault can be
/// removed. Late faults go first, because removing them leaves the earlier schedule unchanged.
void shrink(run_request& request, run_outcome& failed) {
  std::set<std::set<std::size_t>> tried;
  const auto remove_group = [&](std::size_t size) {
    const std::vector<std::size_t> faults(failed.faults.rbegin(), failed.faults.rend());
    for (std::size_t first = 0;
         first < faults.size() && tried.size() < request.options.shrink_runs_max; first += size) {
      auto candidate = request;
      candidate.faults = failed.faults;
      for (auto i = first; i < std::min(first + size, faults.size()); ++i)
        candidate.faults->erase(faults[i]);
      if (!tried.insert(*candidate.faults).second)
        continue;
      if (auto outcome = run_in_child(candidate); is_same_failure(failed, outcome)) {
        failed = std::move(outcome);
        request.faults = failed.faults;
        return true;
      }
    }
    return false;
  };
  for (auto size = failed.faults.size(); size != 0;)
    if (!remove_group(size))
      size /= 2;
}

failed_seed investigate(run_request request, run_outcome outcome) {
  failed_seed failure;
  failure.seed = request.seed;
  failure.kind = *outcome.failure;
  failure.faults_before_shrinking = outcome.faults.size();
  if (failure.kind == failure_kind::divergence) {
    failure.divergence = outcome.reason;
  } else if (failure.kind != failure_kind::stall && failure.kind != failure_kind::usage) {
    if (!request.faults && !outcome.faults.empty()) {
      request.faults = outcome.faults; // The replay command then skips the shrinking.
      shrink(request, outcome);
    }
    failure.divergence = find_divergence(outcome, run_in_child(request));
  }
  failure.faults = outcome.faults.size();
  failure.reason = std::move(outcome.reason);
  failure.timeline = std::move(outcome.timeline);
  failure.output = std::move(outcome.output);
  failure.backtrace = describe_frames(outcome.frames);
  const auto test_argument = connected_framework.current_test_argument;
  failure.replay_command = replay_command(request.seed, request.faults,
                                          test_argument != nullptr ? test_argument() : "");
  return failure;
}

std::string indented(const std::vector<std::string>& lines) {
  std::string text;
  for (const auto& line : lines)
    text += "  " + line + '\n';
  return text;
}

std::vector<std::string> last_lines(const std::string& text) {
  constexpr std::size_t lines_max = 10;
  constexpr std::size_t line_bytes_max = 500;
  std::vector<std::string> lines;
  std::istringstream input{text};
  for (std::string line; std::getline(input, line);) {
    if (lines.size() == lines_max)
      lines.erase(lines.begin());
    lines.push_back(line.substr(0, line_bytes_max));
  }
  return lines;
}

void add_incidents(incident_summary& total, const incident_record& added, std::uint64_t seed) {
  if (total.count == 0 && added.count != 0)
    total = {0, seed, added.first.str()};
  total.count += added.count;
}

std::string summary_line(const std::string& title, const incident_summary& incidents) {
  if (incidents.count == 0)
    return {};
  return title + ": " + std::to_string(incidents.count) + ". The first, in seed "
         + std::to_string(incidents.first_seed) + ": "
         + incidents.first.substr(0, incidents.first.find('\n')) + '\n';
}

/// Adds the passing seeds to `total`, and returns the first failing run.
std::optional<std::pair<run_request, run_outcome>> run_seeds(const run_request& first,
                                                             const seed_selection& seeds,
                                                             simulation_result& total) {
  const auto request_for = [&first](std::uint64_t index) {
    auto request = first;
    request.seed += index;
    return request;
  };
  const auto replays = first.options.replay_checks;
  std::uint64_t started = 0;
  bool is_replay_next = false;
  child_pool children{seeds.jobs, [&]() -> std::optional<run_request> {
                        if (std::exchange(is_replay_next, false))
                          return request_for(started - 1);
                        if (started == seeds.count)
                          return std::nullopt;
                        is_replay_next = started < replays;
                        return request_for(started++);
                      }};
  for (std::uint64_t i = 0; i < seeds.count; ++i) {
    auto outcome = children.next_outcome();
    if (seeds.is_replay)
      std::cerr << outcome.output << (outcome.failure ? "" : indented(outcome.timeline));
    if (!outcome.failure && i < replays) {
      outcome.reason = find_divergence(outcome, children.next_outcome());
      if (!outcome.reason.empty())
        outcome.failure = failure_kind::divergence;
    }
    if (outcome.failure)
      return {{request_for(i), std::move(outcome)}};
    total.fingerprints.push_back(outcome.fingerprint);
    total.virtual_time += std::chrono::round<std::chrono::milliseconds>(outcome.virtual_time);
    total.cpu_time += std::chrono::round<std::chrono::milliseconds>(outcome.cpu_time);
    total.faults += outcome.faults_injected;
    total.exits += outcome.exits;
    add_incidents(total.dead_letters, outcome.dead_letters, first.seed + i);
    add_incidents(total.handler_exceptions, outcome.handler_exceptions, first.seed + i);
  }
  return std::nullopt;
}

} // namespace

void set_test_framework(test_framework framework) noexcept {
  connected_framework = framework;
}

simulation_result simulate(const simulation_options& options,
                           const std::function<void(simulation&)>& scenario) {
  simulation_result total;
  const auto seeds = select_seeds(options);
  if (const auto* problem = seeds ? setup_problem(options) : seeds.error().message.c_str()) {
    total.failure = {options.first_seed, failure_kind::usage, problem};
    return total;
  }
  const std::function<void(simulation&)> connected_scenario = [&scenario](simulation& world) {
    if (connected_framework.forward_failures != nullptr)
      connected_framework.forward_failures(world);
    scenario(world);
  };
  if (auto failed = run_seeds({options, connected_scenario, seeds->first, seeds->faults}, *seeds,
                              total))
    total.failure = investigate(std::move(failed->first), std::move(failed->second));
  return total;
}

std::string to_string(const failed_seed& failure) {
  auto text = "Seed " + std::to_string(failure.seed) + " failed: " + failure.reason + '\n';
  if (!failure.timeline.empty()) {
    text += "Timeline";
    if (failure.faults != failure.faults_before_shrinking)
      text += ", shrunk to " + std::to_string(failure.faults) + " of "
              + std::to_string(failure.faults_before_shrinking) + " random faults";
    text += ":\n" + indented(failure.timeline);
  }
  if (!failure.backtrace.empty())
    text += "Backtrace:\n" + indented(failure.backtrace);
  if (!failure.output.empty())
    text += "End of the output:\n" + indented(last_lines(failure.output));
  if (!failure.divergence.empty() && failure.kind != failure_kind::divergence)
    text += failure.divergence + '\n';
  if (!failure.replay_command.empty())
    text += "Replay:\n  " + failure.replay_command + '\n';
  return text;
}

std::string to_string(const simulation_result& outcome) {
  if (outcome.failure)
    return to_string(*outcome.failure);
  return "Seeds passed: " + std::to_string(outcome.fingerprints.size())
         + ". Virtual time: " + std::to_string(outcome.virtual_time / 1s) + " s. Faults: "
         + std::to_string(outcome.faults) + ". Unrequested exits: " + std::to_string(outcome.exits)
         + ".\n" + summary_line("Dead letters", outcome.dead_letters)
         + summary_line("Handler exceptions", outcome.handler_exceptions);
}

} // namespace quorate::testing
