// Participants for timing shard moves. Two run in this process with separate connections; a third
// runs in a child process that gets killed.
#pragma once

#include "quorate/remote_cluster.hpp"
#include "quorate/shards.hpp"

#include <sys/types.h>

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>

namespace quorate::bench {

/// Tracks how many shards a participant owns, and when that number last changed.
///
/// Thread safety: all methods may be called from any thread.
class ownership_tracker {
public:
  using clock = std::chrono::steady_clock;

  shard_callbacks callbacks();

  /// Waits until exactly `count` shards are owned. Returns the time of the last acquisition, or
  /// zero after a one-minute timeout.
  clock::time_point wait_until_owns(std::size_t count);
  clock::time_point last_release_time() const;

private:
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::size_t owned_shard_count_ = 0;
  clock::time_point last_acquisition_;
  clock::time_point last_release_;
};

/// A child process that joins a shard set on request and owns shards until it is killed.
///
/// Thread safety: not thread-safe.
class killable_worker {
public:
  /// Forks the child process, so construct this object before any thread starts.
  killable_worker();
  ~killable_worker();
  killable_worker(const killable_worker&) = delete;
  killable_worker& operator=(const killable_worker&) = delete;

  void join(const remote_options& cluster, const std::string& name, std::uint32_t count);
  void kill();

private:
  pid_t child_pid_ = 0;
  int command_pipe_ = -1;
};

} // namespace quorate::bench
