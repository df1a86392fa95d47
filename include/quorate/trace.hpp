// W3C trace context (https://www.w3.org/TR/trace-context/). Requests, messages, questions and jobs
// carry a `traceparent`, such as `00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01`, and
// with it a `tracestate`, such as `vendor=7`.
//
// Thread safety: values, and functions without shared state.
#pragma once

#include <quorate/export.hpp>
#include <quorate/result.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

inline constexpr std::size_t traceparent_size = 55;
inline constexpr std::size_t tracestate_size_max = 512;

/// Returns a header's value in the form of version 00, or an empty string if the value is invalid.
inline std::string parse_traceparent(std::string_view header) {
  constexpr std::string_view pattern = "xx-xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx-xxxxxxxxxxxxxxxx-xx";
  if (header.size() < pattern.size())
    return {};
  for (std::size_t i = 0; i < pattern.size(); ++i) {
    const char c = header[i];
    if (pattern[i] == '-' ? c != '-' : (c < '0' || c > '9') && (c < 'a' || c > 'f'))
      return {};
  }
  const auto is_zero = [header](std::size_t start, std::size_t size) {
    return header.substr(start, size).find_first_not_of('0') == std::string_view::npos;
  };
  // A later version may append fields.
  const bool has_valid_end = header.size() == pattern.size()
                             || (!is_zero(0, 2) && header[pattern.size()] == '-');
  if (!has_valid_end || header.substr(0, 2) == "ff" || is_zero(3, 32) || is_zero(36, 16))
    return {};
  return "00" + std::string{header.substr(2, pattern.size() - 2)};
}

/// Returns the valid entries of a header's value, as many as fit into `tracestate_size_max`.
inline std::string parse_tracestate(std::string_view header) {
  std::string out;
  while (!header.empty()) {
    auto entry = header.substr(0, header.find(','));
    header.remove_prefix(std::min(header.size(), entry.size() + 1));
    entry.remove_prefix(std::min(entry.size(), entry.find_first_not_of(" \t")));
    entry = entry.substr(0, entry.find_last_not_of(" \t") + 1);
    const auto equals = entry.find('=');
    if (equals != 0 && equals != std::string_view::npos && equals + 1 != entry.size()
        && std::all_of(entry.begin(), entry.end(), [](char x) { return x >= ' ' && x <= '~'; })
        && out.size() + (out.empty() ? 0 : 1) + entry.size() <= tracestate_size_max)
      out.append(out.empty() ? "" : ",").append(entry);
  }
  return out;
}

/// Returns the 32 hex digits of the trace id, or nothing if `traceparent` is empty.
inline std::string_view trace_id_of(std::string_view traceparent) noexcept {
  return traceparent.size() == traceparent_size ? traceparent.substr(3, 32) : std::string_view{};
}

/// Returns the 16 hex digits of the span id, or nothing if `traceparent` is empty.
inline std::string_view span_id_of(std::string_view traceparent) noexcept {
  return traceparent.size() == traceparent_size ? traceparent.substr(36, 16) : std::string_view{};
}

/// A valid `traceparent`, or none. Unlike a string, it may be part of a `constexpr` value.
class stored_traceparent {
public:
  /// An invalid value clears the context.
  stored_traceparent& operator=(std::string_view header) {
    size_ = parse_traceparent(header).copy(text_.data(), text_.size());
    return *this;
  }

  constexpr std::string_view text() const noexcept {
    return {text_.data(), size_};
  }

private:
  std::array<char, traceparent_size> text_{};
  std::size_t size_ = 0;
};

/// Likewise the valid entries of a `tracestate`.
class stored_tracestate {
public:
  stored_tracestate& operator=(std::string_view header) {
    text_.fill('\0');
    parse_tracestate(header).copy(text_.data(), tracestate_size_max);
    return *this;
  }

  constexpr std::string_view text() const noexcept {
    return text_.data();
  }

private:
  std::array<char, tracestate_size_max + 1> text_{}; ///< Valid entries have no zero byte.
};

/// The cause of a durable entity's handler call.
enum class call_trigger : std::uint8_t { request, message, reply, reminder };

/// A handler call whose outcome is durable, with everything that a span needs.
struct committed_call {
  std::string set{};
  std::string key{};
  std::string message{}; ///< The name of the message, or for a reply that of its question.
  call_trigger trigger = call_trigger::request;
  /// The ids of this call, which its messages and jobs have as their parent.
  std::string traceparent{};
  std::string parent{}; ///< The caller's `traceparent`; empty if this call has started the trace.
  std::chrono::system_clock::time_point start{};
  std::chrono::nanoseconds handler_duration{};
  std::chrono::nanoseconds duration{}; ///< Until the commit was confirmed.
  error failure{};                     ///< A refusal, the handler's error, or `handler_failed`.
  std::vector<std::string> log{};      ///< The lines of `durable_context::log`.
  std::string tracestate{};
  std::string caller{}; ///< See `durable_context::caller`.
};

} // namespace quorate
