// When the periodic checks of a queue repeat their writes. The checks fail timed-out attempts,
// send replies, remove the details of ended jobs, and fire schedules.
//
// Thread safety: constants only.
#pragma once

#include <cstdint>

namespace quorate::queues {

/// After this time, a check whose write was lost or refused proposes the write again.
inline constexpr std::uint64_t check_retry_ms = 1'000;

/// Checks pause while a check's write has waited this long in the log. The pause must begin before
/// the retry, because retries would multiply the backlog of a slow log.
inline constexpr std::uint64_t check_write_delay_ms_max = check_retry_ms / 2;

} // namespace quorate::queues
