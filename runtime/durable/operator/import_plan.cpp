#include "runtime/durable/operator/import_plan.hpp"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

namespace quorate::durable {

namespace {

class timer_index {
public:
  explicit timer_index(const reminder_list& timers) {
    for (const auto& timer : timers)
      by_name_.emplace(timer.reminder, &timer);
  }

  /// Returns the timer with the same name, message and rule, or null.
  const delivery* find_alike(const delivery& timer) const {
    const auto found = by_name_.find(timer.reminder);
    return found != by_name_.end() && found->second->message == timer.message ? found->second
                                                                              : nullptr;
  }
  bool has(const delivery& timer) const {
    const auto* alike = find_alike(timer);
    return alike != nullptr && occurrence_ms(*alike) == occurrence_ms(timer);
  }

private:
  std::map<std::string_view, const delivery*> by_name_;
};

/// Returns the timers to set. The stamp doesn't show that an occurrence of a repeating reminder has
/// fired, so after the line's due time, that reminder continues where the entity has it.
reminder_list schedule_timers(reminder_list timers, const reminder_list& existing,
                              std::uint64_t wall_ms) {
  const timer_index index{existing};
  for (auto& timer : timers) {
    const auto* alike = index.find_alike(timer);
    if (alike != nullptr && timer.due_ms <= wall_ms && is_repeating(timer))
      timer.due_ms = occurrence_ms(*alike);
    timer.delay_ms = timer.due_ms - std::min(timer.due_ms, wall_ms);
  }
  return timers;
}

/// The cancellations come first, because a cron reminder that is only replaced keeps its time.
reminder_list changes_of_timers(const reminder_list& from, const reminder_list& to) {
  const timer_index old_timers{from};
  const timer_index new_timers{to};
  reminder_list out;
  for (const auto& timer : from)
    if (!new_timers.has(timer))
      out.push_back(reminder_cancellation(timer.reminder));
  for (const auto& timer : to)
    if (!old_timers.has(timer))
      out.push_back(timer);
  return out;
}

/// Judges a line that says nothing about timers. Its stamp may cover them or not.
import_verdict judge_without_timers(const import_request& request, const import_target& target,
                                    const import_reply& reply) {
  if (target.digest == request.total.value_or(reply.added))
    return import_verdict::equal;
  const bool has_same_values = request.expected == target.digest && target.digest != 0;
  if (!has_same_values && request.expected != reply.found)
    return import_verdict::other_stamp;
  return request.is_first && !request.is_own_stamp && !target.timers.empty()
           ? import_verdict::foreign_timers
           : import_verdict::accepted;
}

} // namespace

delivery to_timer(const imported_timer& timer, shared_bytes message) {
  using kind = kv::envelope_kind;
  if (timer.name == expiry_reminder)
    message = kv::write_envelope({kind::expiry});
  else if (!timer.cron.empty())
    message = kv::write_envelope({kind::cron_reminder, {}, {}, {}, message, timer.cron});
  else if (timer.period_ms != 0)
    message = kv::write_envelope(
      {kind::periodic_reminder, {}, {}, {}, message, {}, 0, timer.period_ms});
  return {timer.name, timer.due_ms, 0, std::move(message)};
}

import_plan plan_import(const import_request& request, const import_target& target,
                        const entity_content& added, std::uint64_t wall_ms) {
  const bool is_last = request.part.is_last;
  import_plan out;
  auto& reply = out.reply;
  reply.found = target.digest + timers_digest(target.timers);
  reply.added = is_last ? stamp_of(added) : entity_digest(added.state.view(), added.rows);
  if (request.keeps_timers) {
    reply.verdict = judge_without_timers(request, target, reply);
    return out;
  }
  const auto timers = schedule_timers(added.timers, target.timers, wall_ms);
  for (const auto& timer : timers)
    reply.due_ms.push_back(timer.due_ms);
  const auto expiry = find_reminder(timers, expiry_reminder);
  auto changes = changes_of_timers(target.timers, timers);
  if (reply.found == request.total.value_or(reply.added) && changes.empty())
    reply.verdict = import_verdict::equal;
  else if (request.is_first && expiry != timers.end() && expiry->due_ms <= wall_ms)
    reply.verdict = import_verdict::expired;
  else if (reply.found != request.expected)
    reply.verdict = import_verdict::other_stamp;
  else
    out.timer_changes = is_last ? std::move(changes) : changes_of_timers(target.timers, {});
  return out;
}

} // namespace quorate::durable
