#include "service/durable/event_text.hpp"

#include "platform/json_text.hpp"
#include "service/service_client.hpp"
#include "web/ascii.hpp"

#include <algorithm>
#include <charconv>

namespace quorate::service {

namespace {

/// Below the read timeouts of common proxies.
constexpr std::uint64_t preferred_wait_seconds_max = 60;

/// Removes the text up to the first separator from `rest`, and returns it.
std::string_view take_until(std::string_view& rest, char separator) {
  const auto out = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(rest.size(), out.size() + 1));
  return out;
}

std::string_view without_blanks_and_quotes(std::string_view text) {
  constexpr std::string_view ignored = " \t\"";
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(ignored)));
  return text.substr(0, text.find_last_not_of(ignored) + 1);
}

std::optional<std::uint64_t> whole_number_in(std::string_view text) {
  text = without_blanks_and_quotes(text);
  std::uint64_t out = 0;
  const auto [end, code] = std::from_chars(text.data(), text.data() + text.size(), out);
  return code == std::errc{} && end == text.data() + text.size() ? std::optional{out}
                                                                 : std::nullopt;
}

} // namespace

std::optional<std::chrono::seconds> preferred_wait(std::string_view header) {
  while (!header.empty()) {
    auto preference = take_until(header, ',');
    preference = take_until(preference, ';');
    const auto name = without_blanks_and_quotes(take_until(preference, '='));
    if (const auto seconds = whole_number_in(preference);
        seconds && web::equals_ignoring_case(name, "wait"))
      return std::chrono::seconds{std::min(*seconds, preferred_wait_seconds_max)};
  }
  return std::nullopt;
}

result<std::uint64_t> first_cursor(std::string_view last_event_id, std::string_view query) {
  auto text = last_event_id;
  while (text.empty() && !query.empty())
    if (auto parameter = take_until(query, '&'); take_until(parameter, '=') == "cursor")
      text = parameter;
  if (const auto cursor = text.empty() ? 0 : whole_number_in(text))
    return *cursor;
  return make_error(errc::invalid_argument,
                    "Last-Event-ID, or the parameter 'cursor', must be the id of an event.");
}

result<event_batch> to_events(std::string_view json, std::uint64_t cursor) {
  if (json.substr(0, 1) != "[")
    return unordered_events_error();
  event_batch out{{}, cursor};
  platform::json_parts events{json};
  for (auto event = events.next(); !event.empty(); event = events.next()) {
    if (event.front() != '[')
      return unordered_events_error();
    platform::json_parts parts{event};
    const auto id = whole_number_in(parts.next());
    if (!id || *id <= out.last_cursor)
      return unordered_events_error();
    out.last_cursor = *id;
    out.text.append("id: ").append(std::to_string(*id)).append("\ndata: ");
    out.text.append(parts.next()).append("\n\n");
  }
  return out;
}

} // namespace quorate::service
