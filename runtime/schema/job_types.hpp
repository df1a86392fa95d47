// Compares the types with which a job was added with those of its worker or asker.
//
// A typed job is named `TYPE/SIGNATURE.ID`. The signature `vVERSION.HASH` identifies the *record*
// of its types, which the queue stores. So the job's value is plain JSON for any worker.
//
// Thread safety: values, and functions without shared state. All functions accept any input.
#pragma once

#include "quorate/durable/description.hpp"
#include "runtime/schema/stored_type.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace quorate::durable {

/// Returns the record of a job's types. `reply` is empty if no entity waits for a result.
std::string job_record_of(const stored_type& message, const stored_type& reply);
std::string job_signature_of(const detail::type_description& message, std::string_view record);

/// Returns the signature in a job's name. A job from release 0.5.0 or `queue::add` has none.
std::string_view job_signature_in(std::string_view job_name);
/// Returns whether a job has the type's name and, if the job has a signature, its version.
bool is_job_of(const detail::type_description& message, std::string_view job_name);

/// How this process converts the jobs of one record. An empty record stands for its own types.
struct job_types {
  job_types(const stored_type& message, const stored_type& reply, std::string_view record);

  /// Local layouts that describe the JSON of a job's value and result: each member also has its
  /// name in the record, or else `is_absent`. Errors: `malformed`, if the types conflict by the
  /// rules of messages.
  result<layout> value_layout;
  result<layout> result_layout;
  /// Is set if the sender's type has other fields than that of this process.
  std::optional<peer_type> sender{};
  /// Is false if the record shows that no `ask` with a reply has added the job.
  bool may_have_result = true;
};

} // namespace quorate::durable
