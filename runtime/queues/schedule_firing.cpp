#include "runtime/queues/schedule_firing.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/queues/check_timing.hpp"

#include <algorithm>
#include <utility>

namespace quorate::queues {

namespace {

/// Interval for retrying a rule that can't be parsed, because an operator may install a missing
/// time zone.
constexpr std::uint64_t invalid_schedule_retry_ms = 10'000;
/// Tolerated clock skew: a due time up to this much too far ahead only delays the schedule. A later
/// due time is overridden, which may run a cron occurrence twice. The cron bound is therefore large
/// enough to cover a clock that is set to local time instead of UTC.
constexpr std::uint64_t interval_skew_ms_max = 60'000;
constexpr std::uint64_t cron_skew_ms_max = 24 * 3'600'000;

} // namespace

std::uint64_t schedule_firing::fire_if_due(const queue_keys& keys, const schedule_state& schedule,
                                           std::uint64_t wall_ms, txn_builder& batch) {
  const auto& name = schedule.name;
  problems_by_schedule_.erase(name);
  auto record = parse_schedule_record(schedule.stored_value);
  if (!record)
    return record_problem(name, "doesn't fire: its key is malformed.",
                          wall_ms + invalid_schedule_retry_ms);
  const auto rule = schedule_rule::parse(record->rule, time_zones_, &search_step_count_);
  if (!rule)
    return record_problem(name, "doesn't fire: " + rule.error().message,
                          wall_ms + invalid_schedule_retry_ms);
  const auto first_due_ms = effective_due_ms(name, *rule, record->due_ms, wall_ms);
  if (first_due_ms > wall_ms)
    return first_due_ms;
  if (schedule.is_store_full)
    return record_problem(name, "is postponed: the store is full.", wall_ms + check_retry_ms);

  const auto due_ms = record->runs_missed_occurrences
                        ? first_due_ms
                        : rule->last_missed_occurrence(first_due_ms, wall_ms, &search_step_count_);
  const auto next_ms = rule->next_occurrence_after(due_ms, &search_step_count_);
  const auto key = keys.schedule_key(name);
  kv::txn_block advance;
  if (!mutated(mutant::occurrence_fired_unchecked))
    advance.conditions.push_back(mod_revision_equals(key, schedule.mod_revision));
  if (first_due_ms != record->due_ms) {
    due_time_overrides_ms_[name] = next_ms.value_or(record->due_ms);
  } else {
    record->due_ms = next_ms.value_or(0);
    advance.then.push_back(next_ms ? put(key, to_text(*record)) : erase(key));
  }
  if (record->skips_overlapping_runs && schedule.has_unfinished_job)
    batch.add(std::move(advance));
  else
    batch.add(std::move(advance), add_job(keys, scheduled_job_name(name, due_ms),
                                          {record->priority, 0, due_ms, record->value}, 0));
  return wall_ms + check_retry_ms;
}

std::uint64_t schedule_firing::effective_due_ms(const std::string& name, const schedule_rule& rule,
                                                std::uint64_t stored_ms, std::uint64_t wall_ms) {
  const auto interval_ms = rule.interval_ms();
  const auto expected_ms = rule.next_occurrence_after(wall_ms, &search_step_count_)
                             .value_or(stored_ms);
  if (stored_ms <= expected_ms + (interval_ms != 0 ? interval_skew_ms_max : cron_skew_ms_max)) {
    due_time_overrides_ms_.erase(name);
    return stored_ms;
  }
  record_problem(
    name,
    "has a due time far in the future, so some clock is or was wrong. It fires by the present "
    "clock. If that clock is right, remove the schedule and add it again.",
    0);
  // Align to a multiple of the interval, so that the next leader computes the same times.
  const auto next_ms = interval_ms != 0 ? (wall_ms / interval_ms + 1) * interval_ms : expected_ms;
  auto& substitute_ms = due_time_overrides_ms_.try_emplace(name, next_ms).first->second;
  substitute_ms = std::min(substitute_ms, next_ms);
  return substitute_ms;
}

std::uint64_t schedule_firing::record_problem(const std::string& name, const std::string& problem,
                                              std::uint64_t retry_ms) {
  problems_by_schedule_[name] = problem;
  return retry_ms;
}

void schedule_firing::remove(const std::string& name) {
  problems_by_schedule_.erase(name);
  due_time_overrides_ms_.erase(name);
}

std::string schedule_firing::describe_problem() const {
  if (problems_by_schedule_.empty())
    return {};
  constexpr std::size_t shown_bytes_max = 400;
  const auto& [name, problem] = *problems_by_schedule_.begin();
  auto out = "The schedule '" + name + "' "
             + std::string{base::truncate_utf8(problem, shown_bytes_max)};
  if (problems_by_schedule_.size() > 1)
    out += " Other schedules with a problem: " + std::to_string(problems_by_schedule_.size() - 1)
           + '.';
  return out;
}

} // namespace quorate::queues
