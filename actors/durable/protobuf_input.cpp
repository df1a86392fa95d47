#include "actors/durable/protobuf_input.hpp"

#include "runtime/schema/protobuf_layout.hpp"
#include "runtime/schema/text_forms.hpp"

#include <algorithm>
#include <cstring>
#include <limits>
#include <set>
#include <utility>

namespace quorate::api {

namespace {

namespace proto = durable::protobuf;

std::string protobuf_names_in(const durable::layout& type) {
  std::string out;
  for (const auto& member : type.members)
    out += (out.empty() ? "" : ", ") + proto::name_of(member);
  return out;
}

/// Removes the fraction of a second from `text`, and returns its nanoseconds.
std::optional<std::int64_t> take_nanoseconds(std::string& text) {
  const auto dot = text.find('.');
  if (dot == text.npos)
    return 0;
  auto digits = text.substr(dot + 1);
  digits.resize(std::min(digits.find_first_not_of("0123456789"), digits.size()));
  text.erase(dot, digits.size() + 1);
  if (digits.empty() || digits.size() > 9 || text.find_first_of("sZz+-", dot) != dot)
    return std::nullopt;
  digits.resize(9, '0');
  return parse_integer<std::int64_t>(digits);
}

/// Returns the value of an object's field, or an empty text.
json_text json_field_in(json_text object, std::string_view name) {
  base::json_parts parts{object};
  for (auto key = parts.next(); !key.empty(); key = parts.next())
    if (const auto value = parts.next(); string_in(key) == name)
      return value;
  return {};
}

/// Returns the number of the field of `google.protobuf.Value` that takes the value.
std::uint64_t dynamic_field_for(json_text value) {
  if (value == "true" || value == "false")
    return 4;
  return value == "null"         ? 1
         : is_json_string(value) ? 3
         : value.front() == '{'  ? 5
         : value.front() == '['  ? 6
                                 : 2;
}

// NOLINTBEGIN(misc-no-recursion): up to `proto::depth_max`.

class protobuf_encoder {
public:
  using layout = durable::layout;

  protobuf_encoder(const layout& schema, json_source source, json_problem& problem)
    : root_(schema),
      schema_(&schema),
      packed_(schema),
      is_job_(source == json_source::job),
      keeps_unknown_fields_(is_job_ || source == json_source::import),
      is_import_(source == json_source::import),
      is_lenient_(source == json_source::lenient_request),
      problem_(problem) {
    // nop
  }

  bool encode_message(const layout& type, json_text value, std::string& out) {
    if (depth_ > proto::depth_max)
      return problem_.set("is nested too deeply");
    ++depth_;
    const bool is_encoded = encode_in_shape(type, value, out);
    --depth_;
    return is_encoded;
  }

private:
  bool encode_in_shape(const layout& type, json_text value, std::string& out) {
    switch (const auto shape = proto::shape_of(type)) {
    case proto::json_shape::first_field:
      return encode_field(proto::member_numbered(type, 1), value, out);
    case proto::json_shape::timestamp:
    case proto::json_shape::duration:
    case proto::json_shape::field_mask:
      if (is_import_ && value.front() == '{') // An export of an invalid value.
        break;
      return shape == proto::json_shape::field_mask ? encode_field_mask(value, out)
                                                    : encode_time(shape, value, out);
    case proto::json_shape::value:
      return encode_field(proto::member_numbered(type, dynamic_field_for(value)), value, out);
    case proto::json_shape::any:
      return require_object(value) && encode_any(value, out);
    case proto::json_shape::regular:
    case proto::json_shape::null:
      break;
    }
    return require_object(value) && encode_object(type, value, out);
  }

  bool require_object(json_text value) {
    return value.front() == '{' || problem_.set("must be an object");
  }

  // -- fields

