#include "service/durable/event_text.hpp"

#include "runtime/base/text/json_text.hpp"
#include "service/http/ascii.hpp"

#include <quorate/service/service_client.hpp>

#include <algorithm>
#include <charconv>

namespace quorate::service {

namespace {

using web::take_until;
using web::without_blanks_and_quotes;

/// Below the read timeouts of common proxies.
constexpr std::uint64_t preferred_wait_seconds_max = 60;

std::optional<std::uint64_t> whole_number_in(std::string_view text) {
  text = without_blanks_and_quotes(text);
  std::uint64_t out = 0;
  const auto [end, code] = std::from_chars(text.data(), text.data() + text.size(), out);
  return code == std::errc{} && end == text.data() + text.size() ? std::optional{out}
                                                                 : std::nullopt;
}

} // namespace

request_preferences read_preferences(std::string_view header) {
  request_preferences out;
  while (!header.empty()) {
    auto preference = take_until(header, ',');
    preference = take_until(preference, ';');
    const auto name = without_blanks_and_quotes(take_until(preference, '='));
    const auto number = whole_number_in(preference);
    if (number && !out.timeout && web::equals_ignoring_case(name, "wait"))
      out.timeout = std::chrono::seconds{std::min(*number, preferred_wait_seconds_max)};
    else if (preference.empty() && web::equals_ignoring_case(name, "allow-stale"))
      out.allows_stale = true;
  }
  return out;
}

result<stream_start> read_stream_start(std::string_view last_event_id, std::string_view query) {
  stream_start out;
  std::string resumed{last_event_id};
  std::string first;
  for (auto& [name, value] : web::parse_query(query))
    if (name != "cursor" && !web::equals_ignoring_case(name, "lastEventId"))
      out.fields.emplace_back(std::move(name), std::move(value));
    else if (auto& text = name == "cursor" ? first : resumed; text.empty())
      text = std::move(value);
  const auto& text = resumed.empty() ? first : resumed;
  const auto cursor = text.empty() ? 0 : whole_number_in(text);
  if (!cursor)
    return make_error(
      errc::invalid_argument,
      "Last-Event-ID, or the parameter 'lastEventId' or 'cursor', must be the id of an event.");
  out.cursor = *cursor;
  return out;
}

result<event_batch> to_events(std::string_view json, std::uint64_t cursor) {
  if (json.substr(0, 1) != "[")
    return unordered_events_error();
  event_batch out{{}, cursor};
  base::json_parts events{json};
  for (auto event = events.next(); !event.empty(); event = events.next()) {
    if (event.front() != '[')
      return unordered_events_error();
    base::json_parts parts{event};
    const auto id = whole_number_in(parts.next());
    if (!id || *id <= out.last_cursor)
      return unordered_events_error();
    out.last_cursor = *id;
    out.text.append("id: ").append(std::to_string(*id));
    if (const auto data = parts.next(); data != "null")
      out.text.append("\ndata: ").append(data);
    out.text.append("\n\n");
  }
  return out;
}

} // namespace quorate::service
