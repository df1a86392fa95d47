// Jobs and schedules as lines and as JSON. Pure.
#pragma once

#include "quorate/queue.hpp"
#include "apps/quorate/command/call.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::app {

/// `waiting`, `running`, `done`, `failed`.
std::string_view name_of(job_state x) noexcept;
std::optional<job_state> parse_job_state(std::string_view name) noexcept;

/// What jobs of that state have to tell.
json_object object_of(const job_info& job);
/// A heading, and a line for each. They are of one state.
std::string text_of_jobs(job_state state, const std::vector<job_info>& jobs);

json_object object_of(const schedule_info& schedule);
std::string text_of_schedules(const std::vector<schedule_info>& all);

json_object object_of(const queue_info& info);
/// A table, and a line for each queue with a problem.
std::string text_of_queues(const std::vector<queue_info>& all);

/// The beginning of a value that may be long, on one line; the newline at its end doesn't show.
std::string truncate_for_display(std::string_view value);

/// From -2,147,483,648 to 2,147,483,647. Errors: `invalid_argument`.
result<std::int32_t> parse_priority(std::string_view text);

} // namespace quorate::app
