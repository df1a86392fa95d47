// Decides when the schedules of one queue add their jobs.
//
// An occurrence adds its job and advances the stored due time in one conditional block, so the
// occurrence happens once, whichever leader or worker proposes the block.
//
// A due time further ahead than the rule allows means that the writer's or the reader's clock is
// wrong, and there is no way to tell which. The stored time is kept, and the schedule uses an
// in-memory substitute until the stored time is plausible again.
//
// Thread safety: not thread-safe. Complexity: that of `schedule_rule`.
#pragma once

#include "runtime/queues/schedule_rule.hpp"
#include "runtime/queues/transitions.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::queues {

/// The inputs for deciding whether a schedule fires: its stored value, and the state of its queue.
struct schedule_state {
  const std::string& name;
  std::string_view stored_value; ///< The value of the schedule's key.
  revision mod_revision{};
  bool has_unfinished_job = false; ///< A job of an earlier occurrence is waiting or running.
  bool is_store_full = false;
};

class schedule_firing {
public:
  explicit schedule_firing(time_zone_lookup zones) : time_zones_(std::move(zones)) {}

  /// If the schedule is due, adds its job to `batch`. Returns the wall time of the next check. Call
  /// earlier if the schedule's key changes.
  std::uint64_t fire_if_due(const queue_keys& keys, const schedule_state& schedule,
                            std::uint64_t wall_ms, txn_builder& batch);
  /// Discards the state of a removed schedule.
  void remove(const std::string& name);

  /// Describes why a schedule doesn't fire as declared. Empty if there is no problem.
  std::string describe_problem() const;
  /// Returns the steps of all calendar searches so far.
  std::size_t search_step_count() const noexcept {
    return search_step_count_;
  }

private:
  std::uint64_t record_problem(const std::string& name, const std::string& problem,
                               std::uint64_t retry_ms);
  std::uint64_t effective_due_ms(const std::string& name, const schedule_rule& rule,
                                 std::uint64_t stored_ms, std::uint64_t wall_ms);

  time_zone_lookup time_zones_;
  std::map<std::string, std::string> problems_by_schedule_;
  std::map<std::string, std::uint64_t> due_time_overrides_ms_;
  std::size_t search_step_count_ = 0;
};

} // namespace quorate::queues
