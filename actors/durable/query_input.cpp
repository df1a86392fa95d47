#include "actors/durable/query_input.hpp"

#include "actors/durable/json_values.hpp"
#include "actors/durable/protobuf_input.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/schema/json_output.hpp"
#include "runtime/schema/layout_json.hpp"
#include "runtime/schema/protobuf_layout.hpp"
#include "runtime/schema/text_forms.hpp"

#include <map>
#include <optional>

namespace quorate::api {

namespace {

/// How a parameter spells a value.
enum class query_spelling : std::uint8_t {
  text, ///< JSON accepts a string for each scalar, except a boolean.
  time, ///< Text, or a number of milliseconds.
  json,
};

struct query_field {
  std::string name;
  query_spelling spelling = query_spelling::text;
  bool is_list = false; ///< Each occurrence of the parameter is an element.
};

query_spelling spelling_of(const durable::layout& type) {
  using kind = durable::layout_kind;
  const auto& value = type.kind == kind::optional && !type.members.empty() ? type.members.front()
                                                                           : type;
  if (durable::is_timestamp(value))
    return query_spelling::time;
  const bool is_text = durable::is_integer(value.kind) || value.kind == kind::float32
                       || value.kind == kind::float64
                       || (value.kind == kind::string && !is_raw_json(value)
                           && !is_protobuf(value));
  return is_text ? query_spelling::text : query_spelling::json;
}

query_field describe_struct_field(std::string name, const durable::layout_cursor& type) {
  if (type->kind == durable::layout_kind::container && !durable::is_json_object(type))
    return {std::move(name), spelling_of(*type.member(0)), true};
  return {std::move(name), spelling_of(*type)};
}

std::optional<query_field> find_struct_field(const durable::layout& message,
                                             const std::string& name) {
  const durable::layout_cursor root{message};
  for (std::size_t index = 0; index < message.members.size(); ++index)
    if (durable::json_name_of(root, index) == name) {
      const auto field = root.member(index);
      return field->kind == durable::layout_kind::optional
               ? describe_struct_field(name, field.member(0))
               : describe_struct_field(name, field);
    }
  return std::nullopt;
}

std::optional<query_field> find_protobuf_field(const durable::layout& schema,
                                               const std::string& name) {
  namespace proto = durable::protobuf;
  const auto* field = find_protobuf_member(proto::type_at(schema, 0), name);
  if (field == nullptr)
    return std::nullopt;
  auto type = proto::type_of(*field);
  const auto& target = proto::type_at(schema, type.target);
  const auto shape = proto::shape_of(target);
  if (shape == proto::json_shape::first_field)
    type = proto::type_of(proto::member_numbered(target, 1));
  const bool is_text = shape == proto::json_shape::timestamp || shape == proto::json_shape::duration
                       || shape == proto::json_shape::field_mask
                       || (type.kind != proto::value_kind::message
                           && type.kind != proto::value_kind::boolean);
  return query_field{proto::name_of(*field), is_text ? query_spelling::text : query_spelling::json,
                     field->kind == proto::repeated_field};
}

/// Returns the letters in lower case, the digits, and the bytes beyond ASCII.
std::string folded(std::string_view text) {
  std::string out;
  for (const char each : text)
    if (each >= 'A' && each <= 'Z')
      out += static_cast<char>(each - 'A' + 'a');
    else if ((each >= 'a' && each <= 'z') || (each >= '0' && each <= '9') || (each & 0x80) != 0)
      out += each;
  return out;
}

/// Ignoring `isLive` next to a field `is_live`, or `filter.name`, would give the caller wrong
/// events silently.
result<void> check_not_misspelled(const durable::layout& message, const std::string& parameter) {
  const auto& type = is_protobuf(message) ? durable::protobuf::type_at(message, 0) : message;
  const auto wanted = folded(parameter);
  const auto outer = folded(std::string_view{parameter}.substr(0, parameter.find_first_of(".[")));
  for (std::size_t index = 0; index < type.members.size(); ++index) {
    const auto name = is_protobuf(message)
                        ? durable::protobuf::name_of(type.members[index])
                        : durable::json_name_of(durable::layout_cursor{type}, index);
    if (folded(name) == wanted)
      return make_error(errc::invalid_argument,
                        "A parameter resembles the field '" + name + "'; spell it exactly so.");
    if (folded(name) == outer)
      return make_error(errc::invalid_argument, "A parameter names a part of the field '" + name
                                                  + "'; give the whole field as JSON text.");
  }
  return {};
}

/// Text that isn't JSON becomes a string, so that `from_json` says what the field needs.
std::string to_json_value(query_spelling spelling, const std::string& text) {
  if (spelling == query_spelling::json && (text == "True" || text == "False")) // From Python.
    return folded(text);
  const bool may_be_json = spelling == query_spelling::json
                           || (spelling == query_spelling::time
                               && parse_integer<std::int64_t>(text));
  std::string out;
  if (may_be_json && durable::append_json_value(out, text))
    return out;
  out.clear();
  durable::append_json_string(out, text);
  return out;
}

} // namespace

result<std::string> add_query_fields(const durable::layout& message, std::string_view object,
                                     const detail::query_parameters& query) {
  std::string out{object.substr(0, object.rfind('}'))};
  const auto add = [&out](const std::string& name, const std::string& value) {
    out += out == "{" ? "" : ",";
    durable::append_json_string(out, name);
    out.append(":").append(value);
  };
  std::map<std::string, std::string> lists;
  for (const auto& [name, text] : query) {
    const auto field = is_protobuf(message) ? find_protobuf_field(message, name)
                                            : find_struct_field(message, name);
    if (!field) {
      if (const auto ignorable = check_not_misspelled(message, name); !ignorable)
        return ignorable.error();
      continue;
    }
    if (!base::is_utf8(text))
      return make_error(errc::invalid_argument, std::string{base::field_error_start} + field->name
                                                  + "' isn't UTF-8 after percent-decoding.");
    const auto value = to_json_value(field->spelling, text);
    if (field->is_list) {
      auto& list = lists[field->name];
      list.append(list.empty() ? "[" : ",").append(value);
    } else {
      add(field->name, value);
    }
  }
  for (const auto& [name, list] : lists)
    add(name, list + ']');
  return out + '}';
}

} // namespace quorate::api
