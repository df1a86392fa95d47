#include "actors/durable/json_schema.hpp"

#include "actors/durable/json_input.hpp"
#include "platform/identifiers.hpp"
#include "runtime/schema/conversion.hpp"
#include "runtime/schema/layout_json.hpp"
#include "runtime/schema/protobuf_layout.hpp"
#include "runtime/schema/text_forms.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdint>
#include <map>

namespace quorate::api {

namespace {

using schema_object = nlohmann::ordered_json;
namespace proto = durable::protobuf;
using durable::layout_cursor;
using durable::layout_kind;

std::string schema_text(const schema_object& schema) {
  return schema.dump(-1, ' ', false, schema_object::error_handler_t::replace);
}

schema_object number_schema(const durable::layout& type) {
  if (type.kind == layout_kind::float32 || type.kind == layout_kind::float64)
    return {{"type", "number"}, {"format", type.kind == layout_kind::float32 ? "float" : "double"}};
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

/// In OpenAPI 3.0, `nullable` needs a `type` beside it.
schema_object nullable_schema(schema_object out) {
  if (!out.contains("type")) {
    const schema_object null{
      {"type", "object"}, {"nullable", true}, {"enum", schema_object::array({nullptr})}};
    return {{"anyOf", schema_object::array({std::move(out), null})}};
  }
  if (out.contains("enum") && !out.contains("nullable"))
    out["enum"].push_back(nullptr);
  out["nullable"] = true;
  return out;
}

schema_object protobuf_scalar_schema(const proto::field_type& type) {
  using kind = proto::value_kind;
  if (type.kind == kind::bytes)
    return {{"type", "string"}, {"format", "byte"}};
  if (type.kind == kind::string || type.kind == kind::boolean)
    return {{"type", type.kind == kind::string ? "string" : "boolean"}};
  if (type.kind != kind::real)
    return number_schema({type.kind == kind::unsigned_integer ? layout_kind::unsigned_integer
                                                              : layout_kind::signed_integer,
                          type.bits == 64 ? 64U : 32U});
  const schema_object special{{"type", "string"}, {"enum", {"NaN", "Infinity", "-Infinity"}}};
  const auto finite = number_schema(
    {type.bits == 64 ? layout_kind::float64 : layout_kind::float32});
  return {{"anyOf", schema_object::array({finite, special})}};
}

// NOLINTBEGIN(misc-no-recursion): up to `layout_depth_max`; each struct is described once.

class schema_writer {
public:
  /// Without `components`, structs are described in place, and a recursive struct as any object.
  schema_writer(const detail::type_description& root, bool is_reply,
                std::map<std::string, std::string>* components, bool is_lenient = false)
    : root_(root),
      is_reply_(is_reply),
      components_(components),
      is_lenient_(is_lenient) {
    // nop
  }

  std::string write_root() {
    const auto root = durable::parse_layout(root_.layout);
    return schema_text(write(layout_cursor{root}));
  }

private:
  schema_object write(const layout_cursor& type) {
    switch (type->kind) {
    case layout_kind::boolean:
      return {{"type", "boolean"}};
    case layout_kind::string:
      if (is_raw_json(*type))
        return schema_object::object();
      if (is_protobuf(*type))
        return write_protobuf_type(*type, 0);
      if (durable::is_blob(*type))
        return {{"type", "string"}, {"format", "byte"}};
      return {{"type", "string"}};
    case layout_kind::signed_byte:
    case layout_kind::unsigned_byte:
    case layout_kind::signed_integer:
    case layout_kind::unsigned_integer:
      return type->members.empty() ? write_number(*type) : write_enum(type);
    case layout_kind::float32:
    case layout_kind::float64: // A reply has null for an infinity or NaN.
      return is_reply_ ? nullable_schema(write_number(*type)) : write_number(*type);
    case layout_kind::optional:
      return nullable_schema(write(type.member(0)));
    case layout_kind::variant:
      return write_variant(type);
    case layout_kind::container:
      if (const auto element = type.member(0); durable::is_json_object(type))
        return {{"type", "object"}, {"additionalProperties", write(element.member(1))}};
      return {{"type", "array"}, {"items", write(type.member(0))}};
    case layout_kind::tuple:
      return write_tuple(type);
    case layout_kind::structure:
      return write_struct(type);
    case layout_kind::unknown: // No reply.
    case layout_kind::recursion:
    case layout_kind::enumerator:
      break;
    }
    return {{"type", "object"}};
  }

  schema_object write_number(const durable::layout& type) const {
    schema_object date_time{{"type", "string"}, {"format", "date-time"}};
    if (durable::is_timestamp(type))
      return date_time;
    auto out = number_schema(type);
    const auto unit = durable::unit_of(type);
    if (!unit)
      return out;
    out["description"] = (unit->is_time ? "A Unix time, in units of " : "A duration, in units of ")
                         + to_text(*unit) + '.';
    if (!unit->is_time || is_reply_)
      return out;
    return {{"anyOf", schema_object::array({std::move(date_time), std::move(out)})}};
  }

  /// A reply has the number of a value that has no name.
  schema_object write_enum(const layout_cursor& type) const {
    schema_object names{{"type", "string"}};
    for (std::size_t i = 0; i < type->members.size(); ++i)
      names["enum"].push_back(durable::json_name_of(type, i));
    if (!is_reply_)
      return names;
    return {{"anyOf", schema_object::array({std::move(names), number_schema(*type)})}};
  }

  schema_object write_variant(const layout_cursor& type) {
    schema_object out;
    for (std::size_t i = 0; i < type->members.size(); ++i)
      out["oneOf"].push_back(write_object(type, i, i + 1));
    return out;
  }

  schema_object write_tuple(const layout_cursor& type) {
    auto kinds = schema_object::array();
    for (std::size_t i = 0; i < type->members.size(); ++i)
      if (auto each = write(type.member(i));
          std::find(kinds.begin(), kinds.end(), each) == kinds.end())
        kinds.push_back(std::move(each));
    return {{"type", "array"},
            {"minItems", type->members.size()},
            {"maxItems", type->members.size()},
            {"items", kinds.empty()       ? schema_object::object()
                      : kinds.size() == 1 ? kinds.front()
                                          : schema_object{{"anyOf", kinds}}}};
  }

  schema_object write_struct(const layout_cursor& type) {
    return write_component(type->detail, std::string{declaration_of(root_, *type).name},
                           [&] { return write_object(type, 0, type->members.size()); });
  }

  template <class Describe>
  schema_object write_component(const std::string& id, const std::string& name, Describe describe) {
    const auto [known, is_new] = names_.try_emplace(id);
    if (components_ == nullptr) {
      if (!is_new)
        return {{"type", "object"}};
      auto out = describe();
      // Messages that all contain each other would have exponentially many paths.
      if (++inlined_count_ < inlined_structs_max)
        names_.erase(known);
      return out;
    }
    if (is_new) {
      known->second = reserve_name(name);
      (*components_)[known->second] = schema_text(describe());
    }
    return {{"$ref", "#/components/schemas/" + known->second}};
  }

  std::string reserve_name(const std::string& name) {
    return platform::add_identifier(*components_,
                                    (name.empty() ? "struct" : name) + (is_reply_ ? "" : "_input"));
  }

  /// Describes the members from `first` up to `end` as an object.
  schema_object write_object(const layout_cursor& type, std::size_t first, std::size_t end) {
    const bool is_struct = type->kind == layout_kind::structure;
    const auto defaults = is_struct && !is_reply_ ? durable::default_fields(type, root_.defaults)
                                                  : std::vector<std::string>{};
    schema_object out{{"type", "object"}, {"properties", schema_object::object()}};
    for (auto i = first; i < end; ++i) {
      const auto name = durable::json_name_of(type, i);
      auto member = write(type.member(i));
      if (i >= defaults.size() || is_required_field(root_, type, i))
        out["required"].push_back(name);
      else
        add_default(member, type->members[i], defaults[i]);
      out["properties"][name] = std::move(member);
    }
    if (is_closed())
      out["additionalProperties"] = false;
    return out;
  }

  /// Describes the default of a scalar, unless a request can't spell it. With the keyword
  /// `default`, openapi-typescript would make the field mandatory.
  static void add_default(schema_object& schema, const durable::layout& type,
                          const std::string& encoded) {
    if (!schema.contains("type") || schema["type"] == "object" || schema["type"] == "array")
      return;
    const auto text = durable::to_api_json(type, fields::tag_of<int>() + encoded).value_or("null");
    if (text == "null" || !fits_layout(type, text))
      return;
    const auto unit = schema.value("description", std::string{});
    schema["description"] = unit + (unit.empty() ? "" : " ") + "Default: " + text;
  }

  // -- protobuf

  schema_object write_protobuf_type(const durable::layout& schema, std::size_t index) {
    const auto& type = proto::type_at(schema, index);
    switch (proto::shape_of(type)) {
    case proto::json_shape::first_field:
      return write_protobuf_field(schema, proto::member_numbered(type, 1));
    case proto::json_shape::timestamp:
      return {{"type", "string"}, {"format", "date-time"}};
    case proto::json_shape::duration:
      return {{"type", "string"}, {"pattern", "^-?[0-9]+(\\.[0-9]{1,9})?s$"}};
    case proto::json_shape::field_mask:
      return {{"type", "string"}};
    case proto::json_shape::any:
      return {{"type", "object"}, {"additionalProperties", true}};
    case proto::json_shape::value:
    case proto::json_shape::null:
      return schema_object::object();
    case proto::json_shape::regular:
      break;
    }
    if (type.kind == proto::enum_type) {
      const durable::layout integer{layout_kind::signed_integer, 32, {}, type.members};
      return write_enum(layout_cursor{integer});
    }
    return write_component(proto::name_of(type), proto::name_of(type), [&] {
      schema_object out{{"type", "object"}, {"properties", schema_object::object()}};
      for (const auto& field : type.members)
        out["properties"][proto::name_of(field)] = write_protobuf_field(schema, field);
      if (is_closed())
        out["additionalProperties"] = false;
      return out;
    });
  }

  schema_object write_protobuf_field(const durable::layout& schema, const durable::layout& field) {
    const auto type = proto::type_of(field);
    const auto& target = proto::type_at(schema, type.target);
    if (field.kind == proto::map_field)
      return {
        {"type", "object"},
        {"additionalProperties", write_protobuf_field(schema, proto::member_numbered(target, 2))}};
    auto out = proto::exists(target) ? write_protobuf_type(schema, type.target)
                                     : protobuf_scalar_schema(type);
    if (field.kind == proto::repeated_field)
      return {{"type", "array"}, {"items", std::move(out)}};
    return out;
  }

  /// A later release may add fields to a reply.
  bool is_closed() const noexcept {
    return !is_reply_ && !is_lenient_;
  }

  static constexpr std::size_t inlined_structs_max = 1'000;

  const detail::type_description& root_;
  const bool is_reply_;
  std::map<std::string, std::string>* const components_;
  const bool is_lenient_;
  /// By `layout::detail` or protobuf name: the names of the components, or else the enclosing
  /// structs.
  std::map<std::string, std::string> names_;
  std::size_t inlined_count_ = 0;
};

// NOLINTEND(misc-no-recursion)

} // namespace

exposed_message describe_message(std::string name, const detail::type_description& message,
                                 const detail::type_description& reply, bool is_lenient) {
  exposed_message out{std::move(name),
                      schema_writer{message, false, nullptr, is_lenient}.write_root(),
                      schema_writer{reply, true, nullptr}.write_root()};
  out.request_reference = schema_writer{message, false, &out.components, is_lenient}.write_root();
  out.reply_reference = schema_writer{reply, true, &out.components}.write_root();
  return out;
}

} // namespace quorate::api