  /// Sorts the fields, because protobuf doesn't normalize the bytes within an `Any`.
  bool encode_object(const layout& type, json_text object, std::string& out) {
    std::map<const layout*, std::string> encoded;
    std::string unknown;
    std::set<std::string_view> oneofs;
    base::json_parts parts{object};
    for (auto key = parts.next(); !key.empty(); key = parts.next()) {
      const auto name = string_in(key);
      const auto value = parts.next();
      const auto* field = find_protobuf_member(type, name);
      if (value == "null"
            ? field == nullptr || is_null_absent(*field)
            : field != nullptr && field->kind == proto::singular_field && is_skipped(*field, value))
        continue;
      const auto oneof = field != nullptr ? proto::type_of(*field).oneof : "";
      const bool is_valid = field == nullptr            ? encode_unknown(type, name, value, unknown)
                            : encoded.count(field) != 0 ? problem_.set("occurs twice")
                            : !oneof.empty() && !oneofs.insert(oneof).second
                              ? problem_.set("is a second field of the oneof " + std::string{oneof})
                              : encode_field(*field, value, encoded[field]);
      if (!is_valid)
        return problem_.within(name);
    }
    // The last value of a field wins, and an operator's edit must win over the escaped value.
    out += is_import_ ? std::exchange(unknown, {}) : "";
    for (const auto& field : encoded)
      out += field.second;
    out += unknown;
    return true;
  }

  /// JavaScript writes `null` for NaN, which isn't a number's default. A lenient request, whose
  /// sender can't be changed, keeps protobuf's rule.
  bool is_null_absent(const layout& field) const {
    using kind = proto::value_kind;
    if (field.kind != proto::singular_field)
      return true;
    const auto type = proto::type_of(field);
    const bool is_number = type.kind == kind::signed_integer || type.kind == kind::zigzag_integer
                           || type.kind == kind::unsigned_integer || type.kind == kind::real;
    return is_number ? is_lenient_ || type.has_presence
                     : !proto::has_null(proto::type_at(*schema_, type.target));
  }

  /// A lenient request skips an enumerator that its sender has added, as protobuf's parser does.
  bool is_skipped(const layout& field, json_text value) const {
    const auto type = is_lenient_ ? proto::type_of(field) : proto::field_type{};
    return type.kind == proto::value_kind::enumeration && !find_enumerator(type, value)
           && (is_json_string(value) || integer_in<std::int32_t>(value));
  }

  bool encode_unknown(const layout& type, const std::string& name, json_text value,
                      std::string& out) {
    if (keeps_unknown_fields_ && name == proto::unknown_fields_name)
      return read_base64(value, out);
    if (is_lenient_ || (schema_ == &root_ ? is_job_ : name == "@type"))
      return true;
    return problem_.set(type.members.empty()
                          ? "doesn't exist"
                          : "doesn't exist; the fields are " + protobuf_names_in(type));
  }

  bool encode_field(const layout& field, json_text value, std::string& out) {
    if (field.kind == proto::map_field)
      return require_object(value) && encode_map(field, value, out);
    if (field.kind != proto::repeated_field)
      return encode_value(field, value, out);
    if (value.front() != '[')
      return problem_.set("must be an array");
    base::json_parts parts{value};
    std::size_t index = 0;
    for (auto element = parts.next(); !element.empty(); element = parts.next(), ++index)
      if (!is_skipped(field, element) && !encode_value(field, element, out))
        return problem_.within('[' + std::to_string(index) + ']');
    return true;
  }

  bool encode_map(const layout& field, json_text object, std::string& out) {
    const auto& entry = proto::type_at(*schema_, proto::type_of(field).target);
    std::map<std::string, std::string> entries;
    base::json_parts parts{object};
    for (auto key = parts.next(); !key.empty(); key = parts.next()) {
      const auto value = parts.next();
      if (is_skipped(proto::member_numbered(entry, 2), value))
        continue;
      std::string encoded;
      const bool is_valid = encode_value(proto::member_numbered(entry, 1), key, encoded)
                            && (entries.count(encoded) == 0 || problem_.set("occurs twice"))
                            && encode_value(proto::member_numbered(entry, 2), value,
                                            entries[encoded]);
      if (!is_valid)
        return problem_.within(string_in(key));
    }
    for (const auto& [key, value] : entries)
      append_sized(out, field.number, key + value);
    return true;
  }

  bool encode_value(const layout& field, json_text value, std::string& out) {
    const auto type = proto::type_of(field);
    std::uint64_t bits = 0;
    std::string bytes;
    if (!read_value(type, value, bits, bytes))
      return false;
    if (type.kind == proto::value_kind::zigzag_integer)
      bits = (bits >> 63) != 0 ? ~(bits << 1) : bits << 1;
    proto::append_field(out, {field.number, type.wire, {bits, bytes}});
    return true;
  }

