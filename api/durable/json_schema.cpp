#include "api/durable/json_schema.hpp"

#include "runtime/schema/layout_json.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdint>

namespace quorate::api {

namespace {

using schema_object = nlohmann::ordered_json;
using durable::layout_kind;

schema_object integer_schema(const durable::layout& type) {
  if (!type.members.empty()) {
    schema_object out{{"type", "string"}};
    for (const auto& enumerator : type.members)
      out["enum"].push_back(enumerator.names.back());
    return out;
  }
  const bool is_signed = type.kind == layout_kind::signed_integer
                         || type.kind == layout_kind::signed_byte;
  if (type.number >= 64)
    return {{"type", "string"}, {"pattern", is_signed ? "^-?[0-9]+$" : "^[0-9]+$"}};
  const auto end = std::int64_t{1} << (type.number - (is_signed ? 1 : 0));
  return {{"type", "integer"},
          {"format", end > INT32_MAX + std::int64_t{1} ? "int64" : "int32"},
          {"minimum", is_signed ? -end : 0},
          {"maximum", end - 1}};
}

// NOLINTBEGIN(misc-no-recursion): up to `layout_depth_max`; recursive references aren't followed.

schema_object schema_of(const durable::layout& type, bool is_reply);

/// Describes the members from `first` up to `end` as an object.
schema_object object_schema(const durable::layout& type, std::size_t first, std::size_t end,
                            bool is_reply) {
  schema_object out{{"type", "object"}, {"properties", schema_object::object()}};
  for (auto i = first; i < end; ++i) {
    const auto name = durable::json_name_of(durable::layout_cursor{type}, i);
    out["properties"][name] = schema_of(type.members[i], is_reply);
    if (is_reply || type.kind == layout_kind::variant)
      out["required"].push_back(name);
  }
  if (!is_reply) // A later release may add fields to a reply.
    out["additionalProperties"] = false;
  return out;
}

schema_object tuple_schema(const durable::layout& type, bool is_reply) {
  auto kinds = schema_object::array();
  for (const auto& member : type.members)
    if (auto each = schema_of(member, is_reply);
        std::find(kinds.begin(), kinds.end(), each) == kinds.end())
      kinds.push_back(std::move(each));
  return {{"type", "array"},
          {"minItems", type.members.size()},
          {"maxItems", type.members.size()},
          {"items", kinds.empty()       ? schema_object::object()
                    : kinds.size() == 1 ? kinds.front()
                                        : schema_object{{"anyOf", kinds}}}};
}

schema_object schema_of(const durable::layout& type, bool is_reply) {
  schema_object out;
  switch (type.kind) {
  case layout_kind::boolean:
    return {{"type", "boolean"}};
  case layout_kind::string:
    return {{"type", "string"}};
  case layout_kind::signed_byte:
  case layout_kind::unsigned_byte:
  case layout_kind::signed_integer:
  case layout_kind::unsigned_integer:
    out = integer_schema(type);
    break;
  case layout_kind::float32:
  case layout_kind::float64:
    out = {{"type", "number"}, {"format", type.kind == layout_kind::float32 ? "float" : "double"}};
    break;
  case layout_kind::optional:
    out = schema_of(type.members.at(0), is_reply);
    out["nullable"] = true;
    if (out.contains("enum"))
      out["enum"].push_back(nullptr);
    return out;
  case layout_kind::variant:
    for (std::size_t i = 0; i < type.members.size(); ++i)
      out["oneOf"].push_back(object_schema(type, i, i + 1, is_reply));
    return out;
  case layout_kind::container:
    if (durable::is_json_object(durable::layout_cursor{type}))
      return {{"type", "object"},
              {"additionalProperties", schema_of(type.members.at(0).members.at(1), is_reply)}};
    return {{"type", "array"}, {"items", schema_of(type.members.at(0), is_reply)}};
  case layout_kind::tuple:
    return tuple_schema(type, is_reply);
  case layout_kind::structure:
    return object_schema(type, 0, type.members.size(), is_reply);
  case layout_kind::unknown: // No reply.
  case layout_kind::recursion:
  case layout_kind::enumerator:
    return {{"type", "object"}};
  }
  if (const bool is_time = type.detail.rfind('@', 0) == 0; !type.detail.empty())
    out["description"] = (is_time ? "A Unix time, in units of " : "A duration, in units of ")
                         + type.detail.substr(is_time ? 1 : 0) + " s.";
  return out;
}

// NOLINTEND(misc-no-recursion)

} // namespace

std::string json_schema_of(const durable::layout& type, bool is_reply) {
  return schema_of(type, is_reply).dump(-1, ' ', false, schema_object::error_handler_t::replace);
}

} // namespace quorate::api
