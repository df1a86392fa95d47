// Exits, child processes, and facts about the machine.
#include "simulation/libc/interpose.hpp"

#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <exception>

namespace quorate::simulated {

void link_process() {
  // nop
}

namespace {

/// Thread pools size themselves by this number, so it must be the same on every machine.
constexpr int simulated_cpus = 2;

[[noreturn]] void exit_with(void (*real)(int), int code) {
  if (const system_call call{}) {
    // A crash reporter must not turn a crash into an exit.
    if (const int number = os().current_process().fatal_signal)
      os().kill_process(number);
    os().exit_process(code);
  }
  real(code);
  std::abort();
}

} // namespace
} // namespace quorate::simulated

using namespace quorate::simulated;

// -- exits and crashes ----------------------------------------------------------------------------

QUORATE_INTERPOSE void exit(int code) noexcept {
  exit_with(QUORATE_REAL(exit), code);
}

QUORATE_INTERPOSE void _exit(int code) {
  exit_with(QUORATE_REAL(_exit), code);
}

QUORATE_INTERPOSE void quick_exit(int code) noexcept {
  exit_with(QUORATE_REAL(quick_exit), code);
}

QUORATE_INTERPOSE void _Exit(int code) noexcept {
  exit_with(QUORATE_REAL(_Exit), code);
}

#ifdef __GLIBCXX__
/// The simulation's own handler reports the uncaught exception, which an exit code would hide.
__attribute__((visibility("default"))) std::terminate_handler std::set_terminate(
  std::terminate_handler handler) noexcept {
  if (const system_call call{})
    return std::get_terminate();
  auto* real = QUORATE_REAL_SYMBOL("_ZSt13set_terminatePFvvE");
  return reinterpret_cast<std::terminate_handler (*)(std::terminate_handler)>(real)(handler);
}
#endif

// -- child processes ------------------------------------------------------------------------------

QUORATE_INTERPOSE pid_t fork() noexcept {
  if (const system_call call{})
    os().unsupported("calls fork");
  return QUORATE_REAL(fork)();
}

QUORATE_INTERPOSE FILE* popen(const char* command, const char* mode) {
  if (const system_call call{})
    os().unsupported("calls popen");
  return QUORATE_REAL(popen)(command, mode);
}

/// Detects children of `vfork`, which can't be wrapped.
QUORATE_INTERPOSE pid_t waitpid(pid_t child, int* status, int options) {
  if (const system_call call{})
    os().unsupported("waits for a child process");
  return QUORATE_REAL(waitpid)(child, status, options);
}

// -- the machine ----------------------------------------------------------------------------------

QUORATE_INTERPOSE pid_t getpid() noexcept {
  if (const system_call call{})
    return os().current_process().id;
  return QUORATE_REAL(getpid)();
}

QUORATE_INTERPOSE int get_nprocs() noexcept {
  if (const system_call call{})
    return simulated_cpus;
  return QUORATE_REAL(get_nprocs)();
}

QUORATE_INTERPOSE int gethostname(char* name, size_t size) noexcept {
  if (const system_call call{}) {
    std::snprintf(name, size, "%s", os().current_host().name.c_str());
    return 0;
  }
  return QUORATE_REAL(gethostname)(name, size);
}

QUORATE_INTERPOSE int uname(utsname* machine) noexcept {
  const int outcome = QUORATE_REAL(uname)(machine);
  if (const system_call call; call && outcome == 0)
    std::snprintf(machine->nodename, sizeof machine->nodename, "%s",
                  os().current_host().name.c_str());
  return outcome;
}
