#include "runtime/queues/records.hpp"

#include "quorate/trace.hpp"
#include "runtime/queues/outcome_marks.hpp"

#include <algorithm>
#include <charconv>

namespace quorate::queues {

namespace {

constexpr std::string_view run_all_missed_flag = "all ";
constexpr std::string_view skip_overlap_flag = "skip ";
constexpr std::size_t position_radix = 16;

/// Returns the number of zeros that precede the number at the front of `text`.
std::size_t count_leading_zeros(std::string_view text) {
  const auto number = text.substr(0, text.find(' '));
  return number.empty() ? 0 : std::min(number.find_first_not_of('0'), number.size() - 1);
}

/// Removes a number and the following space from the front of `text`.
template <class Number>
bool consume_number(std::string_view& text, Number& number) {
  const auto* end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, number);
  if (read.ec != std::errc{} || read.ptr == end || *read.ptr != ' ')
    return false;
  text.remove_prefix(static_cast<std::size_t>(read.ptr - text.data()) + 1);
  return true;
}

bool consume_flag(std::string_view& text, std::string_view flag) {
  if (text.substr(0, flag.size()) != flag)
    return false;
  text.remove_prefix(flag.size());
  return true;
}

template <class... Numbers>
std::string join_numbers(Numbers... numbers) {
  std::string out;
  ((out += std::to_string(numbers), out += ' '), ...);
  return out;
}

} // namespace

std::string to_text(const job_record& job) {
  auto out = join_numbers(job.priority);
  if (job.is_answered)
    out.insert(job.priority < 0 ? 1 : 0, 1, '0');
  out.append(job.position / position_radix, '0').append(join_numbers(job.failed_attempts));
  out.append(job.position % position_radix, '0').append(join_numbers(job.due_ms));
  out += job.value;
  return out;
}

std::optional<job_record> parse_job_record(std::string_view text) {
  job_record out;
  out.is_answered = count_leading_zeros(without_mark(text, "-")) != 0;
  if (!consume_number(text, out.priority))
    return std::nullopt;
  const auto high_position = count_leading_zeros(text) * position_radix;
  if (!consume_number(text, out.failed_attempts))
    return std::nullopt;
  out.position = static_cast<std::uint8_t>(high_position + count_leading_zeros(text));
  if (!consume_number(text, out.due_ms))
    return std::nullopt;
  out.value = text;
  return out;
}

std::string dropped_form_of(std::string_view result) {
  return std::string{has_mark(result, refusal_mark) ? refusal_mark : ""}.append(dropped_result);
}

std::string to_text(const failed_job_record& failed) {
  return std::string{failed.error_summary.substr(0, failed.error_summary.find('\n'))} + '\n'
         + to_text(failed.job);
}

failed_job_record parse_failed_job_record(std::string_view text) {
  const auto line_end = std::min(text.find('\n'), text.size());
  const auto job = parse_job_record(text.substr(std::min(line_end + 1, text.size())));
  return {text.substr(0, line_end), job.value_or(job_record{})};
}

std::string to_text(const job_details& details) {
  std::string worker;
  if (!details.asker.empty())
    worker.append(1, '\0').append(join_numbers(details.asker.size())).append(details.asker);
  worker += details.worker;
  for (const auto header : {details.tracestate, details.traceparent})
    if (!header.empty())
      worker.append(1, '\0').append(header);
  auto out = join_numbers(details.timeout_ms, details.crashes, details.last_failure_ms,
                          details.expires_ms, worker.size());
  out.append(worker).append(details.failure_cause);
  return out;
}

job_details parse_job_details(std::string_view text) {
  job_details out;
  std::size_t worker_bytes = 0;
  if (!consume_number(text, out.timeout_ms) || !consume_number(text, out.crashes)
      || !consume_number(text, out.last_failure_ms) || !consume_number(text, out.expires_ms)
      || !consume_number(text, worker_bytes) || worker_bytes > text.size())
    return {};
  out.worker = text.substr(0, worker_bytes);
  out.failure_cause = text.substr(worker_bytes);
  if (!out.worker.empty() && out.worker.front() == '\0') {
    auto rest = out.worker.substr(1);
    if (std::size_t size = 0; consume_number(rest, size) && size <= rest.size()) {
      out.asker = rest.substr(0, size);
      out.worker = rest.substr(size);
    }
  }
  if (const auto end = out.worker.rfind('\0');
      end != std::string_view::npos && out.worker.size() - end == 1 + traceparent_size) {
    out.traceparent = out.worker.substr(end + 1);
    out.worker = out.worker.substr(0, end);
    if (const auto name_end = out.worker.rfind('\0');
        name_end != std::string_view::npos && out.worker.find('=', name_end) != out.worker.npos) {
      out.tracestate = out.worker.substr(name_end + 1);
      out.worker = out.worker.substr(0, name_end);
    }
  }
  return out;
}

std::string to_text(const schedule_record& schedule) {
  auto out = join_numbers(schedule.due_ms);
  if (schedule.runs_missed_occurrences)
    out += run_all_missed_flag;
  if (schedule.skips_overlapping_runs)
    out += skip_overlap_flag;
  out.append(schedule.rule).append("\n").append(join_numbers(schedule.priority));
  out += schedule.value;
  return out;
}

std::optional<schedule_record> parse_schedule_record(std::string_view text) {
  const auto line_end = text.find('\n');
  if (line_end == std::string_view::npos)
    return std::nullopt;
  schedule_record out;
  out.rule = text.substr(0, line_end);
  out.value = text.substr(line_end + 1);
  if (!consume_number(out.rule, out.due_ms) || !consume_number(out.value, out.priority))
    return std::nullopt;
  out.runs_missed_occurrences = consume_flag(out.rule, run_all_missed_flag);
  out.skips_overlapping_runs = consume_flag(out.rule, skip_overlap_flag);
  return out;
}

std::uint64_t parse_setting(std::string_view text) {
  std::uint64_t out = 0;
  const auto* end = text.data() + text.size();
  return std::from_chars(text.data(), end, out).ptr == end ? out : 0;
}

std::string scheduled_job_name(std::string_view schedule, std::uint64_t due_ms) {
  return std::string{schedule} + '@' + std::to_string(due_ms);
}

} // namespace quorate::queues
