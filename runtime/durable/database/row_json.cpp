#include "runtime/durable/database/row_json.hpp"

#include "runtime/durable/database/row_value.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/schema/layout_json.hpp"
#include "runtime/schema/stored_type.hpp"

namespace quorate::durable {

namespace {

constexpr std::size_t row_json_bytes_max = std::size_t{8} << 20;

} // namespace

void add_json(export_request& request) {
  std::map<std::string, std::optional<json_converter>> converters;
  for (auto& row : request.rows) {
    if (row.state.empty())
      continue;
    const auto state = state_in_row(row.state.view());
    const auto tag = split_tag(state);
    row.type = type_path(tag.type, tag.version);
    const auto [converter, is_new] = converters.try_emplace(row.type);
    if (const auto layout = request.layouts.find(row.type);
        is_new && layout != request.layouts.end())
      converter->second.emplace(layout->second);
    if (converter->second)
      row.json = to_database_json(converter->second->convert(state, json_form::api).value_or(""));
  }
}

std::string to_database_json(std::string json) {
  if (json.size() > row_json_bytes_max)
    return {};
  // Every backslash starts an escape of the form \uXXXX.
  constexpr std::string_view null_escape = "\\u0000";
  for (auto at = json.find(null_escape); at != json.npos; at = json.find(null_escape, at))
    json.replace(at, null_escape.size(), "\\ufffd");
  return json;
}

} // namespace quorate::durable
