// The keys of a queue. records.hpp has the formats of their values.
//
//   _quorate/1/jobs/QUEUE/SHARD/waiting/NAME  a job, also while it runs
//   _quorate/1/jobs/QUEUE/SHARD/timer/NAME    a schedule
//   _quorate/1/jobs/QUEUE/done/NAME           the result; attached to a lease that expires
//   _quorate/1/jobs/QUEUE/failed/NAME         a dead-lettered job
//   _quorate/1/jobs/QUEUE/details/NAME        what the formats of 0.3.0 have no field for
//   _quorate/1/claims/QUEUE/SHARD/NAME        the worker's name; attached to the worker's lease
//   _quorate/1/claims/QUEUE/paused            exists while the queue is paused
//   _quorate/1/claims/QUEUE/concurrency       the limit of running jobs, in decimal digits
//   _quorate/1/claims/QUEUE/retention         the retention of results, in milliseconds
//   _quorate/1/claims/QUEUE/types/SIGNATURE   the layouts of typed jobs; `parse_key` ignores it
//
// SHARD is a hash of NAME. Keys under `claims/` can be written even when the store is full.
//
// Thread safety: values, and functions without shared state. Complexity: O(length).
#pragma once

#include "messages/txn.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::queues {

inline constexpr std::uint32_t shards_per_queue = 64;

/// If the key `paused` has this value, the leader doesn't fire the queue's schedules either.
inline constexpr std::string_view pause_with_schedules = "schedules";

class queue_keys {
public:
  explicit queue_keys(std::string_view queue);

  std::string waiting_key(std::string_view name) const;
  std::string schedule_key(std::string_view name) const;
  std::string claim_key(std::string_view name) const;
  std::string done_key(std::string_view name) const;
  std::string failed_key(std::string_view name) const;
  std::string details_key(std::string_view name) const;
  /// Returns a key that is never written; see `require_free_name`.
  std::string absent_key(std::string_view name) const;
  std::string paused_key() const;
  std::string concurrency_limit_key() const;
  std::string result_retention_key() const;
  std::string types_key(std::string_view signature) const;

  kv::key_range jobs_and_schedules_range() const;
  kv::key_range schedules_range(std::uint32_t shard) const;
  kv::key_range claims_range() const;
  kv::key_range done_jobs_range() const;
  kv::key_range failed_jobs_range() const;
  /// Returns the two key ranges, for jobs and for claims, that together cover the queue.
  std::array<kv::key_range, 2> all_key_ranges() const;

private:
  std::string jobs_prefix_;
  std::string claims_prefix_;
};

enum class key_kind : std::uint8_t {
  waiting,
  schedule,
  claim,
  done,
  failed,
  details,
  paused,
  concurrency_limit,
  result_retention,
  asked, ///< A key of the asking entity's set (job_replies.hpp).
};

struct parsed_key {
  key_kind kind{};
  std::string queue;
  std::string name;        ///< The name of the job or schedule; empty for the queue's own keys.
  std::string asked_key{}; ///< The whole key, for `key_kind::asked`.
};

/// Parses a queue key. Returns `nullopt` for a key that `queue_keys` doesn't produce.
std::optional<parsed_key> parse_key(std::string_view key);

/// Returns the key that makes the leader send a job's outcome to an entity. `set_prefix` is the
/// prefix of the keys of the entity's set.
std::string asked_key(std::string_view set_prefix, std::string_view queue, std::string_view name);
/// Likewise, for the set to which `key` belongs.
std::string asked_key_beside(std::string_view key, std::string_view queue, std::string_view name);
/// Returns `nullopt` for a key that `asked_key` doesn't produce.
std::optional<parsed_key> parse_asked_key(std::string_view key);
/// Returns the prefix of the inboxes in the set of an `asked_key`.
std::string inboxes_beside(std::string_view key);

/// Returns the name of the shard set that workers of release 0.3.0 join for this queue.
std::string legacy_shard_set_name(std::string_view queue);

} // namespace quorate::queues
