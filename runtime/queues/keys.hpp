// The keys of a queue. records.hpp has the formats of their values.
//
//   _quorate/1/jobs/QUEUE/SHARD/waiting/NAME  a job, also while it runs
//   _quorate/1/jobs/QUEUE/SHARD/timer/NAME    a schedule
//   _quorate/1/jobs/QUEUE/done/NAME           the result; attached to a lease that expires
//   _quorate/1/jobs/QUEUE/failed/NAME         a dead-lettered job
//   _quorate/1/jobs/QUEUE/details/NAME        what the formats of 0.3.0 have no field for
//   _quorate/1/claims/QUEUE/SHARD/NAME        the worker's name; attached to the worker's lease
//   _quorate/1/claims/QUEUE/paused            exists while the queue is paused
//
// SHARD is a hash of NAME. Workers of 0.3.0 divide a queue by it, and ignore `details` and
// `paused`. Keys under `claims` may be written when the store is full.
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

inline constexpr std::uint32_t shards_of_queue = 64;

class queue_keys {
public:
  explicit queue_keys(std::string_view queue);

  std::string waiting(std::string_view name) const;
  std::string schedule(std::string_view name) const;
  std::string claim(std::string_view name) const;
  std::string done(std::string_view name) const;
  std::string failed(std::string_view name) const;
  std::string details(std::string_view name) const;
  std::string paused() const;

  kv::key_range jobs_and_schedules() const;
  kv::key_range schedules_in(std::uint32_t shard) const;
  kv::key_range claims() const;
  kv::key_range all_done() const;
  kv::key_range all_failed() const;
  /// All keys of the queue.
  std::array<kv::key_range, 2> folders() const;

private:
  std::string jobs_;
  std::string claims_;
};

enum class key_kind : std::uint8_t { waiting, schedule, claim, done, failed, details, paused };

struct parsed_key {
  key_kind kind{};
  std::string queue;
  std::string name; ///< Empty for `paused`.
};

/// Returns nothing for a key that `queue_keys` doesn't produce.
std::optional<parsed_key> parse_key(std::string_view key);

/// The name of the shard set that the workers of 0.3.0 join.
std::string shards_of(std::string_view queue);

} // namespace quorate::queues
