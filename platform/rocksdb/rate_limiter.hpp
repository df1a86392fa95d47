// Limits how fast RocksDB writes SST files. flush_rate.hpp computes the rate.
#pragma once

#include <rocksdb/rate_limiter.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>

namespace quorate::storage {

/// Serializes access to RocksDB's limiter, to avoid two bugs. With several waiters it can lose a
/// wakeup (facebook/rocksdb issue 11742), and the database never closes. It also aborts if the rate
/// drops between two reads of the rate.
///
/// Thread safety: all methods may be called from any thread.
class rate_limiter final : public rocksdb::RateLimiter {
public:
  rate_limiter(std::int64_t bytes_per_second, std::int64_t refill_us)
    : limiter_(rocksdb::NewGenericRateLimiter(bytes_per_second, refill_us)),
      bytes_per_second_(bytes_per_second) {
    // nop
  }

  /// Takes effect with the next request.
  void SetBytesPerSecond(std::int64_t bytes_per_second) override {
    bytes_per_second_ = bytes_per_second;
  }

  using rocksdb::RateLimiter::Request;
  void Request(const std::int64_t bytes, const rocksdb::Env::IOPriority priority,
               rocksdb::Statistics* statistics) override {
    const std::lock_guard guard{mutex_};
    for (auto left = bytes; left > 0;) {
      if (const auto wanted = bytes_per_second_.load(); wanted != limiter_->GetBytesPerSecond())
        limiter_->SetBytesPerSecond(wanted);
      const auto part = std::min(left, limiter_->GetSingleBurstBytes());
      limiter_->Request(part, priority, statistics);
      left -= part;
    }
  }

  std::int64_t GetSingleBurstBytes() const override {
    return limiter_->GetSingleBurstBytes();
  }
  std::int64_t GetTotalBytesThrough(const rocksdb::Env::IOPriority priority) const override {
    return limiter_->GetTotalBytesThrough(priority);
  }
  std::int64_t GetTotalRequests(const rocksdb::Env::IOPriority priority) const override {
    return limiter_->GetTotalRequests(priority);
  }
  std::int64_t GetBytesPerSecond() const override {
    return bytes_per_second_;
  }

private:
  const std::unique_ptr<rocksdb::RateLimiter> limiter_;
  std::atomic<std::int64_t> bytes_per_second_;
  std::mutex mutex_; ///< Guards all requests to `limiter_`, and changes of its rate.
};

} // namespace quorate::storage
