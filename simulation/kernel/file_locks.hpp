// Locks on real files. Linux sees one process, so this class attributes each lock to a simulated
// process, and releases the lock when that process dies. Operations return a negative `errno` on
// failure.
#pragma once

#include "simulation/kernel/process.hpp"

#include <fcntl.h>

#include <map>
#include <tuple>

namespace quorate::simulated {

class file_locks {
public:
  /// Implements `flock`.
  int lock_file(int descriptor, int operation);
  /// Returns whether `lock_range` implements this command of `fcntl`.
  static bool is_lock_command(int command);
  int lock_range(int descriptor, int command, struct flock& range);
  /// Closing any descriptor of a file releases the process's POSIX locks on that file.
  void before_close(int descriptor);
  void release_all(const host& owner);

private:
  using file_key = std::tuple<const host*, dev_t, ino_t>;

  static file_key key_of(int descriptor);
  int find_proxy(int descriptor);

  /// The descriptors with a `flock` or an open file description lock.
  std::map<int, const host*> lock_owners_;
  /// A process's POSIX locks on a file are open file description locks on a private descriptor.
  std::map<file_key, int> proxies_;
};

} // namespace quorate::simulated
