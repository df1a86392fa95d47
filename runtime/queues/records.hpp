// The value formats of a queue's keys (keys.hpp). All formats except `job_details` have been
// released and must stay compatible. Times are Unix milliseconds. The string views in a record
// point into the text that it was parsed from.
//
// Thread safety: values, and functions without shared state. Complexity: O(1) to read a job, else
// O(length).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::queues {

/// A waiting job, encoded as `PRIORITY ATTEMPTS DUE VALUE`. The position is encoded as leading
/// zeros, which older releases ignore: `position / 16` in ATTEMPTS, and `position % 16` in DUE.
/// A leading zero in PRIORITY means `is_answered`.
struct job_record {
  std::int32_t priority = 0;
  std::uint32_t failed_attempts = 0; ///< The number of failed attempts.
  std::uint64_t due_ms = 0;          ///< The earliest time at which the job may start.
  std::string_view value;
  std::uint8_t position = 0; ///< Orders the jobs that one transaction has added.
  bool is_answered = false;  ///< The entity that asked for the job was told that it has failed.
};

std::string to_text(const job_record& job);
std::optional<job_record> parse_job_record(std::string_view text);

/// Replaces the result of a completed job if it is too large, or the store has no room for it.
inline constexpr std::string_view dropped_result = "(dropped: the store was full)";
/// Returns the replacement of `result` in a full store. A refusal stays a refusal.
std::string dropped_form_of(std::string_view result);

/// A dead-lettered job, encoded as the first line of its error text, a newline, and its
/// `job_record`.
struct failed_job_record {
  std::string_view error_summary;
  job_record job;
};

std::string to_text(const failed_job_record& failed);
failed_job_record parse_failed_job_record(std::string_view text);

/// A job's timeout and failure information, encoded as `TIMEOUT CRASHES FAILED EXPIRES WORKER_BYTES
/// WORKER CAUSE`, without a space after WORKER. A `tracestate` and a `traceparent` are appended
/// to WORKER, each after a zero byte, where earlier releases ignore them. Likewise, WORKER may
/// start with a zero byte and `ASKER_BYTES ASKER`.
///
/// Clients of release 0.3.0 leave the details behind when they delete a job. Details older than the
/// job's key are therefore ignored, and the leader deletes them.
struct job_details {
  std::uint64_t timeout_ms = 0;
  std::uint32_t crashes = 0;
  std::uint64_t last_failure_ms = 0; ///< The time of the last failure or crash.
  std::uint64_t expires_ms = 0;      ///< When a dead-lettered job is removed; zero: never.
  std::string_view worker;           ///< The worker of the last failure or crash.
  std::string_view failure_cause;
  std::string_view traceparent;
  std::string_view tracestate;
  std::string_view asker; ///< The `asker_path` of the entity that was told of the job's failure.
};

/// Releases up to 0.7.0 apply this retention to failed jobs by default. No service has chosen it,
/// so it removes no job. A worker that asks for 30 days sends a millisecond more.
inline constexpr std::uint64_t unchosen_failed_retention_ms = std::uint64_t{30} * 86'400'000;

std::string to_text(const job_details& details);
/// Parses job details. Returns default values if the text is malformed.
job_details parse_job_details(std::string_view text);

/// A schedule, encoded as `DUE [all ][skip ]RULE`, a newline, and `PRIORITY VALUE`.
struct schedule_record {
  std::uint64_t due_ms = 0; ///< The next occurrence.
  std::string_view rule;
  bool runs_missed_occurrences = false;
  bool skips_overlapping_runs = false;
  std::int32_t priority = 0;
  std::string_view value;
};

std::string to_text(const schedule_record& schedule);
std::optional<schedule_record> parse_schedule_record(std::string_view text);

/// Parses the value of a queue's setting. Returns zero, which selects the default, if the text
/// isn't a number.
std::uint64_t parse_setting(std::string_view text);

/// Returns the name of the job that a schedule adds for one occurrence: `NAME@DUE`.
std::string scheduled_job_name(std::string_view schedule, std::uint64_t due_ms);

} // namespace quorate::queues
