// Refusals and postponements are failures whose text starts with a mark. So they need no feature
// level: an older leader records an ordinary failure, and older clients show a readable text.
//
// Thread safety: functions without shared state.
#pragma once

#include "messages/queue.hpp"
#include "runtime/base/decimal.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::queues {

/// Precedes the reason in a `rejected` outcome, and in the stored result of the refused job.
inline constexpr std::string_view refusal_mark = "(refused by its worker) ";
/// Precedes the cause in a `failed` outcome, and in the job's details.
inline constexpr std::string_view postponement_mark = "(postponed by its worker) ";
/// Enclose the delay that a worker requests, after the `postponement_mark`.
inline constexpr std::string_view delay_start_mark = "(for ";
inline constexpr std::string_view delay_end_mark = " ms) ";

inline bool has_mark(std::string_view text, std::string_view mark) noexcept {
  return text.substr(0, mark.size()) == mark;
}

inline std::string_view without_mark(std::string_view text, std::string_view mark) noexcept {
  return text.substr(has_mark(text, mark) ? mark.size() : 0);
}

/// Returns the delay in the text of a postponement, if its worker has requested a delay.
inline std::optional<std::uint64_t> requested_delay_ms(std::string_view text) {
  text = without_mark(text, postponement_mark);
  if (!has_mark(text, delay_start_mark))
    return std::nullopt;
  text.remove_prefix(delay_start_mark.size());
  return base::parse_decimal(text.substr(0, text.find(delay_end_mark)));
}

inline std::string postponement_text(std::string_view cause,
                                     std::optional<std::uint64_t> delay_ms) {
  std::string out{postponement_mark};
  if (delay_ms)
    out.append(delay_start_mark).append(std::to_string(*delay_ms)).append(delay_end_mark);
  else if (has_mark(cause, delay_start_mark)) // A cause can't request a delay.
    out += ' ';
  return out.append(cause);
}

inline bool is_refusal(const kv::attempt_result& x) noexcept {
  return x.outcome == kv::attempt_outcome::rejected
         && has_mark(x.output_or_error.view(), refusal_mark);
}

inline bool is_postponement(const kv::attempt_result& x) noexcept {
  return x.outcome == kv::attempt_outcome::failed
         && has_mark(x.output_or_error.view(), postponement_mark);
}

/// Returns whether the job is done after this outcome.
inline bool completes_job(const kv::attempt_result& x) noexcept {
  return x.outcome == kv::attempt_outcome::done || is_refusal(x);
}

} // namespace quorate::queues
