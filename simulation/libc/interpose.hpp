// Helpers for the files of this folder, which define functions of the C library. The dynamic linker
// prefers a program's definitions, also for calls from shared libraries. Outside a simulation, each
// function forwards to the real function.
#pragma once

#include "simulation/kernel/kernel.hpp"
#include "simulation/kernel/real_function.hpp"

#include <cerrno>
#include <ctime>

/// Starts the definition of a replacement.
#define QUORATE_INTERPOSE extern "C" __attribute__((visibility("default")))

#ifdef __clang__
// Some of the replaced functions have reserved names.
#pragma clang diagnostic ignored "-Wreserved-identifier"
#endif

namespace quorate::simulated {

/// Returns why the replacements can't work in this program, or null.
const char* interposition_problem();

/// One function per source file. Calling them makes the linker take all files from the archive.
void link_clocks();
void link_io();
void link_polling();
void link_process();
void link_sockets();
void link_threads();

/// Converts a negative `errno` to the C library's convention.
template <class T>
T with_errno(T outcome) {
  if (outcome >= 0)
    return outcome;
  errno = static_cast<int>(-outcome);
  return -1;
}

nanos to_duration(const timespec& time);
timespec to_timespec(nanos time);
/// These two convert to a deadline in virtual time. Null means no deadline.
nanos deadline_at(clockid_t clock, const timespec* time);
nanos deadline_after(const timespec* timeout);

/// Repeats `attempt` while it returns `-EAGAIN`, if the file is blocking.
template <class Attempt>
auto retry_blocking(file& target, nanos timeout, Attempt attempt) -> decltype(attempt()) {
  os().threads.preempt();
  const auto deadline = os().threads.now() + timeout;
  while (!target.is_closed) {
    const auto outcome = attempt();
    if (outcome != -EAGAIN || target.is_nonblocking || timeout == 0ns
        || !os().threads.wait(&target, deadline))
      return outcome;
  }
  return -EBADF;
}

/// Returns the `errno` for a socket call on a descriptor that isn't a simulated socket, negated.
/// Fails the seed if the descriptor is a real socket.
int reject_real_socket(int descriptor);

} // namespace quorate::simulated
