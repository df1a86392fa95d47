// The simulated operating system of one run. It exists only in the child, and is never destroyed.
#pragma once

#include "simulation/kernel/file_locks.hpp"
#include "simulation/kernel/files.hpp"
#include "simulation/kernel/network.hpp"
#include "simulation/kernel/scheduler.hpp"

#include <array>
#include <cstdio>
#include <cstring>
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
  process_state& current_process() noexcept {
    return *current_host().process;
  }

  /// These two fail the seed. `action` continues a sentence whose subject is the calling process.
  [[noreturn]] void unsupported(const std::string& action) {
    record.capture_backtrace();
    record.fail(failure_kind::unsupported, "Process " + current_host().name + ' ' + action
                                             + ", which can't be simulated. Use a fake in tests.");
  }
  [[noreturn]] void fail_shared_object(const std::string& action) {
    record.capture_backtrace();
    record.fail(failure_kind::unsupported,
                "Process " + current_host().name + ' ' + action
                  + ". Simulated processes share static objects; create the object in the "
                    "service's main function.");
  }

  /// These two fail the seed, unless the scenario allows that failure of the calling process.
  void report_crash(const char* action) {
    std::array<char, 8'192> reason{}; // The crashed thread may hold the allocator's lock.
    static_cast<void>(std::snprintf(reason.data(), reason.size(), "Process %s %s",
                                    current_host().name.c_str(), action));
    report(process_failure::crash, failure_kind::crash, reason.data());
  }
  void report_deadlock(const std::string& details) {
    report(process_failure::deadlock, failure_kind::hang,
           "Deadlock in process " + current_host().name + ". " + details);
  }

  /// Ends the calling process as the default action of a signal does.
  void kill_process(int number) const {
    const auto* name = ::sigdescr_np(number);
    std::array<char, 64> action{};
    static_cast<void>(std::snprintf(action.data(), action.size(), "crashed: %s.",
                                    name != nullptr ? name : "Real-time signal"));
    crash_process(number, action.data());
  }

  static inline kernel* instance = nullptr;

  run_record& record;
  network net;
  scheduler threads;
  file_table files;
  file_locks locks;
  random_stream entropy;
  nanos wall_offset = wall_start;
  /// These two end the calling process, and don't return.
  std::function<void(int code)> exit_process;
  std::function<void(int signal_number, const char* action)> crash_process;
  /// Called before the service itself writes to a socket or file, with a description. May block.
  std::function<void(const std::string&)> before_output;

private:
  void report(process_failure failure, failure_kind kind, std::string_view reason) {
    if (current_host().allowed.count(failure) != 0)
      return record.add_event(reason);
    record.capture_backtrace();
    record.fail(kind, reason);
  }
};

inline kernel& os() noexcept {
  return *kernel::instance;
}

} // namespace quorate::simulated
