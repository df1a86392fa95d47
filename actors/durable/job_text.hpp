// Converts the values and results of typed jobs.
//
// Thread safety: functions without shared state. They accept any text.
#pragma once

#include "quorate/durable/names.hpp"
#include "runtime/schema/job_types.hpp"

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::api {

/// Runs a handler, and returns the job's outcome. Postpones the job, without calling the handler,
/// if the types conflict, the value is unreadable, or it has a field that this process lacks.
result<std::string> run_typed_job(const detail::job_handler& handler, const job& claimed,
                                  const durable::job_types& types);

using job_function = std::function<result<std::string>(const job&)>;

/// Returns the handler of a queue's typed jobs. Without a `store`, only the types of this process
/// are known. Errors: `invalid_argument`.
result<job_function> make_job_function(const client* store, const std::string& queue_name,
                                       std::vector<detail::job_handler> handlers);

/// Converts a handler's tagged reply to the job's outcome.
result<std::string> write_job_result(const durable::layout& form, const result<std::string>& reply);

/// Converts a job's result to a tagged value.
result<std::string> read_job_result(const detail::json_type& reply, std::string_view text,
                                    const durable::job_types& types);

} // namespace quorate::api
