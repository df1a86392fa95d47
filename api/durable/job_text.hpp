// Converts the values and results of typed jobs. Each `record` is that of the job's types
// (runtime/schema/job_types.hpp), or empty for the types of this process.
//
// Thread safety: functions without shared state. They accept any text.
#pragma once

#include "quorate/durable/names.hpp"
#include "runtime/schema/layout.hpp"

#include <string>
#include <string_view>

namespace quorate::api {

/// Runs a handler, and returns the job's outcome. Postpones the job, without calling the handler,
/// if the types conflict or the value is unreadable.
result<std::string> run_typed_job(const detail::job_handler& handler, const job& claimed,
                                  std::string_view record);

/// Converts a handler's tagged reply to the job's outcome.
result<std::string> write_job_result(const durable::layout& form, const result<std::string>& reply);

/// Converts a job's result to a tagged value.
result<std::string> read_job_result(const detail::json_type& reply, std::string_view text,
                                    std::string_view record);

} // namespace quorate::api
