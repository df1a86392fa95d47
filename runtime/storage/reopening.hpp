// When a storage that couldn't be opened is tried again.
#pragma once

#include "quorate/errc.hpp"
#include "runtime/base/backoff.hpp"

#include <algorithm>
#include <cstdint>

namespace quorate::storage {

/// What keeps a node from its storage may pass: a mount comes late, somebody makes room, another
/// process ends. Nothing was promised in that life yet, so the next one may begin as if the process
/// had been started again. What is wrong with the data itself doesn't pass.
///
/// Thread safety: none.
class reopen_policy {
public:
  static bool is_transient(errc code) noexcept {
    return code == errc::storage_unreadable || code == errc::storage_locked
           || code == errc::storage_full || code == errc::storage_failed;
  }

  /// It is short at first, and then never so long that somebody has to help.
  std::uint64_t next_backoff_ms() noexcept {
    constexpr std::uint64_t longest_ms = 5'000;
    const auto out = backoff_ms_;
    backoff_ms_ = base::backoff{0, longest_ms}.next(backoff_ms_);
    return out;
  }

private:
  std::uint64_t backoff_ms_ = 500;
};

} // namespace quorate::storage
