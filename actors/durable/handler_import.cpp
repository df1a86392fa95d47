// The part of `handler_table` that checks and writes imported states, rows and timers.
#include "actors/durable/call_tracer.hpp"
#include "actors/durable/handler_context.hpp"
#include "actors/durable/json_values.hpp"
#include "actors/durable/row_key_json.hpp"
#include "actors/durable/value_import.hpp"
#include "actors/queues/zones.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/text/json_text.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/durable/operator/import_plan.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/queues/schedule_rule.hpp"
#include "runtime/queues/transitions.hpp"
#include "runtime/schema/layout_json.hpp"

#include <algorithm>
#include <exception>
#include <map>

namespace quorate::api {

namespace {

result<std::string> import_row_key(const std::string& key_layout, json_text text) {
  const auto escaped = escaped_in(text, durable::escaped_field_name);
  if (escaped.empty())
    return row_key_from_json(key_layout, text);
  return base64_in(escaped).value_or(""); // No table has an empty key.
}

/// Without a version, the type's name must be unique.
result<std::size_t> find_reminder_type(const std::vector<const detail::type_description*>& types,
                                       const durable::imported_value& message) {
  std::vector<std::size_t> found;
  for (std::size_t index = 0; index < types.size(); ++index)
    if (const auto tag = durable::split_tag(types[index]->tag);
        tag.type == message.type && tag.version == message.version.value_or(tag.version))
      found.push_back(index);
  if (found.size() == 1)
    return found.front();
  return make_error(errc::invalid_argument,
                    found.empty() ? "The set has no handler for this type and version of a message."
                                  : "The set handles several versions of this message. Add the "
                                    "field 'version'.");
}

} // namespace

result<void> handler_table::import_row(const durable::imported_value& value,
                                       durable::row_map& rows) const {
  const auto invalid = [](std::string cause) {
    return make_error(errc::invalid_argument, std::move(cause));
  };
  const auto table = std::find_if(tables_.begin(), tables_.end(),
                                  [&](const used_table& x) { return x.name == value.table; });
  const auto& dropped = program_.dropped_tables;
  if (std::count(dropped.begin(), dropped.end(), value.table) != 0)
    return {};
  if (table == tables_.end())
    return invalid("The field 'table' names no table that the set uses.");
  const auto& check = program_.row_checks[static_cast<std::size_t>(table - tables_.begin())];
  const auto key_text = base::read_json_body(value.row_key);
  const auto key = key_text ? import_row_key(table->key_layout, *key_text) : key_text.error();
  if (!key)
    return within_field("row_key", key.error());
  if (key->size() > limits::durable_row_key_bytes_max || !check.is_key(*key))
    return invalid("The field 'row_key' exceeds the range of the table's key type, or 1 KiB.");
  auto row = import_value(table->rows, check.row, value, "row");
  if (!row)
    return row.error();
  if (row->size() > limits::durable_row_bytes_max)
    return invalid("The field 'row' exceeds 512 KiB when it is stored.");
  if (!rows.emplace(table->prefix + *key, std::move(*row)).second)
    return invalid("The field 'row_key' repeats the key of an earlier row.");
  return {};
}

/// Adds a state or a row to `out`. A `codec` may throw.
result<void> handler_table::import_into(const durable::imported_value& value,
                                        durable::entity_content& out) const {
  try {
    if (!value.table.empty())
      return import_row(value, out.rows);
    auto state = import_value(states_, program_.written_state, value, "state");
    if (!state)
      return state.error();
    out.state = std::move(*state);
    return {};
  } catch (const std::exception& thrown) {
    return make_error(errc::invalid_argument,
                      std::string{"The value's type has thrown: "} + thrown.what());
  }
}

result<durable::delivery> handler_table::import_timer(const durable::imported_timer& timer,
                                                      const std::string& field) const {
  if (timer.name == durable::expiry_reminder)
    return durable::to_timer(timer, {});
  auto normalized = timer;
  if (!timer.cron.empty()) {
    const auto rule = queues::schedule_rule::parse(timer.cron, find_time_zone);
    if (!rule)
      return within_field(field + ".cron", rule.error());
    normalized.cron = rule->text();
  }
  const auto index = find_reminder_type(program_.messages, timer.message);
  if (!index)
    return within_field(field + ".type", index.error());
  auto message = import_message(current_types_, messages_.message(*index), timer.message.json);
  if (!message)
    return within_field(field + ".message", message.error());
  return durable::to_timer(normalized, std::move(*message));
}

/// Adds the timers to `out`, in the order of the part. A `codec` may throw.
result<void> handler_table::import_timers(const durable::import_part& part,
                                          durable::entity_content& out) const {
  try {
    for (const auto& each : part.timers) {
      auto timer = import_timer(each, "reminders[" + std::to_string(out.timers.size()) + ']');
      if (!timer)
        return timer.error();
      timer->delay_ms = limits::job_duration_ms_max; // The delay counts towards the limit.
      out.timers.push_back(std::move(*timer));
    }
  } catch (const std::exception& thrown) {
    return make_error(errc::invalid_argument,
                      std::string{"The type of a reminder's message has thrown: "} + thrown.what());
  }
  if (durable::write_entity_record(out.timers, {true}).size() > limits::durable_reminder_bytes_max)
    return make_error(errc::invalid_argument,
                      "The field 'reminders' exceeds 1 MiB when it is stored.");
  return {};
}

durable::checked_parts handler_table::check_import(
  const durable::check_import_request& request) const {
  constexpr std::size_t cause_bytes_max = 1'000;
  durable::checked_parts out;
  for (const auto& part : request.parts) {
    auto& checked = out.emplace_back();
    const auto check = [&checked](std::uint64_t line, const result<void>& added) {
      if (!added)
        checked.bad_lines.push_back(
          {line, std::string{base::truncate_utf8(added.error().message, cause_bytes_max)}});
    };
    durable::entity_content entity;
    for (const auto& value : part.values)
      check(value.line, import_into(value, entity));
    if (!part.timers.empty())
      check(part.timers.front().message.line, import_timers(part, entity));
    checked.digest = durable::stamp_of(entity);
    for (const auto& [key, row] : entity.rows)
      checked.row_bytes += key.size() + row.size();
  }
  return out;
}

/// Replaces each value that only differs in its bytes with the entity's own value. So an unedited
/// line is equal to its entity, also if another release has written that entity.
void handler_table::keep_equal_values(const durable::invocation& input,
                                      durable::entity_content& added) const {
  const auto keep = [this](const durable::stored_type& type, shared_bytes& value,
                           const shared_bytes& stored) {
    if (value != stored
        && have_same_export(*current_types_.last_read(type), value.view(), stored.view()))
      value = stored;
  };
  keep(states_.types().front(), added.state, input.state);
  for (auto& [key, row] : added.rows)
    for (const auto& table : tables_)
      if (input.rows != nullptr && key.rfind(table.prefix, 0) == 0)
        if (const auto stored = input.rows->rows().find(key); stored != input.rows->rows().end())
          keep(table.rows.types().front(), row, stored->second);
  std::map<std::string_view, const durable::delivery*> timers;
  for (const auto& stored : *input.reminders)
    timers.emplace(stored.reminder, &stored);
  for (auto& timer : added.timers) {
    const auto stored = timers.find(timer.reminder);
    auto content = timer.open();
    const auto index = messages_.find(content.content.view());
    if (stored == timers.end() || !index)
      continue;
    keep(messages_.message(*index), content.content, stored->second->open().content);
    timer.message = durable::is_repeating(timer) ? kv::write_envelope(std::move(content))
                                                 : std::move(content.content);
  }
}

void handler_table::run_import(durable_context::call& current) const {
  static const durable::row_map no_rows;
  const auto& input = current.input;
  auto& output = current.output;
  const auto request = durable::read_operator_request<durable::import_request>(
    input.message.view());
  if (!current.accept_as(durable::failure_kind::attempt, request))
    return;
  durable::entity_content added;
  for (const auto& value : request->part.values)
    if (!current.accept_as(durable::failure_kind::attempt, import_into(value, added)))
      return;
  if (!current.accept_as(durable::failure_kind::attempt, import_timers(request->part, added)))
    return;
  if (!request->total) // The digest of several parts doesn't depend on the entity.
    keep_equal_values(input, added);
  const auto& rows = input.rows != nullptr ? input.rows->rows() : no_rows;
  auto [reply,
        timer_changes] = durable::plan_import(*request,
                                              {durable::entity_digest(input.state.view(), rows),
                                               durable::timers_among(input.reminders->to_list())},
                                              added, input.wall_ms);
  output.reply = durable::write_record(reply);
  output.passivates = !request->total; // An import of many entities would fill the cache.
  if (reply.verdict != durable::import_verdict::accepted)
    return;
  if (request->is_dry_run)
    return request->is_first ? try_import_hooks(current, added.state) : void();
  output.reminders = std::move(timer_changes);
  if (request->is_first) {
    output.state = added.state;
    for (auto row = rows.begin(); row != rows.end();) {
      const auto table = kv::prefix_range(durable::table_prefix_in(row->first));
      current.rows.erase(table);
      row = rows.lower_bound(table.to);
    }
  }
  for (auto& [key, row] : added.rows)
    current.rows.put(key, std::move(row));
  if (request->is_first)
    run_import_hooks(current, *request);
  if (output.report == nullptr)
    output.report = describe_call(set_, input);
  output.report->log.push_back(
    input.caller
    + (!request->is_first ? " has added rows."
       : reply.found == 0
         ? " has created the entity."
         : " has replaced the entity, whose stamp was " + durable::write_stamp(reply.found) + '.'));
}

} // namespace quorate::api
