#include "apps/quorate/verbs/queue_text.hpp"

#include "apps/quorate/command/table.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_text.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

namespace quorate::app {

namespace {

/// Of a value in a table.
constexpr std::size_t shown_bytes = 60;

constexpr std::array<std::pair<job_state, std::string_view>, 4> state_names{
  {{job_state::waiting, "waiting"},
   {job_state::running, "running"},
   {job_state::done, "done"},
   {job_state::failed, "failed"}}};

std::string lines_of(const std::vector<std::vector<std::string>>& rows) {
  std::string out;
  for (const auto& line : aligned(rows))
    out += line + '\n';
  return out;
}

std::vector<std::string> heading_of(job_state which) {
  switch (which) {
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

std::vector<std::string> cells_of(const job_info& x) {
  auto name = rest_of_line(x.name);
  if (x.state == job_state::running)
    return {std::move(name), rest_of_line(x.process)};
  if (x.state == job_state::done)
    return {std::move(name), shortened(x.value)};
  auto priority = std::to_string(x.priority);
  auto attempts = std::to_string(x.attempts);
  if (x.state == job_state::failed)
    return {std::move(name),
            std::move(priority),
            std::move(attempts),
            shortened(x.value),
            x.failed_ms == 0 ? "-" : time_text(x.failed_ms),
            rest_of_line(x.why)};
  return {std::move(name), std::move(priority), std::move(attempts),
          x.due_ms == 0 ? "-" : time_text(x.due_ms), shortened(x.value)};
}

} // namespace

std::string_view name_of(job_state x) noexcept {
  for (const auto& [state, name] : state_names)
    if (state == x)
      return name;
  return "";
}

std::optional<job_state> job_state_in(std::string_view name) noexcept {
  for (const auto& [state, each] : state_names)
    if (each == name)
      return state;
  return std::nullopt;
}

std::string shortened(std::string_view value) {
  if (!value.empty() && value.back() == '\n')
    value.remove_suffix(1);
  if (value.size() <= shown_bytes)
    return rest_of_line(value);
  auto end = shown_bytes;
  while (end > 0 && (static_cast<unsigned char>(value[end]) & 0xC0U) == 0x80U)
    --end; // Not in the midst of a character.
  return rest_of_line(value.substr(0, end)) + " ...";
}

json_object object_of(const job_info& x) {
  json_object out;
  put_bytes(out, "name", x.name);
  if (x.state == job_state::running) {
    put_bytes(out, "process", x.process);
    return out;
  }
  put_bytes(out, x.state == job_state::done ? "result" : "value", x.value);
  if (x.state == job_state::done)
    return out;
  out["priority"] = x.priority;
  out["attempts"] = x.attempts;
  if (x.state == job_state::failed)
    put_bytes(out, "why", x.why);
  else
    out["due_ms"] = x.due_ms;
  if (x.failed_ms != 0) {
    out["failed_ms"] = x.failed_ms;
    out["crashes"] = x.crashes;
    put_bytes(out, "cause", x.cause);
  }
  return out;
}

std::string text_of_jobs(job_state which, const std::vector<job_info>& jobs) {
  std::vector<std::vector<std::string>> rows{heading_of(which)};
  for (const auto& each : jobs)
    rows.push_back(cells_of(each));
  return lines_of(rows);
}

json_object object_of(const schedule_info& x) {
  json_object out;
  put_bytes(out, "name", x.name);
  out["rule"] = x.rule;
  out["next_ms"] = x.next_ms;
  put_bytes(out, "value", x.value);
  out["priority"] = x.priority;
  out["all_missed"] = x.all_missed;
  out["skip_overlap"] = x.skip_overlap;
  return out;
}

std::string text_of_schedules(const std::vector<schedule_info>& all) {
  std::vector<std::vector<std::string>> rows{{"NAME", "NEXT", "PRIORITY", "RULE", "VALUE"}};
  for (const auto& each : all)
    rows.push_back({rest_of_line(each.name), time_text(each.next_ms), std::to_string(each.priority),
                    rest_of_line(each.rule), shortened(each.value)});
  return lines_of(rows);
}

json_object object_of(const queue_info& x) {
  json_object out;
  put_bytes(out, "name", x.name);
  out["ready"] = x.ready;
  out["delayed"] = x.delayed;
  out["running"] = x.running;
  out["failed"] = x.failed;
  out["schedules"] = x.schedules;
  out["workers"] = x.workers;
  out["oldest_ready_ms"] = x.oldest_ready.count();
  out["paused"] = x.paused;
  put_bytes(out, "problem", x.problem);
  return out;
}

std::string text_of_queues(const std::vector<queue_info>& all) {
  std::vector<std::vector<std::string>> rows{
    {"NAME", "STATE", "READY", "OLDEST", "DELAYED", "RUNNING", "FAILED", "WORKERS", "SCHEDULES"}};
  std::string problems;
  for (const auto& each : all) {
    const auto oldest_s = std::chrono::duration_cast<std::chrono::seconds>(each.oldest_ready);
    rows.push_back(
      {rest_of_line(each.name), each.paused ? "paused" : "active", std::to_string(each.ready),
       each.ready == 0 ? "-" : std::to_string(oldest_s.count()) + 's', std::to_string(each.delayed),
       std::to_string(each.running), std::to_string(each.failed), std::to_string(each.workers),
       std::to_string(each.schedules)});
    if (!each.problem.empty())
      problems += rest_of_line(each.name) + ": " + printable(each.problem) + '\n';
  }
  return lines_of(rows) + problems;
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
