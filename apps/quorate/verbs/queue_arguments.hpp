// Argument parsing and output helpers for the `queue` and `schedule` subcommands.
#pragma once

#include "quorate/queue.hpp"
#include "apps/quorate/command/call.hpp"

#include <chrono>
#include <cstdint>
#include <string>

namespace quorate::app {

option priority_option();

/// Returns the argument as given, or the content of standard input if the argument is `-`.
result<std::string> read_value_argument(call& context, const std::string& typed);
result<std::int32_t> parse_priority_option(const invocation& given);
result<std::uint64_t> parse_number_option(const invocation& given, const std::string& name,
                                          std::uint64_t fallback, std::uint64_t min,
                                          std::uint64_t max);
/// Parses a duration of up to 100 years.
result<std::chrono::milliseconds> parse_duration_option(const invocation& given,
                                                        const std::string& name,
                                                        std::chrono::milliseconds fallback = {});
/// Parses an RFC 3339 time with an offset, such as `2027-01-31T07:00:00+01:00`, or `@` followed by
/// Unix seconds.
result<std::chrono::system_clock::time_point> parse_time(const std::string& typed);

/// Connects, and returns the queue that the first operand names.
result<queue> connect_to_queue(call& context);
/// Removes the time limit unless `--timeout` is given, for commands that read many pages.
void disable_default_timeout(call& context);

/// Reports whether the named job, schedule or queue was changed, and returns the exit code.
int report_queue_change(call& context, const result<bool>& done, const std::string& changed_text,
                        const std::string& unchanged_reason);

} // namespace quorate::app
