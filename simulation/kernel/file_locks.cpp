#include "simulation/kernel/file_locks.hpp"

#include "simulation/kernel/kernel.hpp"
#include "simulation/kernel/real_function.hpp"

#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

namespace quorate::simulated {

namespace {

/// Polls, because only Linux knows when the last descriptor or mapping of a lock is closed.
template <class Attempt>
int poll_lock(bool blocks, Attempt attempt) {
  os().threads.preempt();
  while (attempt() != 0) {
    const int problem = errno;
    if (!blocks || problem != EAGAIN)
      return -problem;
    os().threads.wait(&attempt, os().threads.now() + 10ms);
    if (os().threads.running().last_wait == interruption::final)
      return -EINTR;
  }
  return 0;
}

} // namespace

int file_locks::lock_file(int descriptor, int operation) {
  lock_owners_[descriptor] = &os().current_host();
  return poll_lock((operation & LOCK_NB) == 0,
                   [&] { return QUORATE_REAL(flock)(descriptor, operation | LOCK_NB); });
}

bool file_locks::is_lock_command(int command) {
  return command == F_GETLK || command == F_SETLK || command == F_SETLKW || command == F_OFD_SETLK
         || command == F_OFD_SETLKW;
}

int file_locks::lock_range(int descriptor, int command, struct flock& range) {
  if (command == F_OFD_SETLK || command == F_OFD_SETLKW)
    lock_owners_[descriptor] = &os().current_host();
  else
    descriptor = find_proxy(descriptor);
  range.l_pid = 0;
  return poll_lock(command == F_SETLKW || command == F_OFD_SETLKW, [&] {
    return QUORATE_REAL(fcntl)(descriptor, command == F_GETLK ? F_OFD_GETLK : F_OFD_SETLK, &range);
  });
}

file_locks::file_key file_locks::key_of(int descriptor) {
  struct stat status {};
  ::fstat(descriptor, &status);
  return {&os().current_host(), status.st_dev, status.st_ino};
}

/// Returns -1 for an invalid descriptor.
int file_locks::find_proxy(int descriptor) {
  auto& proxy = proxies_.try_emplace(key_of(descriptor), -1).first->second;
  for (const int access : {O_RDWR, O_RDONLY, O_WRONLY})
    if (proxy < 0)
      proxy = ::open(("/proc/self/fd/" + std::to_string(descriptor)).c_str(), access | O_CLOEXEC);
  ::lseek(proxy, ::lseek(descriptor, 0, SEEK_CUR), SEEK_SET); // A range may start at the offset.
  return proxy;
}

void file_locks::before_close(int descriptor) {
  lock_owners_.erase(descriptor);
  if (proxies_.empty())
    return;
  if (const auto closed = proxies_.extract(key_of(descriptor)))
    QUORATE_REAL(close)(closed.mapped());
}

/// The process's own descriptors stay open, because a static object may still use them.
void file_locks::release_all(const host& owner) {
  struct flock everything {};
  everything.l_type = F_UNLCK;
  for (auto next = lock_owners_.begin(); next != lock_owners_.end();)
    if (const auto current = next++; current->second == &owner) {
      ::flock(current->first, LOCK_UN);
      ::fcntl(current->first, F_OFD_SETLK, &everything);
      lock_owners_.erase(current);
    }
  for (auto next = proxies_.begin(); next != proxies_.end();)
    if (const auto current = next++; std::get<const host*>(current->first) == &owner)
      ::close(proxies_.extract(current).mapped());
}

} // namespace quorate::simulated
