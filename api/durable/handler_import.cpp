// The part of `handler_table` that checks and writes imported states and rows.
#include "api/durable/call_tracer.hpp"
#include "api/durable/handler_context.hpp"
#include "api/durable/row_key_json.hpp"
#include "api/durable/value_import.hpp"
#include "platform/json_text.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/durable/operator/entity_digest.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/queues/transitions.hpp"

#include <algorithm>
#include <exception>

namespace quorate::api {

result<void> handler_table::import_row(const durable::imported_value& value,
                                       durable::row_map& rows) const {
  const auto invalid = [](std::string cause) {
    return make_error(errc::invalid_argument, std::move(cause));
  };
  const auto table = std::find_if(tables_.begin(), tables_.end(),
                                  [&](const used_table& x) { return x.name == value.table; });
  if (table == tables_.end())
    return invalid("The field 'table' names no table that the set uses.");
  const auto& check = program_.row_checks[static_cast<std::size_t>(table - tables_.begin())];
  const auto key_text = platform::read_json_body(value.row_key);
  const auto key = key_text ? row_key_from_json(table->key_layout, *key_text) : key_text.error();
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

durable::checked_parts handler_table::check_import(
  const durable::check_import_request& request) const {
  constexpr std::size_t cause_bytes_max = 1'000;
  durable::checked_parts out;
  for (const auto& part : request.parts) {
    durable::entity_content entity;
    for (const auto& value : part)
      if (const auto added = import_into(value, entity); !added) {
        out.bad_lines.push_back(value.line);
        out.causes.emplace_back(queues::truncate_utf8(added.error().message, cause_bytes_max));
      }
    out.digests.push_back(durable::entity_digest(entity.state.view(), entity.rows));
  }
  return out;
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
  for (const auto& value : request->values)
    if (!current.accept_as(durable::failure_kind::attempt, import_into(value, added)))
      return;
  const auto& rows = input.rows != nullptr ? input.rows->rows() : no_rows;
  durable::import_reply reply{durable::entity_digest(input.state.view(), rows),
                              durable::entity_digest(added.state.view(), added.rows)};
  reply.is_accepted = request->is_accepted(reply.found, reply.added);
  output.reply = durable::write_record(reply);
  output.passivates = !request->total; // An import of many entities would fill the cache.
  if (!reply.is_accepted || request->is_dry_run)
    return;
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
  output.report = describe_call(set_, input);
  output.report->log.push_back(
    input.caller
    + (!request->is_first ? " has added rows."
       : reply.found == 0
         ? " has created the entity."
         : " has replaced the entity, whose stamp was " + durable::write_stamp(reply.found) + '.'));
}

} // namespace quorate::api
