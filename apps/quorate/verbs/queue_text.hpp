// Formats jobs, schedules and queues as text and as JSON.
#pragma once

#include "quorate/queue.hpp"
#include "apps/quorate/command/call.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::app {

std::optional<job_state> parse_job_state(std::string_view name) noexcept;

/// Formats jobs, which must all be in the given state, as a table.
std::string format_jobs_table(job_state state, const std::vector<job_info>& jobs,
                              const std::vector<std::optional<asking_entity>>& askers = {});
/// Formats a job's state and the cells of its table row, one on each line.
std::string format_job(const job_info& job, const std::optional<asking_entity>& asker = {});
std::string format_queue_settings(const queue_settings& settings);

json_object to_json_object(const schedule_info& schedule);
std::string format_schedules_table(const std::vector<schedule_info>& all);

json_object to_json_object(const queue_info& info);
/// Formats queues as a table, followed by a line for each queue with a problem.
std::string format_queues_table(const std::vector<queue_info>& all);

/// Truncates a value for display on one line, and drops its trailing newline.
std::string truncate_for_display(std::string_view value);

/// Parses a signed 32-bit priority. Errors: `invalid_argument`.
result<std::int32_t> parse_priority(std::string_view text);

} // namespace quorate::app
