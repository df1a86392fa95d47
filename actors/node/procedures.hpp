// Wraps users' procedures so that a node can run them.
#pragma once

#include "quorate/procedure.hpp"
#include "runtime/procedures/catalog.hpp"

#include <memory>
#include <set>
#include <string>

namespace quorate::api {

/// Wraps each procedure to measure its run time and catch its exceptions. Returns null for an empty
/// table.
std::shared_ptr<const procedures::table> wrap_procedures(const procedure_table& all);

std::set<std::string> non_retryable_procedure_names(const procedure_table& all);

/// Counts a job that the procedure enqueues, and returns the number of its earlier jobs.
std::size_t next_job_position(procedure_call& call) noexcept;

} // namespace quorate::api
