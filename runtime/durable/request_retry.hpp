// Decides whether and when a caller repeats a request: because that is safe after a failure, or
// because the handler makes the request wait.
//
// The first attempt may not wait, so an ordinary request pays nothing for waiting. After its
// `not_ready`, each attempt waits at the owner. The owner ends an attempt at its timeout and in a
// hand-off, and the next attempt follows the shard. The attempts after a deferral wait likewise,
// but only for the reply.
//
// Thread safety: not thread-safe. Complexity: O(1).
#pragma once

#include "runtime/client/store_request.hpp"
#include "runtime/durable/records.hpp"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace quorate::durable {

/// Returns how much longer a request stays in a queue if its caller leaves at that age. An owner
/// learns its callers' timeouts from their leaving, and must not learn a tiny timeout.
constexpr std::uint64_t cancellation_delay_ms(std::uint64_t age_ms) noexcept {
  constexpr std::uint64_t age_ms_min = 200;
  return age_ms_min - std::min(age_ms, age_ms_min);
}

/// A deferred request has had effects, so its wait continues this long after a drain has ended it.
inline constexpr std::uint64_t deferred_reply_grace_ms = 5'000;

/// Returns the outcome of a request whose caller has stopped waiting for its deferred reply.
inline error unfinished_request_error(const std::string& idempotency_key, const error& cause) {
  return make_error(
    errc::outcome_unknown,
    "The request has begun to take effect, but its reply hasn't arrived. Repeat it with the idempotency key '"
      + idempotency_key + "'."
      + (cause.code == errc::not_ready ? "" : " The last attempt: " + to_string(cause)));
}

class request_retry {
public:
  enum class kind : std::uint8_t { at_most_once, idempotent, read };

  explicit request_retry(kind safety = kind::idempotent) noexcept : safety_(safety) {
    // nop
  }

  /// Returns the delay before the next attempt, or nullopt if the request fails.
  std::optional<std::uint64_t> on_failure(errc code, std::uint64_t remaining_ms) noexcept {
    const auto delay_ms = code == errc::not_ready ? on_not_ready() : on_error(code, remaining_ms);
    remaining_at_failure_ms_ = remaining_ms;
    return delay_ms && *delay_ms < remaining_ms ? delay_ms : std::nullopt;
  }

  /// The handler has committed, and has deferred its reply. The request now has a key, and
  /// continues as after `not_ready`.
  void on_deferral() noexcept {
    safety_ = kind::idempotent;
    is_deferred_ = true;
  }

  bool is_waiting() const noexcept {
    return is_waiting_;
  }
  bool is_deferred() const noexcept {
    return is_deferred_;
  }
  /// Returns whether an attempt may have taken effect.
  bool is_in_doubt() const noexcept {
    return is_in_doubt_ && safety_ != kind::read;
  }
  /// Returns whether the next attempt is safe only if its handler changes nothing.
  bool only_reads() const noexcept {
    return safety_ == kind::read || (safety_ == kind::at_most_once && is_in_doubt_);
  }
  std::uint64_t attempt_timeout_ms(std::uint64_t remaining_ms) const noexcept {
    return is_waiting_ ? std::min(remaining_ms, wait_ms_max) + wait_margin_ms
                       : std::max<std::uint64_t>(remaining_ms, 1);
  }

private:
  /// One fault can cause two unknown outcomes: a lost connection, and then a lost shard. A request
  /// with more may be killing its owners in a way that they can't report, such as by its memory
  /// use.
  static constexpr std::uint32_t prompt_retries_max = 2;
  static constexpr std::uint64_t suspect_delay_ms = 10'000;
  /// Bounds how long an owner keeps the request of a caller that has crashed.
  static constexpr std::uint64_t wait_ms_max = 60'000;
  /// A waiting request that has survived an owner for this long hasn't killed that owner.
  static constexpr std::uint64_t survival_ms = 2'000;

  /// The owner has replaced or fenced all earlier attempts, and none has had an effect.
  std::optional<std::uint64_t> on_not_ready() noexcept {
    is_in_doubt_ = false;
    unknown_outcomes_ = 0;
    backoff_ms_ = 0;
    return std::exchange(is_waiting_, true) ? 1 : 0;
  }

  std::optional<std::uint64_t> on_error(errc code, std::uint64_t remaining_ms) noexcept {
    if (!base::has_trait(code, base::unanswered) || (safety_ == kind::at_most_once && !is_waiting_))
      return std::nullopt;
    if (is_waiting_ && remaining_at_failure_ms_ >= remaining_ms + survival_ms)
      backoff_ms_ = unknown_outcomes_ = 0;
    backoff_ms_ = sharding::request_backoff.next_delay_ms(backoff_ms_);
    if (code != errc::outcome_unknown)
      return backoff_ms_;
    is_in_doubt_ = true;
    return ++unknown_outcomes_ > prompt_retries_max ? suspect_delay_ms : backoff_ms_;
  }

  kind safety_;
  bool is_waiting_ = false;
  bool is_in_doubt_ = false;
  bool is_deferred_ = false;
  std::uint64_t backoff_ms_ = 0;
  std::uint32_t unknown_outcomes_ = 0;
  std::uint64_t remaining_at_failure_ms_ = 0;
};

/// Decides whether the requests of one type to one set carry references in place of their layouts.
/// An owner records the layouts that it has accepted, so one request with the layouts suffices.
///
/// Thread safety: all methods may be called from any thread.
class reference_use {
public:
  bool allows_references() const noexcept {
    return full_requests_left_ <= 0;
  }
  void on_full_layouts_accepted() noexcept {
    --full_requests_left_;
  }
  /// The owner may run release 0.7.0, or its store may be full. So the next try is much later.
  void on_refusal() noexcept {
    full_requests_left_ = 10'000;
  }

private:
  std::atomic<std::int64_t> full_requests_left_{1};
};

} // namespace quorate::durable