  static void append_sized(std::string& out, std::uint64_t number, std::string_view bytes) {
    proto::append_field(out, {number, proto::wire_type::sized, {0, bytes}});
  }

  // -- values

  bool read_value(const proto::field_type& type, json_text value, std::uint64_t& bits,
                  std::string& bytes) {
    switch (type.kind) {
    case proto::value_kind::boolean: // The key of a map has quotes.
      bits = value == "true" || value == R"("true")" ? 1 : 0;
      return bits != 0 || value == "false" || value == R"("false")"
             || problem_.set("must be true or false");
    case proto::value_kind::signed_integer:
    case proto::value_kind::zigzag_integer:
      return type.bits == 64 ? read_integer<std::int64_t>(value, bits)
                             : read_integer<std::int32_t>(value, bits);
    case proto::value_kind::unsigned_integer:
      return type.bits == 64 ? read_integer<std::uint64_t>(value, bits)
                             : read_integer<std::uint32_t>(value, bits);
    case proto::value_kind::enumeration:
      return read_enumerator(type, value, bits);
    case proto::value_kind::real:
      return type.bits == 64 ? read_real<double, std::uint64_t>(value, bits)
                             : read_real<float, std::uint32_t>(value, bits);
    case proto::value_kind::string:
      return read_string(value, bytes);
    case proto::value_kind::bytes:
      return read_base64(value, bytes);
    case proto::value_kind::message:
      return encode_message(proto::type_at(*schema_, type.target), value, bytes);
    case proto::value_kind::unknown:
      break;
    }
    return problem_.set("has a type that JSON can't express");
  }

  template <class Integer>
  bool read_integer(json_text value, std::uint64_t& bits) {
    using range = std::numeric_limits<Integer>;
    const auto number = integer_in<Integer>(value);
    bits = static_cast<std::uint64_t>(number.value_or(0));
    return number
           || problem_.set("must be an integer from " + std::to_string(range::min()) + " to "
                           + std::to_string(range::max()));
  }

  /// An open enum takes any number.
  std::optional<std::int32_t> find_enumerator(const proto::field_type& field,
                                              json_text value) const {
    const auto& type = proto::type_at(*schema_, field.target);
    if (const auto* named = is_json_string(value) ? find_protobuf_member(type, string_in(value))
                                                  : nullptr)
      return static_cast<std::int32_t>(named->number);
    const auto number = integer_in<std::int32_t>(value);
    const bool is_known = number
                          && proto::exists(
                            proto::member_numbered(type, static_cast<std::uint32_t>(*number)));
    return is_known || !field.is_closed ? number : std::nullopt;
  }

  bool read_enumerator(const proto::field_type& field, json_text value, std::uint64_t& bits) {
    const auto& type = proto::type_at(*schema_, field.target);
    const auto number = find_enumerator(field, value);
    bits = static_cast<std::uint64_t>(number.value_or(0));
    return number || (value == "null" && proto::has_null(type))
           || problem_.set("must be one of " + protobuf_names_in(type));
  }

  template <class Real, class Bits>
  bool read_real(json_text value, std::uint64_t& bits) {
    auto real = std::numeric_limits<Real>::infinity();
    if (value == R"("NaN")") {
      real = std::numeric_limits<Real>::quiet_NaN();
    } else if (value != R"("Infinity")" && value != R"("-Infinity")") {
      real = static_cast<Real>(base::json_number_in(value).value_or(real));
      if (!std::isfinite(real))
        return problem_.set("must be a number in the range of its type");
    }
    if (value[is_json_string(value) ? 1 : 0] == '-') // Also for an infinity and for zero.
      real = -std::abs(real);
    Bits copy = 0;
    std::memcpy(&copy, &real, sizeof copy);
    bits = copy;
    return true;
  }

  bool read_string(json_text value, std::string& text) {
    if (!is_json_string(value))
      return problem_.set("must be a string");
    text = string_in(value);
    return true;
  }

  bool read_base64(json_text value, std::string& out) {
    const auto bytes = base64_in(value);
    if (!bytes)
      return problem_.set("must be base64 text");
    out += *bytes;
    return true;
  }

