#include "runtime/schema/protobuf_layout.hpp"

#include "runtime/base/decimal.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable::protobuf {

namespace {

constexpr field_type field_types[]{
  {"message", value_kind::message, wire_type::sized},
  {"string", value_kind::string, wire_type::sized},
  {"bytes", value_kind::bytes, wire_type::sized},
  {"bool", value_kind::boolean, wire_type::varint},
  {"enum", value_kind::enumeration, wire_type::varint, 32},
  {"int32", value_kind::signed_integer, wire_type::varint, 32},
  {"int64", value_kind::signed_integer, wire_type::varint, 64},
  {"uint32", value_kind::unsigned_integer, wire_type::varint, 32},
  {"uint64", value_kind::unsigned_integer, wire_type::varint, 64},
  {"sint32", value_kind::zigzag_integer, wire_type::varint, 32},
  {"sint64", value_kind::zigzag_integer, wire_type::varint, 64},
  {"fixed32", value_kind::unsigned_integer, wire_type::fixed32, 32},
  {"fixed64", value_kind::unsigned_integer, wire_type::fixed64, 64},
  {"sfixed32", value_kind::signed_integer, wire_type::fixed32, 32},
  {"sfixed64", value_kind::signed_integer, wire_type::fixed64, 64},
  {"float", value_kind::real, wire_type::fixed32, 32},
  {"double", value_kind::real, wire_type::fixed64, 64},
  {"group", value_kind::message, wire_type::group_start},
};

constexpr std::pair<std::string_view, json_shape> well_known_types[]{
  {"Timestamp", json_shape::timestamp},
  {"Duration", json_shape::duration},
  {"FieldMask", json_shape::field_mask},
  {"Any", json_shape::any},
  {"Value", json_shape::value},
  {"NullValue", json_shape::null},
  {"Struct", json_shape::first_field},
  {"ListValue", json_shape::first_field},
  {"BoolValue", json_shape::first_field},
  {"BytesValue", json_shape::first_field},
  {"DoubleValue", json_shape::first_field},
  {"FloatValue", json_shape::first_field},
  {"Int32Value", json_shape::first_field},
  {"Int64Value", json_shape::first_field},
  {"UInt32Value", json_shape::first_field},
  {"UInt64Value", json_shape::first_field},
  {"StringValue", json_shape::first_field},
};

const layout& missing() noexcept {
  static const layout unknown;
  return unknown;
}

/// Removes `mark` and the rest from `text`, and returns that rest.
std::string_view take_suffix(std::string_view& text, char mark) {
  const auto position = text.find(mark);
  const auto out = position == text.npos ? std::string_view{} : text.substr(position + 1);
  text = text.substr(0, position);
  return out;
}

} // namespace

field_type type_of(const layout& field) {
  std::string_view name = field.detail;
  const auto oneof = take_suffix(name, '@');
  const auto target = base::parse_decimal(take_suffix(name, '#'));
  const auto* found = std::find_if(std::begin(field_types), std::end(field_types),
                                   [name](const field_type& x) { return x.name == name; });
  auto out = found != std::end(field_types) ? *found : field_type{name};
  out.target = target.value_or(SIZE_MAX);
  out.oneof = oneof;
  if (!field.members.empty()) {
    const auto& attributes = field.members.front();
    out.has_attributes = true;
    out.has_presence = (attributes.number & 1) != 0;
    out.is_closed = (attributes.number & 2) != 0;
    out.default_text = attributes.detail;
  }
  return out;
}

std::string to_detail(const field_type& type) {
  return std::string{type.name} + (type.target == SIZE_MAX ? "" : '#' + std::to_string(type.target))
         + (type.oneof.empty() ? "" : '@' + std::string{type.oneof});
}

const layout& type_at(const layout& schema, std::size_t index) noexcept {
  return index < schema.members.size() ? schema.members[index] : missing();
}

const layout& member_numbered(const layout& type, std::uint64_t number) noexcept {
  const auto found = std::partition_point(type.members.begin(), type.members.end(),
                                          [number](const layout& x) { return x.number < number; });
  return found != type.members.end() && found->number == number ? *found : missing();
}

bool reserves_name_of(const layout& type, const layout& member) {
  const auto reserved = ' ' + type.detail + ' ';
  return std::any_of(member.names.begin(), member.names.end(), [&](const std::string& name) {
    return reserved.find(' ' + name + ' ') != reserved.npos;
  });
}

std::string name_of(const layout& member) {
  return member.names.empty() ? "" : unescape_member_name(member.names.back());
}

json_shape shape_of(const layout& type) {
  constexpr std::string_view package = "google.protobuf.";
  if (!type.names.empty() && type.names.back().rfind(package, 0) == 0)
    for (const auto& [name, shape] : well_known_types)
      if (std::string_view{type.names.back()}.substr(package.size()) == name)
        return shape;
  return json_shape::regular;
}

bool has_null(const layout& type) {
  const auto shape = shape_of(type);
  return shape == json_shape::value || shape == json_shape::null;
}

bool is_valid_time(json_shape shape, std::int64_t seconds, std::int64_t nanos) noexcept {
  constexpr std::int64_t start_of_year_1 = -62'135'596'800;
  constexpr std::int64_t start_of_year_10000 = 253'402'300'800;
  constexpr std::int64_t ten_thousand_years = 315'576'000'000;
  if (nanos <= -1'000'000'000 || nanos >= 1'000'000'000)
    return false;
  if (shape == json_shape::timestamp)
    return nanos >= 0 && seconds >= start_of_year_1 && seconds < start_of_year_10000;
  return (nanos >= 0 && seconds >= 0 && seconds <= ten_thousand_years)
         || (nanos <= 0 && seconds <= 0 && seconds >= -ten_thousand_years);
}

const layout& packed_schemas::find(std::string_view type_url) {
  const auto [known,
              is_new] = by_name_.try_emplace(std::string{type_url.substr(type_url.rfind('/') + 1)});
  if (is_new && find_layout_ != nullptr)
    known->second = parse_layout(find_layout_(known->first));
  return known->second;
}

} // namespace quorate::durable::protobuf
