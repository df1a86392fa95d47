// Decides whether a replica's disk is so much slower than the quorum that the replica must not
// serve clients (ADR 22).
//
// The yardstick is the leader's commit latency. If all disks are slow, or every quorum needs this
// disk, commits are as slow as this disk, and the replica keeps serving.
//
// Thread safety: not thread-safe. Complexity: O(1).
#pragma once

#include "runtime/driver/disk_writes.hpp"
#include "runtime/raft/status.hpp"

#include <algorithm>
#include <cstdint>

namespace quorate::driver {

/// Measures how long one ascending position takes to catch up with another. The result is rounded
/// down to the interval between updates.
class latency_sampler {
public:
  void update(std::uint64_t reached, std::uint64_t target, std::uint64_t now_ms) noexcept;
  /// Returns the latency of the last completed sample, or the pending sample's age if that is more.
  std::uint64_t latency_ms() const noexcept {
    return std::max(completed_ms_, age_ms_);
  }

private:
  std::uint64_t sampled_ = 0;
  bool is_pending_ = false;
  std::uint64_t started_ms_ = 0;
  std::uint64_t age_ms_ = 0;
  std::uint64_t completed_ms_ = 0;
};

class slow_disk_detector {
public:
  slow_disk_detector(std::uint64_t tick_ms, std::uint64_t election_ticks) noexcept
    : tick_ms_(tick_ms),
      election_timeout_ms_(tick_ms * election_ticks) {
    // nop
  }

  /// Counts ticks, so that a pause of the process doesn't look like a slow disk.
  void tick(const disk_writes& disk, const raft::status& log) noexcept;

  bool is_slow() const noexcept {
    return is_slow_;
  }
  /// The leader measures this latency, and sends it to the other replicas.
  std::uint64_t commit_latency_ms() const noexcept {
    return commit_latency_ms_;
  }
  void set_commit_latency_ms(std::uint64_t reported) noexcept {
    commit_latency_ms_ = reported;
  }
  /// Returns whether a leader should attempt a transfer now. Attempts are rare, because a failing
  /// transfer blocks writes for an election timeout.
  bool take_transfer_attempt() noexcept;

private:
  const std::uint64_t tick_ms_;
  const std::uint64_t election_timeout_ms_;
  std::uint64_t now_ms_ = 0;
  latency_sampler writes_;
  latency_sampler commits_;
  std::uint64_t commit_latency_ms_ = 0;
  /// Rises while the disk holds the replica back, and falls otherwise.
  std::uint64_t evidence_ms_ = 0;
  bool is_slow_ = false;
  std::uint64_t next_transfer_ms_ = 0;
};

} // namespace quorate::driver
