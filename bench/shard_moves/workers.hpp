// Processes that share shards, as far as their times matter. Two of them are in this program, each
// with a connection of its own; a third one is there to be killed.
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

/// What one process works on, and when that changed last.
///
/// Thread safety: all methods may be called from any thread.
class ownership_tracker {
public:
  using clock = std::chrono::steady_clock;

  shard_callbacks callbacks();

  /// When the last of so many shards had begun; zero if they haven't within a minute.
  clock::time_point wait_until_owns(std::size_t count);
  clock::time_point last_release() const;

private:
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::size_t owned_ = 0;
  clock::time_point last_acquisition_;
  clock::time_point last_release_;
};

/// A process without threads, which later takes its part of the shards until it is killed.
///
/// Thread safety: none.
class victim {
public:
  /// To be called while this program has no threads.
  victim();
  ~victim();
  victim(const victim&) = delete;
  victim& operator=(const victim&) = delete;

  void join(const remote_options& cluster, const std::string& name, std::uint32_t count);
  void kill();

private:
  pid_t process_ = 0;
  int command_pipe_ = -1;
};

} // namespace quorate::bench
