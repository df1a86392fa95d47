// Helpers for the `queue` and `schedule` subcommands: arguments, and the answer to a change.
#pragma once

#include "quorate/queue.hpp"
#include "apps/quorate/command/call.hpp"

#include <chrono>
#include <cstdint>
#include <string>

namespace quorate::app {

option priority_option();

/// The typed value, or standard input for `-`.
result<std::string> value_from(call& context, const std::string& typed);
result<std::int32_t> priority_from(const invocation& given);
result<std::chrono::milliseconds> duration_option(const invocation& given, const std::string& name,
                                                  std::chrono::milliseconds fallback = {});
/// An RFC 3339 time with an offset, such as `2027-01-31T07:00:00+01:00`, or `@` and Unix seconds.
result<std::chrono::system_clock::time_point> parse_time(const std::string& typed);

/// Connects, and returns the queue that the first operand names.
result<queue> queue_from(call& context);
/// Without `--timeout`, a command that reads many pages has no time limit.
void disable_default_timeout(call& context);

/// Reports whether the job, schedule or queue of the operands has changed; `no` says why not.
int report_change(call& context, const result<bool>& done, const std::string& changed_text,
                  const std::string& unchanged_reason);

} // namespace quorate::app
