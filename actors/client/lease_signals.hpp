// Messages about the leases that a process keeps alive for its users.
//
// Thread safety: plain values; a handle may be copied on any thread.
#pragma once

#include "quorate/result.hpp"
// Included because its message type ids precede the ids declared here.
#include "actors/node/subscription_signals.hpp"

#include <time.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <variant>

namespace quorate::actors {

/// Reads a monotonic clock that keeps running while the process is stopped or the machine is
/// suspended.
inline std::chrono::milliseconds boottime() {
  timespec now{};
  static_cast<void>(clock_gettime(CLOCK_BOOTTIME, &now));
  return std::chrono::duration_cast<std::chrono::milliseconds>(
    std::chrono::seconds{now.tv_sec} + std::chrono::nanoseconds{now.tv_nsec});
}

/// Returns `boottime` as an integer, for code that has no access to clocks.
inline std::uint64_t boottime_ms() {
  return static_cast<std::uint64_t>(boottime().count());
}

/// Returns the wall-clock time, which may jump.
inline std::uint64_t unix_time_ms() {
  const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
    std::chrono::system_clock::now().time_since_epoch());
  return now.count() > 0 ? static_cast<std::uint64_t>(now.count()) : 0;
}

/// A lease's validity period: the lease is valid for `ttl`, counted from `renewal_sent_at`.
struct lease_validity {
  std::chrono::milliseconds renewal_sent_at{}; ///< A `boottime` value.
  std::chrono::milliseconds ttl{};
};

/// The result of a lease renewal. After an error, the lease is no longer renewed.
using lease_update = std::variant<lease_validity, error>;

/// Requests periodic renewal of a lease that was granted to a user.
struct keep_lease_alive {
  client_id client{};
  lease_id lease{};
  lease_validity validity;
  std::function<void(lease_update)> callback; ///< Called on a thread of the actor system.
};

/// Stops renewing a lease that the user has revoked.
struct stop_renewing_lease {
  lease_id lease{};
};

} // namespace quorate::actors

QUORATE_MESSAGES_AFTER(subscription_signals, lease_signals)
QUORATE_MESSAGE(lease_signals, quorate::actors::keep_lease_alive)
QUORATE_MESSAGE(lease_signals, quorate::actors::stop_renewing_lease)
QUORATE_MESSAGES_END(lease_signals)
