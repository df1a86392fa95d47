// Exits, signals, child processes, randomness, and facts about the machine.
#include "simulation/libc/interpose.hpp"

#include <spawn.h>
#include <sys/random.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <random>

namespace quorate::simulated {

void link_process() {
  // nop
}

namespace {

/// Thread pools size themselves by this number, so it must be the same on every machine.
constexpr int simulated_cpus = 2;

[[noreturn]] void exit_with(void (*real)(int), int code) {
  if (const system_call call{})
    os().exit_process(code);
  real(code);
  std::abort();
}

/// SIGTERM is the only signal that a simulated process receives.
int wait_for_signal(const sigset_t* signals, siginfo_t* details, nanos deadline) {
  const void* channel = &deadline;
  if (::sigismember(signals, SIGTERM) == 1)
    channel = &os().current_host().sigterm;
  if (!os().threads.wait(channel, deadline))
    return with_errno(-EAGAIN);
  if (details != nullptr) {
    *details = {};
    details->si_signo = SIGTERM;
  }
  return SIGTERM;
}

void fill_randomly(void* buffer, std::size_t size) {
  std::generate_n(static_cast<char*>(buffer), size,
                  [] { return static_cast<char>(os().entropy.next()); });
}

} // namespace
} // namespace quorate::simulated

using namespace quorate::simulated;

// -- exits and signals ----------------------------------------------------------------------------

QUORATE_INTERPOSE void exit(int code) noexcept {
  exit_with(QUORATE_REAL(exit), code);
}

QUORATE_INTERPOSE void _exit(int code) {
  exit_with(QUORATE_REAL(_exit), code);
}

QUORATE_INTERPOSE void _Exit(int code) noexcept {
  exit_with(QUORATE_REAL(_Exit), code);
}

QUORATE_INTERPOSE int sigwait(const sigset_t* signals, int* received) {
  if (const system_call call{}) {
    *received = wait_for_signal(signals, nullptr, forever);
    return 0;
  }
  return QUORATE_REAL(sigwait)(signals, received);
}

QUORATE_INTERPOSE int sigwaitinfo(const sigset_t* signals, siginfo_t* details) {
  if (const system_call call{})
    return wait_for_signal(signals, details, forever);
  return QUORATE_REAL(sigwaitinfo)(signals, details);
}

QUORATE_INTERPOSE int sigtimedwait(const sigset_t* signals, siginfo_t* details,
                                   const timespec* timeout) {
  if (const system_call call{})
    return wait_for_signal(signals, details, deadline_after(timeout));
  return QUORATE_REAL(sigtimedwait)(signals, details, timeout);
}

QUORATE_INTERPOSE int kill(pid_t process, int signal) noexcept {
  if (const system_call call{})
    os().unsupported("calls kill");
  return QUORATE_REAL(kill)(process, signal);
}

// -- child processes ------------------------------------------------------------------------------

QUORATE_INTERPOSE pid_t fork() noexcept {
  if (const system_call call{})
    os().unsupported("calls fork");
  return QUORATE_REAL(fork)();
}

QUORATE_INTERPOSE int system(const char* command) {
  if (const system_call call{})
    os().unsupported("calls system");
  return QUORATE_REAL(system)(command);
}

QUORATE_INTERPOSE FILE* popen(const char* command, const char* mode) {
  if (const system_call call{})
    os().unsupported("calls popen");
  return QUORATE_REAL(popen)(command, mode);
}

QUORATE_INTERPOSE int posix_spawn(pid_t* child, const char* path,
                                  const posix_spawn_file_actions_t* actions,
                                  const posix_spawnattr_t* attributes, char* const arguments[],
                                  char* const environment[]) {
  if (const system_call call{})
    os().unsupported("calls posix_spawn");
  return QUORATE_REAL(posix_spawn)(child, path, actions, attributes, arguments, environment);
}

QUORATE_INTERPOSE int posix_spawnp(pid_t* child, const char* path,
                                   const posix_spawn_file_actions_t* actions,
                                   const posix_spawnattr_t* attributes, char* const arguments[],
                                   char* const environment[]) {
  if (const system_call call{})
    os().unsupported("calls posix_spawnp");
  return QUORATE_REAL(posix_spawnp)(child, path, actions, attributes, arguments, environment);
}

/// Detects children of `vfork`, which can't be wrapped.
QUORATE_INTERPOSE pid_t waitpid(pid_t child, int* status, int options) {
  if (const system_call call{})
    os().unsupported("waits for a child process");
  return QUORATE_REAL(waitpid)(child, status, options);
}

// -- randomness and the machine -------------------------------------------------------------------

QUORATE_INTERPOSE ssize_t getrandom(void* buffer, size_t size, unsigned flags) {
  if (const system_call call{}) {
    fill_randomly(buffer, size);
    return static_cast<ssize_t>(size);
  }
  return QUORATE_REAL(getrandom)(buffer, size, flags);
}

QUORATE_INTERPOSE int getentropy(void* buffer, size_t size) {
  if (const system_call call{}) {
    fill_randomly(buffer, size);
    return 0;
  }
  return QUORATE_REAL(getentropy)(buffer, size);
}

#ifdef __GLIBCXX__
/// libstdc++ would use a CPU instruction instead of the C library.
__attribute__((visibility("default"))) unsigned std::random_device::_M_getval() {
  if (const system_call call{})
    return static_cast<unsigned>(os().entropy.next());
  auto* real = QUORATE_REAL_SYMBOL("_ZNSt13random_device9_M_getvalEv");
  return reinterpret_cast<unsigned (*)(std::random_device*)>(real)(this);
}
#endif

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
