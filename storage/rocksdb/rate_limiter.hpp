// Limits how fast RocksDB writes tables; write_pace.hpp says to what.
#pragma once

#include <rocksdb/rate_limiter.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>

namespace quorate::storage {

/// RocksDB's own limiter, used by one thread at a time. Where several wait in it, it may forget to
/// wake one (facebook/rocksdb issue 11742), and then the table never closes; and it aborts if the
/// rate falls between two looks at it.
///
/// Thread safety: all methods may be called from any thread.
class rate_limiter final : public rocksdb::RateLimiter {
public:
  rate_limiter(std::int64_t bytes_per_second, std::int64_t refill_us)
    : limiter_(rocksdb::NewGenericRateLimiter(bytes_per_second, refill_us)),
      bytes_per_second_(bytes_per_second) {
    // nop
  }

  /// From the next request on.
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
