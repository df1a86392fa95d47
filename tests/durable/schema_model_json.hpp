// The JSON of the values in schema_model.hpp.
#pragma once

#include "tests/durable/schema_model.hpp"

#include <nlohmann/json.hpp>

#include <map>
#include <string>
#include <string_view>

namespace quorate::durable::schema_model {

// NOLINTBEGIN(misc-no-recursion): the schemas are a few levels deep.

using member_names = std::map<int, std::string>;

inline void collect_names(const schema_node& type, member_names& out) {
  out[type.id] = type.name;
  for (const auto& member : type.members)
    collect_names(member, out);
}

/// Returns the JSON that the manual describes, with all integers as strings.
inline nlohmann::json json_of(const schema_node& type, const model_value& value,
                              const member_names& names) {
  if (type.members.empty())
    return std::to_string(value.number / type.unit_ms);
  if (type.kind == 'e')
    return names.at(static_cast<int>(value.number));
  if (type.kind == 'O')
    return value.parts.empty() ? nullptr : json_of(type.members[0], value.parts.at(0), names);
  auto out = type.kind == 'L' ? nlohmann::json::array() : nlohmann::json::object();
  for (const auto& [key, part] : value.parts)
    if (type.kind == 'L')
      out.push_back(json_of(type.members[0], part, names));
    else if (type.kind == 'M')
      out[std::to_string(key)] = json_of(type.members[0], part, names);
    else
      out[names.at(key)] = json_of(type.members.at(index_of(type, key)), part, names);
  return out;
}

inline nlohmann::json parse_with_quoted_integers(std::string_view text) {
  return nlohmann::json::parse(text, [](int, nlohmann::json::parse_event_t, nlohmann::json& x) {
    if (x.is_number())
      x = x.dump();
    return true;
  });
}

// NOLINTEND(misc-no-recursion)

} // namespace quorate::durable::schema_model
