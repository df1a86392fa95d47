#include "apps/quorate/verbs/queue_text.hpp"

#include "quorate/internal/options.hpp"
#include "runtime/base/text/utf8.hpp"
#include "service/json.hpp"
#include "apps/quorate/command/table.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_text.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace quorate::app {

namespace {

/// Tables show at most this many bytes of a value.
constexpr std::size_t displayed_value_bytes_max = 60;

std::string format_aligned_rows(const std::vector<std::vector<std::string>>& rows) {
  std::string out;
  for (const auto& line : aligned(rows))
    out += line + '\n';
  return out;
}

std::vector<std::string> job_table_header(job_state state) {
  switch (state) {
  case job_state::running:
    return {"NAME", "PROCESS"};
  case job_state::done:
    return {"NAME", "RESULT"};
  case job_state::failed:
    return {"NAME", "PRIORITY", "ATTEMPTS", "VALUE", "FAILED", "WHY"};
  case job_state::waiting:
    break;
  }
  return {"NAME", "PRIORITY", "ATTEMPTS", "NOT BEFORE", "VALUE"};
}

std::vector<std::string> job_table_row(const job_info& job) {
  auto name = quote_last_field(job.name);
  if (job.state == job_state::running)
    return {std::move(name), quote_last_field(job.process)};
  if (job.is_refused)
    return {std::move(name), "(refused) " + truncate_for_display(job.why)};
  if (job.state == job_state::done)
    return {std::move(name), job.is_result_dropped ? "(dropped: too large, or the store was full)"
                                                   : truncate_for_display(job.value)};
  auto priority = std::to_string(job.priority);
  auto attempts = std::to_string(job.attempts);
  if (job.state == job_state::failed)
    return {std::move(name),
            std::move(priority),
            std::move(attempts),
            truncate_for_display(job.value),
            job.failed_ms == 0 ? "-" : time_text(job.failed_ms),
            quote_last_field(job.why)};
  return {std::move(name), std::move(priority), std::move(attempts),
          job.due_ms == 0 ? "-" : time_text(job.due_ms), truncate_for_display(job.value)};
}

/// Returns the header and a row for each job. The last columns appear only if a job needs them.
std::vector<std::vector<std::string>> job_table(
  job_state state, const std::vector<job_info>& jobs,
  const std::vector<std::optional<asking_entity>>& askers) {
  std::vector<std::vector<std::string>> rows{job_table_header(state)};
  for (const auto& each : jobs)
    rows.push_back(job_table_row(each));
  const auto add_column = [&](const char* header, const auto& text_at) {
    bool is_needed = false;
    for (std::size_t i = 0; i < jobs.size() && !is_needed; ++i)
      is_needed = !text_at(i).empty();
    if (!is_needed)
      return;
    rows.front().emplace_back(header);
    for (std::size_t i = 0; i < jobs.size(); ++i)
      rows[i + 1].push_back(text_at(i).empty() ? "-" : quote_last_field(text_at(i)));
  };
  add_column("ASKER", [&](std::size_t i) -> std::string {
    if (i < askers.size() && askers[i])
      return askers[i]->set + '/' + askers[i]->key;
    return jobs[i].is_answered ? "(answered)" : "";
  });
  if (state == job_state::waiting)
    add_column("WHY", [&](std::size_t i) { return jobs[i].why; });
  return rows;
}

} // namespace

std::optional<job_state> parse_job_state(std::string_view name) noexcept {
  for (const auto state :
       {job_state::waiting, job_state::running, job_state::done, job_state::failed})
    if (service::job_state_name(state) == name)
      return state;
  return std::nullopt;
}

std::string truncate_for_display(std::string_view value) {
  if (!value.empty() && value.back() == '\n')
    value.remove_suffix(1);
  if (value.size() <= displayed_value_bytes_max)
    return quote_last_field(value);
  return quote_last_field(base::truncate_utf8(value, displayed_value_bytes_max)) + " ...";
}

std::string format_jobs_table(job_state state, const std::vector<job_info>& jobs,
                              const std::vector<std::optional<asking_entity>>& askers) {
  return format_aligned_rows(job_table(state, jobs, askers));
}

std::string format_job(const job_info& job, const std::optional<asking_entity>& asker) {
  const auto table = job_table(job.state, {job}, {asker});
  const auto& labels = table.front();
  const auto& cells = table.back();
  std::vector<std::vector<std::string>> rows{{"STATE", service::job_state_name(job.state)}};
  for (std::size_t i = 0; i < labels.size(); ++i)
    rows.push_back({labels[i], cells[i]});
  return format_aligned_rows(rows);
}

std::string format_queue_settings(const queue_settings& settings) {
  const auto limit = settings.concurrency_limit;
  return format_aligned_rows({{"CONCURRENCY LIMIT", limit == 0 ? "none" : std::to_string(limit)},
                              {"KEEP DONE", duration_text(settings.result_retention)}});
}

json_object to_json_object(const schedule_info& schedule) {
  json_object out;
  set_bytes_field(out, "name", schedule.name);
  out["rule"] = schedule.rule;
  out["next_ms"] = schedule.next_ms;
  set_bytes_field(out, "value", schedule.value);
  out["priority"] = schedule.priority;
  out["all_missed"] = schedule.all_missed;
  out["skip_overlap"] = schedule.skip_overlap;
  return out;
}

std::string format_schedules_table(const std::vector<schedule_info>& all) {
  std::vector<std::vector<std::string>> rows{{"NAME", "NEXT", "PRIORITY", "RULE", "VALUE"}};
  for (const auto& each : all)
    rows.push_back({quote_last_field(each.name), time_text(each.next_ms),
                    std::to_string(each.priority), quote_last_field(each.rule),
                    truncate_for_display(each.value)});
  return format_aligned_rows(rows);
}

json_object to_json_object(const queue_info& info) {
  json_object out;
  set_bytes_field(out, "name", info.name);
  out["ready"] = info.ready;
  out["delayed"] = info.delayed;
  out["running"] = info.running;
  out["failed"] = info.failed;
  out["schedules"] = info.schedules;
  out["workers"] = info.workers;
  out["oldest_ready_ms"] = info.oldest_ready.count();
  out["paused"] = info.paused;
  set_bytes_field(out, "problem", info.problem);
  return out;
}

std::string format_queues_table(const std::vector<queue_info>& all) {
  std::vector<std::vector<std::string>> rows{
    {"NAME", "STATE", "READY", "OLDEST", "DELAYED", "RUNNING", "FAILED", "WORKERS", "SCHEDULES"}};
  std::string problems;
  for (const auto& info : all) {
    const auto oldest_s = std::chrono::duration_cast<std::chrono::seconds>(info.oldest_ready);
    rows.push_back(
      {quote_last_field(info.name), info.paused ? "paused" : "active", std::to_string(info.ready),
       info.ready == 0 ? "-" : std::to_string(oldest_s.count()) + 's', std::to_string(info.delayed),
       std::to_string(info.running), std::to_string(info.failed), std::to_string(info.workers),
       std::to_string(info.schedules)});
    if (!info.problem.empty())
      problems += quote_last_field(info.name) + ": " + printable(info.problem) + '\n';
  }
  return format_aligned_rows(rows) + problems;
}

result<std::int32_t> parse_priority(std::string_view text) {
  std::int32_t out = 0;
  const auto* end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, out);
  if (text.empty() || read.ec != std::errc{} || read.ptr != end)
    return make_error(errc::invalid_argument,
                      "a priority must be a 32-bit signed integer, not '" + printable(text) + "'.");
  return out;
}

} // namespace quorate::app
