// Decides whether and when to retry opening a storage.
#pragma once

#include "quorate/errc.hpp"
#include "runtime/base/backoff.hpp"

#include <algorithm>
#include <cstdint>

namespace quorate::storage {

/// A failure to open may be transient: a late mount, a full disk, or another process's lock. The
/// node has acknowledged nothing yet, so a retry is equivalent to a restart. Corrupt data is a
/// permanent error.
///
/// Thread safety: not thread-safe.
class reopen_policy {
public:
  static bool is_transient(errc code) noexcept {
    return code == errc::storage_unreadable || code == errc::storage_locked
           || code == errc::storage_full || code == errc::storage_failed;
  }

  /// Returns an exponential backoff, capped so that the node recovers promptly without an operator.
  std::uint64_t next_backoff_ms() noexcept {
    constexpr std::uint64_t longest_ms = 5'000;
    const auto out = backoff_ms_;
    backoff_ms_ = base::backoff{0, longest_ms}.next_delay_ms(backoff_ms_);
    return out;
  }

private:
  std::uint64_t backoff_ms_ = 500;
};

} // namespace quorate::storage
