#include "actors/durable/entity_lines.hpp"
#include "actors/durable/row_key_json.hpp"
#include "runtime/base/text/base64.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/schema/json_output.hpp"
#include "runtime/schema/stored_type.hpp"
#include "runtime/schema/text_forms.hpp"

#include <algorithm>

namespace quorate::api {

namespace {

/// Appends a member with any bytes, in base64 unless they are UTF-8.
void append_name_member(std::string& out, const std::string& field, std::string_view bytes) {
  const bool is_text = base::is_utf8(bytes);
  out += '"' + field + "\":";
  durable::append_json_string(out, is_text ? std::string{bytes} : base::to_base64(bytes));
  if (!is_text)
    out += ",\"" + field + R"(_encoding":"base64")";
}

std::string due_time_json(const durable::delivery& timer) {
  constexpr std::uint64_t year_9999_ms = 253'370'764'800'000;
  const auto due_ms = std::min(durable::occurrence_ms(timer), year_9999_ms);
  return '"' + durable::format_rfc3339(static_cast<std::int64_t>(due_ms) * 1'000) + '"';
}

} // namespace

/// A newer release may have added a field since the layout was read, so a failure reads it again.
result<std::string> entity_line_writer::convert(std::string_view stored) {
  auto tag = durable::split_tag(stored);
  const std::pair type{std::move(tag.type), tag.version};
  if (const auto known = converters_.find(type); known != converters_.end())
    if (auto json = known->second.to_exported(stored); !durable::is_escaped_value(json))
      return json;
  const auto layout = layout_of_(stored);
  if (!layout)
    return layout.error();
  return converters_.insert_or_assign(type, durable::json_converter{*layout})
    .first->second.to_exported(stored);
}

result<void> entity_line_writer::append_value(std::string& out, const char* field,
                                              std::string_view stored) {
  constexpr std::size_t other_members_bytes_max = std::size_t{32} << 10;
  auto json = convert(stored);
  if (!json)
    return json.error();
  if (json->size() + other_members_bytes_max > entity_line_bytes_max)
    json = durable::escaped_json(durable::escaped_value_name, stored);
  const auto tag = durable::split_tag(stored);
  append_name_member(out += ',', "type", tag.type);
  out += ",\"version\":" + std::to_string(tag.version) + ",\"" + field + "\":" + *json;
  return {};
}

/// Writes `reminders` even if there are none, which tells an import to cancel those of its target.
result<void> entity_line_writer::append_timers(std::string& out,
                                               const durable::reminder_list& timers) {
  out += R"(,"reminders":[)";
  for (const auto& timer : timers) {
    if (timer.is_expiry())
      continue;
    const auto content = timer.open();
    append_name_member(out += out.back() == '[' ? "{" : ",{", "name", timer.reminder);
    out += R"(,"due":)" + due_time_json(timer);
    if (content.kind == kv::envelope_kind::periodic_reminder)
      out += R"(,"period_ms":)" + std::to_string(content.period_ms);
    if (content.kind == kv::envelope_kind::cron_reminder)
      durable::append_json_string(out += R"(,"cron":)", content.subject);
    if (const auto added = append_value(out, "message", content.content.view()); !added)
      return added;
    out += '}';
  }
  out += ']';
  if (const auto expiry = durable::find_reminder(timers, durable::expiry_reminder);
      expiry != timers.end())
    out += R"(,"expires":)" + due_time_json(*expiry);
  return {};
}

result<std::string> entity_line_writer::to_lines(const durable::entity_content& entity) {
  std::string start = "{";
  append_name_member(start, "key", entity.key);
  auto out = start + R"(,"stamp":")" + durable::write_stamp(durable::stamp_of(entity)) + '"';
  if (!entity.rows.empty())
    out += ",\"rows\":" + std::to_string(entity.rows.size());
  if (!entity.state.empty())
    if (const auto added = append_value(out, "state", entity.state.view()); !added)
      return added.error();
  if (const auto added = append_timers(out, entity.timers); !added)
    return added.error();
  out += "}\n";
  for (const auto& [key, row] : entity.rows) {
    const auto [table, encoded_key] = durable::split_row_key(key);
    const auto row_key = row_key_to_json(encoded_key, durable::json_form::job)
                           .value_or(
                             durable::escaped_json(durable::escaped_field_name, encoded_key));
    append_name_member(out += start + ',', "table", table);
    out += ",\"row_key\":" + row_key;
    if (const auto added = append_value(out, "row", row.view()); !added)
      return added.error();
    out += "}\n";
  }
  return out;
}

} // namespace quorate::api
