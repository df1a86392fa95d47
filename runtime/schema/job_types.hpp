// Compares the types with which a job was added with those of its worker or asker.
//
// A typed job is named `TYPE/SIGNATURE.ID`. The signature `vVERSION.HASH` identifies the *record*
// of its types, which the queue stores. So the job's value is plain JSON for any worker.
//
// Thread safety: values, and functions without shared state. All functions accept any input.
#pragma once

#include "quorate/durable/description.hpp"
#include "runtime/schema/layout.hpp"

#include <string>
#include <string_view>

namespace quorate::durable {

/// Returns the record of a job's types. `reply` is empty if no entity waits for a result.
std::string job_record_of(const detail::type_description& message,
                          const detail::type_description& reply);
std::string job_signature_of(const detail::type_description& message, std::string_view record);

/// Returns the signature in a job's name. A job from release 0.5.0 or `queue::add` has none.
std::string_view job_signature_in(std::string_view job_name);
/// Returns whether a job has the type's name and, if the job has a signature, its version.
bool is_job_of(const detail::type_description& message, std::string_view job_name);

/// Return a local layout that describes the JSON of a job's value or result: each member also has
/// its name in `record`, or else `is_absent`. An empty record changes nothing. Errors: `malformed`,
/// if the types conflict by the rules of messages.
result<layout> job_value_layout(const detail::type_description& message, std::string_view record);
result<layout> job_result_layout(const detail::type_description& reply, std::string_view record);

/// Returns whether the job was added by an `ask` whose reply isn't `void`.
bool expects_result(std::string_view record);

} // namespace quorate::durable
