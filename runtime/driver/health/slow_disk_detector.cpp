#include "runtime/driver/health/slow_disk_detector.hpp"

#include <utility>

namespace quorate::driver {

namespace {

/// A write may wait for the previous sync, so an ordinary disk takes up to twice the commit
/// latency.
constexpr std::uint64_t slow_write_to_commit_ratio = 4;
/// A write that takes less than the election timeout divided by this is never slow.
constexpr std::uint64_t slow_write_timeout_divisor = 4;
/// The evidence that makes a disk slow without a stall. It also bounds the time of the recovery.
constexpr std::uint64_t slow_disk_election_timeouts = 10;

} // namespace

void latency_sampler::update(std::uint64_t reached, std::uint64_t target,
                             std::uint64_t now_ms) noexcept {
  if (is_pending_ && reached < sampled_) {
    age_ms_ = now_ms - started_ms_;
    return;
  }
  if (is_pending_ || reached > sampled_)
    completed_ms_ = std::exchange(age_ms_, 0);
  sampled_ = target;
  is_pending_ = reached < target;
  started_ms_ = now_ms;
}

void slow_disk_detector::tick(const disk_writes& disk, const raft::status& log) noexcept {
  now_ms_ += tick_ms_;
  writes_.update(disk.last_durable().value, disk.last_submitted().value, now_ms_);
  if (log.role == raft::role_kind::leader) {
    commits_.update(log.commit.value, log.last_log_position.index.value, now_ms_);
    commit_latency_ms_ = commits_.latency_ms();
  } else {
    commits_ = {};
  }
  const auto write_ms = writes_.latency_ms();
  const bool is_outlier = log.leader
                          && write_ms >= election_timeout_ms_ / slow_write_timeout_divisor
                          && write_ms / slow_write_to_commit_ratio >= commit_latency_ms_ + tick_ms_;
  // A replica that can't store a new term learns of no commit, so a stall counts by itself.
  const bool holds_back = disk.is_stalled() ? is_outlier || is_slow_
                                            : is_outlier && log.commit > log.durable_index;
  const auto evidence_ms_max = slow_disk_election_timeouts * election_timeout_ms_;
  if (holds_back) {
    evidence_ms_ = std::min(evidence_ms_ + tick_ms_, evidence_ms_max);
    is_slow_ = is_slow_ || disk.is_stalled() || evidence_ms_ == evidence_ms_max;
  } else {
    evidence_ms_ -= std::min(evidence_ms_, tick_ms_);
    is_slow_ = is_slow_ && evidence_ms_ > 0;
  }
}

bool slow_disk_detector::take_transfer_attempt() noexcept {
  if (!is_slow_ || now_ms_ < next_transfer_ms_)
    return false;
  next_transfer_ms_ = now_ms_ + slow_disk_election_timeouts * election_timeout_ms_;
  return true;
}

} // namespace quorate::driver
