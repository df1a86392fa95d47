// Decides `job::is_wanted` and `job::is_cancelled`. It reads the clock, because the actor hasn't
// noticed an expiry yet right after a pause.
//
// Thread safety: all methods may be called from any thread.
#pragma once

#include "quorate/queue.hpp"
#include "actors/client/lease_signals.hpp"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

namespace quorate::api {

class attempt_validity {
public:
  attempt_validity(std::shared_ptr<const std::atomic<std::uint64_t>> lease_valid_until_ms,
                   std::uint64_t timeout_ms)
    : lease_valid_until_ms_(std::move(lease_valid_until_ms)),
      deadline_ms_(timeout_ms != 0 ? actors::boottime_ms() + timeout_ms : UINT64_MAX) {}

  bool is_wanted() {
    if (actors::boottime_ms() >= std::min(lease_valid_until_ms_->load(), deadline_ms_))
      is_lost_ = true;
    return !is_lost_;
  }
  bool is_lost() const noexcept {
    return is_lost_;
  }
  void set_lost() noexcept {
    is_lost_ = true;
  }
  bool is_cancelled() const noexcept {
    return is_cancelled_;
  }
  void set_cancelled() noexcept {
    is_cancelled_ = true;
  }
  /// Replaces the return value of a handler that may have stopped early. The claim may still exist,
  /// because a late keep-alive can save the lease.
  result<job_completion> check(result<job_completion> returned) const {
    if (!is_lost_)
      return returned;
    return make_error(errc::deadline_exceeded, actors::boottime_ms() >= deadline_ms_
                                                 ? "The job timed out."
                                                 : "The worker couldn't renew its lease in time.");
  }

private:
  const std::shared_ptr<const std::atomic<std::uint64_t>> lease_valid_until_ms_;
  const std::uint64_t deadline_ms_;
  std::atomic<bool> is_lost_{false};
  std::atomic<bool> is_cancelled_{false};
};

} // namespace quorate::api
