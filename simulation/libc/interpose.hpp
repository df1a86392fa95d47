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
void link_initializers();
void link_io();
void link_polling();
void link_process();
void link_randomness();
void link_real_files();
void link_refusals();
void link_signals();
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
nanos to_duration(const timeval& time);
timespec to_timespec(nanos time);
timeval to_timeval(nanos time);
/// These two convert to a deadline in virtual time. Null means no deadline.
nanos deadline_at(clockid_t clock, const timespec* time);
nanos deadline_after(const timespec* timeout);

/// Returns zero, or `-EINTR` after a signal handler.
int sleep_until(nanos deadline);
/// Fails the seed if the thread isn't simulated.
thread& thread_of(pthread_t handle);

/// Returns whether a signal handler ends the call that has just waited with EINTR.
inline bool was_interrupted(bool can_restart = false) {
  return os().threads.running().last_wait
         > (can_restart ? interruption::restartable : interruption::none);
}

/// Replaces the calling thread's signal mask for one call, unless `mask` is null.
class temporary_mask {
public:
  explicit temporary_mask(const sigset_t* mask);
  temporary_mask(const temporary_mask&) = delete;
  temporary_mask& operator=(const temporary_mask&) = delete;
  ~temporary_mask();

private:
  const signal_bits previous_;
};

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
    if (was_interrupted(timeout >= forever))
      return -EINTR;
  }
  return -EBADF;
}

/// Returns the `errno` for a socket call on a descriptor that isn't a simulated socket, negated.
/// Fails the seed if the descriptor is a real socket.
int reject_real_socket(int descriptor);

/// Returns whether a real descriptor is /dev/random or /dev/urandom.
bool is_random_device(int descriptor);
void fill_randomly(void* buffer, std::size_t size);

/// UBSan tests addresses by writing them to a pipe, with raw system calls.
bool is_ubsan_code(const void* address);

/// These two run in the child, before the scenario.
void seed_libraries();
void inherit_signal_actions();

} // namespace quorate::simulated
