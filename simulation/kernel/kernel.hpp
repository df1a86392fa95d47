// The simulated operating system of one run. It exists only in the child, and is never destroyed.
#pragma once

#include "simulation/kernel/files.hpp"
#include "simulation/kernel/network.hpp"
#include "simulation/kernel/scheduler.hpp"

#include <functional>
#include <string>

namespace quorate::simulated {

struct kernel {
  kernel(run_record& shared_record, std::uint64_t seed, nanos time_limit)
    : record(shared_record),
      net(seed),
      threads(record, seed, net.test_host(), time_limit),
      entropy(seed, random_use::application) {
    instance = this;
  }

  host& current_host() noexcept {
    return *threads.running().owner;
  }

  /// Fails the seed. `action` continues a sentence whose subject is the calling process.
  [[noreturn]] void unsupported(const std::string& action) {
    record.fail(failure_kind::unsupported, "Process " + current_host().name + ' ' + action
                                             + ", which can't be simulated. Use a fake in tests.");
  }

  static inline kernel* instance = nullptr;

  run_record& record;
  network net;
  scheduler threads;
  file_table files;
  random_stream entropy;
  nanos wall_offset = wall_start;
  /// Ends the calling process with an exit code, and doesn't return.
  std::function<void(int)> exit_process;
};

inline kernel& os() noexcept {
  return *kernel::instance;
}

} // namespace quorate::simulated
