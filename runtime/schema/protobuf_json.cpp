#include "runtime/schema/protobuf_json.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/base/text/base64.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/schema/json_output.hpp"
#include "runtime/schema/protobuf_layout.hpp"
#include "runtime/schema/text_forms.hpp"

#include <charconv>
#include <cmath>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace quorate::durable::protobuf {

namespace {

using wire_values = std::vector<wire_value>;

/// The fields of one message.
struct parsed_message {
  std::map<std::uint64_t, wire_values> known;
  std::string unknown;

  bool parse(const layout& type, std::string_view in) {
    for (wire_field next; !in.empty();) {
      if (!take_field(in, next))
        return false;
      const auto& field = member_numbered(type, next.number);
      const auto wire = type_of(field).wire;
      const bool is_packed = field.kind == repeated_field && next.wire == wire_type::sized;
      if (!exists(field) || (field.is_absent && !mutated(mutant::types_removed_field_printed))
          || (next.wire != wire && !is_packed))
        append_field(unknown, next);
      else if (next.wire == wire)
        known[next.number].push_back(next.value);
      else
        for (auto packed = next.value.bytes; !packed.empty();)
          if (!take_value(packed, wire, known[next.number].emplace_back()))
            return false;
    }
    return true;
  }

  wire_value last(std::uint64_t number) const {
    const auto found = known.find(number);
    return found != known.end() ? found->second.back() : wire_value{};
  }
};

std::string integer_text(const field_type& type, std::uint64_t bits) {
  if (type.kind == value_kind::unsigned_integer)
    return std::to_string(bits);
  if (type.wire == wire_type::fixed32)
    return std::to_string(static_cast<std::int32_t>(bits));
  if (type.kind == value_kind::zigzag_integer)
    bits = (bits & 1) != 0 ? ~(bits >> 1) : bits >> 1;
  return std::to_string(static_cast<std::int64_t>(bits));
}

template <class Real, class Bits>
std::string real_text(Bits bits) {
  Real value{};
  std::memcpy(&value, &bits, sizeof value);
  if (!std::isfinite(value))
    return std::isnan(value) ? R"("NaN")" : value > 0 ? R"("Infinity")" : R"("-Infinity")";
  char digits[32];
  return {digits, std::to_chars(digits, digits + sizeof digits, value).ptr};
}

/// Returns the fraction of a second with 0, 3, 6 or 9 digits.
std::string fraction_text(std::int64_t nanos) {
  const std::size_t digits = nanos % 1'000'000 == 0 ? 3 : nanos % 1'000 == 0 ? 6 : 9;
  return nanos == 0 ? "" : '.' + std::to_string(1'000'000'000 + std::abs(nanos)).substr(1, digits);
}

/// Returns false unless the conversion can be reversed.
bool append_camel_case(std::string& out, std::string_view path) {
  bool follows_underscore = false;
  for (const char each : path) {
    if (follows_underscore ? each < 'a' || each > 'z' : each == ',' || (each >= 'A' && each <= 'Z'))
      return false;
    if (each != '_')
      out += follows_underscore ? static_cast<char>(each - 'a' + 'A') : each;
    follows_underscore = each == '_';
  }
  return !follows_underscore && !path.empty();
}

const char* problem_in(const layout& type, const parsed_message& message) {
  const auto shape = shape_of(type);
  if ((shape == json_shape::timestamp || shape == json_shape::duration)
      && !is_valid_time(shape, static_cast<std::int64_t>(message.last(1).bits),
                        static_cast<std::int64_t>(message.last(2).bits)))
    return "has a Timestamp or a Duration outside the range of its type.";
  if (const auto paths = message.known.find(1);
      shape == json_shape::field_mask && paths != message.known.end())
    for (const auto& path : paths->second)
      if (std::string ignored; !append_camel_case(ignored, path.bytes))
        return "has a FieldMask with a path that isn't in snake case.";
  if (shape == json_shape::value && real_text<double>(message.last(2).bits).front() == '"')
    return "has a Value that is infinite or NaN, which JSON can't express.";
  return nullptr;
}

// NOLINTBEGIN(misc-no-recursion): up to `depth_max`.

class message_printer {
public:
  message_printer(const layout& schema, json_form form)
    : schema_(&schema),
      packed_(schema),
      form_(form) {
    // nop
  }

  result<std::string> print_all(std::string_view bytes) {
    if (!print_message(type_at(*schema_, 0), bytes))
      return make_error(errc::invalid_argument, problem_);
    return std::move(out_);
  }

private:
  bool print_message(const layout& type, std::string_view bytes) {
    parsed_message message;
    if (depth_ > depth_max || !message.parse(type, bytes))
      return false;
    ++depth_;
    const bool is_printed = print_in_shape(type, message);
    --depth_;
    return is_printed;
  }

  bool print_in_shape(const layout& type, parsed_message& message) {
    const auto shape = shape_of(type);
    if (const auto* problem = problem_in(type, message)) {
      // An object can't stand for a `Value`, which may be any object.
      if (form_ == json_form::job || (form_ == json_form::exported && shape == json_shape::value))
        return fail(problem);
      if (shape != json_shape::value)
        return print_object(type, message);
    }
    switch (shape) {
    case json_shape::first_field:
      return print_field(member_numbered(type, 1), message.known[1]);
    case json_shape::timestamp:
    case json_shape::duration:
      return print_time(shape, static_cast<std::int64_t>(message.last(1).bits),
                        static_cast<std::int64_t>(message.last(2).bits));
    case json_shape::field_mask:
      return print_field_mask(message.known[1]);
    case json_shape::value:
      return print_dynamic_value(type, message);
    case json_shape::any:
      return message.known.empty() ? append("{}")
                                   : print_any(message.last(1).bytes, message.last(2).bytes);
    case json_shape::regular:
    case json_shape::null:
      break;
    }
    return print_object(type, message);
  }

  bool print_object(const layout& type, parsed_message& message) {
    if (form_ == json_form::api && !mutated(mutant::types_query_omits_defaults))
      for (const auto& field : type.members)
        if (!field.is_absent && !type_of(field).has_presence)
          message.known.try_emplace(field.number);
    append("{");
    for (const auto& [number, values] : message.known)
      if (!print_member(member_numbered(type, number), values, message.unknown))
        return false;
    if (!message.unknown.empty() && (form_ != json_form::api || !exists(type))) {
      append_name(unknown_fields_name);
      append_quoted(base::to_base64(message.unknown));
    }
    return append("}");
  }

  // -- fields

  /// An export keeps a field that has no JSON among the `unknown` fields.
  bool print_member(const layout& field, const wire_values& values, std::string& unknown) {
    const auto start = out_.size();
    const auto* const schema = schema_;
    if (append_name(name_of(field)) && print_field(field, values))
      return true;
    if (form_ != json_form::exported || out_.size() > json_bytes_max)
      return false;
    out_.resize(start);
    schema_ = schema;
    for (const auto& value : values)
      append_field(unknown, {field.number, type_of(field).wire, value});
    return true;
  }

  bool print_field(const layout& field, const wire_values& values) {
    const auto type = type_of(field);
    if (field.kind == singular_field)
      return print_value(type, values.empty() ? wire_value{} : values.back());
    const bool is_map = field.kind == map_field;
    append(is_map ? "{" : "[");
    for (const auto& value : values) {
      append(&value == values.data() ? "" : ",");
      if (is_map ? !print_entry(type_at(*schema_, type.target), value.bytes)
                 : !print_value(type, value))
        return false;
    }
    return append(is_map ? "}" : "]");
  }

  bool print_entry(const layout& type, std::string_view bytes) {
    parsed_message entry;
    const auto key = type_of(member_numbered(type, 1));
    const auto key_start = out_.size();
    if (key.kind == value_kind::message || !entry.parse(type, bytes)
        || !print_value(key, entry.last(1)))
      return false;
    if (out_[key_start] != '"')
      out_.insert(key_start, 1, '"') += '"';
    return append(":") && print_value(type_of(member_numbered(type, 2)), entry.last(2));
  }

  bool print_value(const field_type& type, const wire_value& value) {
    if (out_.size() > json_bytes_max)
      return fail("is too large as JSON.");
    const auto& target = type_at(*schema_, type.target);
    switch (type.kind) {
    case value_kind::boolean:
      return append(value.bits != 0 ? "true" : "false");
    case value_kind::enumeration:
      if (const auto& named = member_numbered(target, value.bits & UINT32_MAX);
          exists(named)
          && static_cast<std::int64_t>(value.bits) == static_cast<std::int32_t>(value.bits))
        return has_null(target) ? append("null") : append_quoted(name_of(named));
      [[fallthrough]];
    case value_kind::signed_integer:
    case value_kind::zigzag_integer:
    case value_kind::unsigned_integer:
      return type.bits == 64 ? append_quoted(integer_text(type, value.bits))
                             : append(integer_text(type, value.bits));
    case value_kind::real:
      return append(type.bits == 64 ? real_text<double>(value.bits)
                                    : real_text<float>(static_cast<std::uint32_t>(value.bits)));
    case value_kind::string:
      return append_quoted(value.bytes);
    case value_kind::bytes:
      return append_quoted(base::to_base64(value.bytes));
    case value_kind::message:
      return print_message(target, value.bytes);
    case value_kind::unknown:
      break;
    }
    return false;
  }

  // -- well-known types

  bool print_time(json_shape shape, std::int64_t seconds, std::int64_t nanos) {
    if (shape == json_shape::duration)
      return append_quoted((seconds < 0 || nanos < 0 ? "-" : "") + std::to_string(std::abs(seconds))
                           + fraction_text(nanos) + 's');
    auto text = format_rfc3339(seconds * 1'000'000);
    return append_quoted(text.insert(text.size() - 1, fraction_text(nanos)));
  }

  bool print_field_mask(const wire_values& paths) {
    std::string text;
    for (const auto& path : paths) {
      text += text.empty() ? "" : ",";
      append_camel_case(text, path.bytes);
    }
    return append_quoted(text);
  }

  bool print_dynamic_value(const layout& type, const parsed_message& message) {
    if (message.known.empty())
      return append("null");
    const auto& [number, values] = *message.known.begin();
    return print_field(member_numbered(type, number), values);
  }

  /// Without the schema of the packed message, all its fields are unknown.
  bool print_any(std::string_view type_url, std::string_view bytes) {
    const auto* outer = std::exchange(schema_, &packed_.find(type_url));
    const auto& type = type_at(*schema_, 0);
    if (!append(R"({"@type":)") || !append_quoted(type_url))
      return false;
    const auto start = out_.size();
    if (!print_message(type, bytes))
      return false;
    if (shape_of(type) != json_shape::regular)
      out_.insert(start, R"(,"value":)") += '}';
    else // The packed fields join the enclosing object.
      out_.replace(start, 1, out_[start + 1] == '}' ? "" : ",");
    schema_ = outer;
    return true;
  }

  // -- output

  bool append(std::string_view text) {
    out_ += text;
    return true;
  }

  bool append_quoted(std::string_view text) {
    append_json_string(out_, text, form_ != json_form::api);
    return !is_exact(form_) || base::is_utf8(text)
           || fail("has a string that isn't UTF-8, which JSON requires. Use a bytes field.");
  }

  bool append_name(std::string_view name) {
    return append(out_.back() == '{' ? "" : ",") && append_quoted(name) && append(":");
  }

  bool fail(const char* problem) {
    problem_ = problem;
    return false;
  }

  const layout* schema_; ///< Changes within an `Any`.
  packed_schemas packed_;
  const json_form form_;
  std::size_t depth_ = 0;
  std::string out_;
  const char* problem_ = "isn't a valid protobuf message.";
};

// NOLINTEND(misc-no-recursion)

} // namespace

result<std::string> to_json(const layout& schema, std::string_view bytes, json_form form) {
  return message_printer{schema, form}.print_all(bytes);
}

bool may_have_problem(const layout& type) {
  const auto shape = shape_of(type);
  return shape == json_shape::timestamp || shape == json_shape::duration
         || shape == json_shape::field_mask || shape == json_shape::value;
}

const char* problem_of_well_known(const layout& type, std::string_view bytes) {
  parsed_message message;
  return may_have_problem(type) && message.parse(type, bytes) ? problem_in(type, message) : nullptr;
}

} // namespace quorate::durable::protobuf