  // -- well-known types

  bool encode_time(proto::json_shape shape, json_text value, std::string& out) {
    const bool is_duration = shape == proto::json_shape::duration;
    auto text = is_json_string(value) ? string_in(value) : "";
    auto nanos = take_nanoseconds(text);
    const auto seconds = !is_duration ? durable::parse_rfc3339(text, {})
                         : !text.empty() && text.back() == 's'
                           ? parse_integer<std::int64_t>(text.substr(0, text.size() - 1))
                           : std::nullopt;
    if (nanos && text[0] == '-')
      nanos = -*nanos;
    if (!seconds || !nanos || !proto::is_valid_time(shape, *seconds, *nanos))
      return problem_.set(is_duration
                            ? "must be a duration in seconds, such as \"1.5s\""
                            : "must be RFC 3339 text with an offset, such as 2027-06-01T12:00:00Z");
    proto::append_field(out, {1, proto::wire_type::varint, {static_cast<std::uint64_t>(*seconds)}});
    proto::append_field(out, {2, proto::wire_type::varint, {static_cast<std::uint64_t>(*nanos)}});
    return true;
  }

  bool encode_field_mask(json_text value, std::string& out) {
    std::string text;
    if (!read_string(value, text))
      return false;
    std::string path;
    for (const char each : text + ',')
      if (each >= 'A' && each <= 'Z')
        path += {'_', static_cast<char>(each - 'A' + 'a')};
      else if (each != ',')
        path += each;
      else if (!path.empty())
        append_sized(out, 1, std::exchange(path, {}));
    return true;
  }

  bool encode_any(json_text object, std::string& out) {
    const auto field_count = base::json_parts{object}.count() / 2;
    if (field_count == 0)
      return true;
    std::string type_url;
    if (const auto given = json_field_in(object, "@type");
        given.empty() || !read_string(given, type_url))
      return problem_.set("must be the URL of a message type") || problem_.within("@type");
    const auto* outer = std::exchange(schema_, &packed_.find(type_url));
    const auto& type = proto::type_at(*schema_, 0);
    // The sender of such a job lacks the packed type, or has an empty message.
    const bool is_opaque = keeps_unknown_fields_
                           && field_count
                                == (json_field_in(object, proto::unknown_fields_name).empty() ? 1U
                                                                                              : 2U);
    if (!is_opaque && !proto::exists(type))
      return problem_.set("names a message that this process lacks") || problem_.within("@type");
    std::string bytes;
    if (is_opaque || proto::shape_of(type) == proto::json_shape::regular) {
      if (!encode_object(type, object, bytes))
        return false;
    } else if (const auto content = json_field_in(object, "value");
               content.empty() || field_count != 2) {
      return problem_.set("must have exactly the fields @type and value");
    } else if (!encode_message(type, content, bytes)) {
      return problem_.within("value");
    }
    schema_ = outer;
    append_sized(out, 1, type_url);
    append_sized(out, 2, bytes);
    return true;
  }

  const layout& root_;
  const layout* schema_; ///< Differs from `root_` within an `Any`.
  proto::packed_schemas packed_;
  const bool is_job_;
  const bool keeps_unknown_fields_;
  const bool is_import_;
  const bool is_lenient_;
  json_problem& problem_;
  std::size_t depth_ = 0;
};

// NOLINTEND(misc-no-recursion)

} // namespace

const durable::layout* find_protobuf_member(const durable::layout& type, const std::string& name) {
  const auto escaped = detail::escape_member_name(name);
  const auto rank = [&escaped](const durable::layout& x) {
    return std::pair{!x.is_absent, x.names.back() == escaped};
  };
  const durable::layout* out = nullptr;
  for (const auto& member : type.members)
    if (std::count(member.names.begin(), member.names.end(), escaped) != 0
        && (out == nullptr || rank(member) >= rank(*out)))
      out = &member;
  return out;
}

std::optional<std::string> protobuf_from_json(const durable::layout& schema, json_text value,
                                              json_source source, json_problem& problem) {
  std::string out;
  if (!protobuf_encoder{schema, source, problem}.encode_message(proto::type_at(schema, 0), value,
                                                                out))
    return std::nullopt;
  return out;
}

} // namespace quorate::api
