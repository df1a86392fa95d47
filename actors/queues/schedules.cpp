// Declares, removes and lists the schedules of a queue.
#include "quorate/queue.hpp"
#include "actors/process/real_clock.hpp"
#include "actors/queues/queue_requests.hpp"
#include "actors/queues/zones.hpp"
#include "runtime/queues/records.hpp"
#include "runtime/queues/schedule_rule.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

result<void> queue::schedule(const std::string& name, const std::string& rule, std::string value,
                             schedule_options options) {
  const auto job_value = std::move(value);
  if (auto valid = api::check_new_job(name_, name, job_value); !valid)
    return valid;
  const auto parsed = queues::schedule_rule::parse(rule, api::find_time_zone);
  if (!parsed)
    return parsed.error();
  const auto key = queues::queue_keys{name_}.schedule_key(name);
  const auto now_ms = read_cluster_time();
  if (!now_ms)
    return now_ms.error();
  // Retry the compare-and-swap below, which fails if the schedule fires or is changed concurrently.
  const auto on_timeout = make_error(
    errc::precondition_failed,
    "The schedule keeps changing, perhaps because it is catching up. Try again.");
  return client_side::retry_conflicts(api::real_clock(), on_timeout, [&]() -> result<bool> {
    const auto found = client_.get(key);
    if (!found)
      return found.error();
    const auto stored = *found ? queues::parse_schedule_record((*found)->value) : std::nullopt;
    const bool keeps_rule = stored
                            && queues::normalize_schedule_rule(stored->rule).value_or("")
                                 == parsed->text();
    const queues::schedule_record declared{
      keeps_rule ? stored->due_ms : parsed->next_occurrence_after(*now_ms).value_or(0),
      keeps_rule ? stored->rule : std::string_view{parsed->text()},
      options.all_missed,
      options.skip_overlap,
      options.priority,
      job_value};
    auto text = to_text(declared);
    if (keeps_rule && text == (*found)->value)
      return true;
    const auto written = client_.run(
      txn{{*found ? is_unchanged(key, (*found)->revision) : is_absent(key)},
          {put_request{key, std::move(text)}}});
    return written ? result<bool>{written->succeeded} : written.error();
  });
}

result<bool> queue::unschedule(const std::string& name) {
  const auto erased = client_.erase(
    erase_request{only(queues::queue_keys{name_}.schedule_key(name))});
  return erased ? result<bool>{erased->count > 0} : erased.error();
}

result<std::vector<schedule_info>> queue::schedules() {
  if (auto may = api::check_may_block(); !may)
    return may.error();
  const queues::queue_keys keys{name_};
  std::vector<std::future<result<range_result>>> shards;
  for (std::uint32_t shard = 0; shard < queues::shards_per_queue; ++shard) {
    const auto range = keys.schedules_range(shard);
    shards.push_back(client_.async_range({range.from, range.to}));
  }
  std::vector<schedule_info> out;
  for (auto& shard : shards) {
    const auto found = shard.get();
    if (!found)
      return found.error();
    for (const auto& entry : found->entries) {
      const auto key = queues::parse_key(entry.key);
      if (const auto stored = queues::parse_schedule_record(entry.value); key && stored)
        out.push_back({key->name, std::string{stored->rule}, std::string{stored->value},
                       stored->due_ms, stored->priority, stored->runs_missed_occurrences,
                       stored->skips_overlapping_runs});
    }
  }
  std::sort(out.begin(), out.end(),
            [](const schedule_info& a, const schedule_info& b) { return a.name < b.name; });
  return out;
}

} // namespace quorate
