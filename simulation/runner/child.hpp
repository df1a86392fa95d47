// Runs seeds in forked children, each under a watchdog.
#pragma once

#include "simulation/world.hpp"

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate::simulated {

struct run_outcome {
  std::optional<failure_kind> failure;
  std::string reason;
  std::vector<std::string> timeline;
  std::string output;
  std::set<std::size_t> faults; ///< The enabled random faults that became due.
  std::uint64_t fingerprint = 0;
  std::vector<std::uint64_t> checkpoints; ///< See `run_record::checkpoints`.
  nanos virtual_time{};
  nanos cpu_time{};
  std::uint64_t faults_injected = 0;
  std::uint64_t exits = 0;
  incident_record dead_letters;
  incident_record handler_exceptions;
  std::vector<void*> frames;
};

/// Runs a sequence of requests concurrently, and returns their outcomes in order. The destructor
/// kills the remaining children.
class child_pool {
public:
  using request_source = std::function<std::optional<run_request>()>;

  /// Zero `jobs` means one per CPU.
  child_pool(std::size_t jobs, request_source next_request);
  child_pool(const child_pool&) = delete;
  child_pool& operator=(const child_pool&) = delete;
  ~child_pool();

  /// Call it at most once per request.
  run_outcome next_outcome();

private:
  class child;

  void start_children();
  void follow_children();

  request_source next_request_;
  /// The CPUs of the jobs that are idle. -1 means the CPU on which the child starts.
  std::vector<int> idle_cpus_;
  std::size_t children_max_ = 0;
  std::deque<std::unique_ptr<child>> children_;
};

run_outcome run_in_child(const run_request& request);

} // namespace quorate::simulated
