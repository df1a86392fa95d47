// Where the store has the jobs of a queue, and who works on which.
//
//   _quorate/1/jobs/QUEUE/SHARD/waiting/NAME  PRIORITY ATTEMPTS DUE VALUE
//   _quorate/1/jobs/QUEUE/SHARD/timer/NAME    DUE RULE, a line's end, PRIORITY VALUE
//   _quorate/1/jobs/QUEUE/done/NAME           what its worker has returned
//   _quorate/1/jobs/QUEUE/failed/NAME         why, a line's end, and the job as it was
//   _quorate/1/claims/QUEUE/SHARD/NAME        the process that works on it; hangs on its lease
//   _quorate/1/claims/QUEUE/busy/PROCESS      shards whose jobs wait for free hands; likewise
//
// Claims may be written when the data takes all its memory, and jobs may not: so a full queue is
// worked off.
//
// Thread safety: functions without shared state, and values. Complexity: O(length).
#pragma once

#include "messages/txn.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::jobs {

class queue_keys {
public:
  explicit queue_keys(std::string_view queue);

  /// Jobs and timers.
  kv::key_range all_in(std::uint32_t shard) const;
  std::string waiting(std::uint32_t shard, std::string_view name) const;
  std::string timer(std::uint32_t shard, std::string_view name) const;
  kv::key_range claims_in(std::uint32_t shard) const;
  std::string claim(std::uint32_t shard, std::string_view name) const;
  /// Jobs and timers of all shards.
  kv::key_range all() const;
  kv::key_range claims() const;
  /// Both folders of the queue, with all that is in them.
  std::array<kv::key_range, 2> folders() const;
  kv::key_range all_done() const;
  kv::key_range all_failed() const;
  kv::key_range busy() const;
  std::string busy(std::string_view process) const;
  std::string done(std::string_view name) const;
  std::string failed(std::string_view name) const;

  /// The job's name in one of these keys. None: somebody else has written it.
  static std::optional<std::string> name_in(std::string_view key);
  static bool is_timer(std::string_view key);

private:
  std::string jobs_;
  std::string claims_;
};

/// Of every queue: where a job waits follows from its name.
inline constexpr std::uint32_t shards_of_queue = 64;

/// The name of the shards among which the jobs of a queue are spread.
std::string shards_of(std::string_view queue);

struct job_record {
  std::int32_t priority = 0;  ///< The highest first.
  std::uint32_t attempts = 0; ///< That have failed.
  std::uint64_t due_ms = 0;   ///< Not before, in milliseconds since 1970.
  std::string value;
};

std::string to_text(const job_record& x);
std::optional<job_record> read_job(std::string_view text);

/// Adds a job again and again.
struct timer_record {
  std::uint64_t due_ms = 0; ///< The next turn, in milliseconds since 1970.
  std::string rule;         ///< As `schedule_rule` reads it.
  std::int32_t priority = 0;
  std::string value;
};

std::string to_text(const timer_record& x);
std::optional<timer_record> read_timer(std::string_view text);
/// The name of the job of one turn: `NAME@DUE`.
std::string job_of_turn(std::string_view timer, std::uint64_t due_ms);

} // namespace quorate::jobs
