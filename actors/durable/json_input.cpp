#include "actors/durable/json_input.hpp"

#include "actors/durable/json_values.hpp"
#include "actors/durable/protobuf_input.hpp"
#include "runtime/base/text/json_text.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/schema/conversion.hpp"
#include "runtime/schema/json_output.hpp"
#include "runtime/schema/layout_json.hpp"
#include "runtime/schema/protobuf_layout.hpp"
#include "runtime/schema/text_forms.hpp"

#include <algorithm>
#include <cmath>
#include <limits>
#include <map>
#include <vector>

namespace quorate::api {

namespace {

using base::json_parts;
using durable::layout_cursor;
using durable::layout_kind;

/// Returns whether the count of a time is absurd in its unit, but plausible in milliseconds.
bool resembles_milliseconds(long double count, const durable::time_unit& unit) {
  const auto lowest = unit.milliseconds() < 1 ? 1e9L : 1e11L;
  return unit.is_time && unit.milliseconds() != 1 && std::abs(count) >= lowest
         && std::abs(count) < 1e13L;
}

/// Returns the enumerator with that name or number, or null.
const durable::layout* find_enumerator(const durable::layout& type, json_text value) {
  const auto number = integer_in<std::uint64_t>(value);
  const auto name = is_json_string(value) ? string_in(value) : "";
  for (const auto& each : type.members)
    if (number ? *number == each.number
               : std::count(each.names.begin(), each.names.end(), name) != 0)
      return &each;
  return nullptr;
}

/// Returns true if `key` is certainly the name of that field. Most objects have their fields in the
/// order of the declaration, so this saves decoding both names.
bool is_key_of(const durable::layout& type, std::size_t field, json_text key) {
  if (field >= type.members.size() || type.members[field].names.empty())
    return false;
  const auto name = key.substr(1, key.size() - 2);
  return name == type.members[field].names.back() && !name.contains('%');
}

/// A key of a JSON object, and the position of its encoding in the output.
struct map_key {
  json_text text;
  std::size_t offset = 0;
  std::size_t size = 0;
};

// NOLINTBEGIN(misc-no-recursion): up to `layout_depth_max`.

class json_encoder {
public:
  /// Without a `type`, a missing field is omitted from the result. A framed result has no tag.
  json_encoder(const detail::type_description* type, json_source source,
               durable::value_form form = durable::value_form::plain)
    : type_(type),
      source_(source),
      is_job_(source == json_source::job),
      is_import_(source == json_source::import),
      form_(form),
      writes_frames_(form == durable::value_form::framed),
      bytes_max_((writes_frames_ ? 2 : 1) * fields::durable_bytes_max),
      out_(type != nullptr && !writes_frames_ ? type->tag : "") {
    // nop
  }

  result<std::string> encode_all(const durable::layout& fields, std::string_view body) {
    const auto value = base::read_json_body(body, &index_);
    if (!value)
      return value.error();
    if (encode(layout_cursor{fields}, *value) && out_.size() <= bytes_max_)
      return std::move(out_);
    if (problem_.text.empty())
      return make_error(errc::value_too_large,
                        is_import_ ? "A durable entity's state is limited to 1 MiB."
                                   : "A durable entity's message is limited to 1 MiB.");
    return make_error(is_job_ ? errc::malformed : errc::invalid_argument,
                      (problem_.path.empty()
                         ? "The JSON value "
                         : std::string{base::field_error_start} + problem_.path + "' ")
                        + problem_.text + '.');
  }

private:
  bool encode(const layout_cursor& type, json_text value) {
    switch (type->kind) {
    case layout_kind::boolean:
      return value == "true" || value == "false" ? write(value == "true")
                                                 : fail("must be true or false");
    case layout_kind::signed_byte:
    case layout_kind::signed_integer:
      return durable::is_timestamp(*type) && !is_json_string(value)
               ? encode_unix_milliseconds(value)
               : encode_integer<std::int8_t, std::int64_t>(type, value);
    case layout_kind::unsigned_byte:
    case layout_kind::unsigned_integer:
      return encode_integer<std::uint8_t, std::uint64_t>(type, value);
    case layout_kind::float32:
      return encode_real<float>(type, value);
    case layout_kind::float64:
      return encode_real<double>(type, value);
    case layout_kind::string:
      return encode_text(*type, value);
    case layout_kind::optional:
      return is_unset(type.member(0), value) ? write(false)
                                             : write(true) && encode(type.member(0), value);
    case layout_kind::variant:
      return encode_variant(type, value);
    case layout_kind::container:
      if (const auto& element = *type.member(0); is_json_string(value)
                                                 && element.kind == layout_kind::unsigned_byte
                                                 && element.members.empty())
        return encode_bytes(value); // A string and a list of bytes have the same encoding.
      return durable::is_json_object(type) ? encode_map(type.member(0), value)
                                           : encode_array(type, value);
    case layout_kind::tuple:
      return encode_array(type, value);
    case layout_kind::structure:
      return encode_struct(type, value);
    case layout_kind::unknown:
    case layout_kind::recursion:
    case layout_kind::enumerator:
      break;
    }
    return fail("has a type that JSON can't express");
  }

  /// A lenient request leaves an optional enum empty, if its sender has added the enumerator.
  bool is_unset(const layout_cursor& type, json_text value) const {
    return value == "null"
           || (source_ == json_source::lenient_request && durable::is_integer(type->kind)
               && !type->members.empty() && find_enumerator(*type, value) == nullptr
               && (is_json_string(value) || integer_in<std::int64_t>(value)));
  }

  // -- scalars

  template <class Byte, class Wide>
  bool encode_integer(const layout_cursor& type, json_text value) {
    const auto unused_bits = 64 - std::clamp<std::uint64_t>(type->number, 8, 64);
    const Wide highest = std::numeric_limits<Wide>::max() >> unused_bits;
    const Wide lowest = std::is_signed_v<Wide> ? ~highest : 0;
    const auto unit = durable::unit_of(*type);
    auto number = integer_in<Wide>(value, unit && unit->milliseconds() <= 1 && !is_import_);
    if (unit && unit->is_time && (!number || durable::is_timestamp(*type))) {
      const auto count = is_json_string(value) ? durable::parse_rfc3339(string_in(value), *unit)
                                               : std::nullopt;
      number = count ? parse_integer<Wide>(std::to_string(*count)) : std::nullopt;
      if (!number || *number < lowest || *number > highest)
        return fail_time();
    } else if (unit && number && !check_count(static_cast<long double>(*number), *unit, value)) {
      return false;
    }
    if (!type->members.empty() && !((is_job_ || is_import_) && number)) {
      const auto* found = find_enumerator(*type, value);
      if (found == nullptr)
        return fail("must be one of " + names_in(type));
      number = static_cast<Wide>(found->number);
    }
    if (!number || *number < lowest || *number > highest)
      return fail("must be an integer from " + std::to_string(lowest) + " to "
                  + std::to_string(highest) + (unit ? ", in units of " + to_text(*unit) : ""));
    return unused_bits == 56 ? write(static_cast<Byte>(*number)) : write(*number);
  }

  /// A number for a `timestamp` is what JavaScript's `Date.now()` returns.
  bool encode_unix_milliseconds(json_text value) {
    const auto ms = base::json_number_in(value);
    if (!ms || std::abs(*ms) >= 1e14)
      return fail_time();
    if (is_import_ ? *ms != 0 && std::abs(*ms) < 1e10 : *ms >= 1e9 && *ms < 1e10)
      return fail("seems to be in seconds; send milliseconds, or RFC 3339 text");
    return write(static_cast<std::int64_t>(std::llround(static_cast<long double>(*ms) * 1'000)));
  }

  /// The jobs of C++ hosts, and exports, have their counts as strings, which may have any value.
  bool check_count(long double count, const durable::time_unit& unit, json_text value) {
    return !resembles_milliseconds(count, unit)
           || ((is_job_ || is_import_) && is_json_string(value))
           || fail("counts units of " + to_text(unit)
                   + " since 1970, but seems to be in another unit; send RFC 3339 text instead");
  }

  template <class Real>
  bool encode_real(const layout_cursor& type, json_text value) {
    auto number = base::json_number_in(value);
    if (const auto unit = durable::unit_of(*type);
        unit && number && !is_job_ && !check_count(*number, *unit, value))
      return false;
    else if (unit && unit->is_time && !number && is_json_string(value))
      if (const auto us = durable::parse_rfc3339(string_in(value), {1, 1'000'000}))
        number = static_cast<double>(static_cast<long double>(*us) / 1'000 / unit->milliseconds());
    if (!number)
      return fail("must be a number");
    const auto rounded = static_cast<Real>(*number);
    return std::isfinite(rounded) ? write(rounded) : fail("is too large for a 32-bit float");
  }

  bool encode_text(const durable::layout& type, json_text value) {
    if (is_raw_json(type))
      return write(durable::to_stored_json(value));
    if (!is_protobuf(type))
      return is_blob(type) ? encode_bytes(value) : encode_string(value);
    const auto bytes = protobuf_from_json(type, value, source_, problem_);
    return bytes && write(*bytes);
  }

  bool encode_string(json_text value) {
    if (is_json_string(value) && is_import_ && !base::is_utf8(base::decode_json_string(value)))
      return fail("has half of a surrogate pair");
    if (is_json_string(value) && !value.contains('\\')) // Saves a copy.
      return write(std::uint64_t{value.size() - 2})
             && out_.append(value, 1, value.size() - 2).size() <= bytes_max_;
    if (is_json_string(value))
      return write(string_in(value));
    return value.find_first_not_of("-0123456789") == value.npos ? write(std::string{value})
                                                                : fail("must be a string");
  }

  bool encode_bytes(json_text value) {
    const auto bytes = base64_in(value);
    return bytes ? write(*bytes) : fail("must be base64 text");
  }

  // -- arrays and objects

  bool encode_variant(const layout_cursor& type, json_text value) {
    if (value.front() == '{' && json_parts{value, &index_}.count() == 2) {
      json_parts parts{value, &index_};
      const auto name = string_in(parts.next());
      if (const auto index = find_member(type, name))
        return write(std::uint64_t{*index})
               && (encode(type.member(*index), parts.next()) || problem_.within(name));
    }
    return fail("must be an object with one of the fields " + names_in(type));
  }

  bool encode_map(const layout_cursor& pair, json_text value) {
    if (value.front() != '{')
      return fail("must be an object");
    json_parts parts{value, &index_};
    const auto start = out_.size();
    std::vector<map_key> keys;
    for (auto key = parts.next(); !key.empty(); key = parts.next()) {
      const auto offset = out_.size();
      const bool is_encoded = encode(pair.member(0), key);
      keys.push_back({key, offset, out_.size() - offset});
      if (!is_encoded || !encode(pair.member(1), parts.next()))
        return problem_.within(string_in(key));
    }
    return check_unique(keys) && insert_size(start, keys.size());
  }

  /// Compares the encoded keys, because `"1"` and `"01"` are the same integer.
  bool check_unique(std::vector<map_key>& keys) {
    const auto bytes_of = [this](const map_key& x) {
      return std::string_view{out_}.substr(x.offset, x.size);
    };
    std::ranges::sort(keys, {}, bytes_of);
    const auto repeated = std::ranges::adjacent_find(keys, {}, bytes_of);
    return repeated == keys.end() || fail("occurs twice")
           || problem_.within(string_in(repeated->text));
  }

  bool encode_array(const layout_cursor& type, json_text value) {
    const bool is_tuple = type->kind == layout_kind::tuple;
    if (value.front() != '['
        || (is_tuple && json_parts{value, &index_}.count() != type->members.size()))
      return fail(is_tuple
                    ? "must be an array of " + std::to_string(type->members.size()) + " elements"
                    : "must be an array");
    json_parts parts{value, &index_};
    const auto start = out_.size();
    std::size_t size = 0;
    for (auto element = parts.next(); !element.empty(); element = parts.next(), ++size)
      if (!encode(type.member(is_tuple ? size : 0), element))
        return problem_.within('[' + std::to_string(size) + ']');
    return (is_tuple && size != 0) || insert_size(start, size); // An empty tuple has a zero.
  }

  /// Writes a container's size before its elements, which saves a pass over the text.
  bool insert_size(std::size_t start, std::uint64_t size) {
    std::string bytes;
    return fields::write(size, bytes, bytes_max_) && out_.insert(start, bytes).size() <= bytes_max_;
  }

  bool encode_struct(const layout_cursor& type, json_text value) {
    std::vector<json_text> given(type->members.size());
    if (!collect_fields(type, value, given))
      return false;
    while (writes_frames_ && !given.empty() && given.back().empty()
           && type->members[given.size() - 1].is_absent)
      given.pop_back();
    const auto start = out_.size();
    for (std::size_t i = 0; i < given.size(); ++i)
      if (given[i].empty() ? !write_default(type, i) : !encode_field(type.member(i), given[i]))
        return problem_.within(durable::json_name_of(type, i));
    if (!writes_frames_)
      return !given.empty() || write(false); // The padding.
    const auto fields = out_.substr(start);
    out_.resize(start);
    return write(fields);
  }

  bool encode_field(const layout_cursor& type, json_text value) {
    const auto escaped = writes_frames_ ? escaped_in(value, durable::escaped_field_name) : "";
    if (escaped.empty())
      return encode(type, value);
    const auto bytes = base64_in(escaped);
    std::string_view rest = bytes ? std::string_view{*bytes} : "";
    if (!durable::skip_framed(type, rest) || !rest.empty())
      return fail("has an invalid escape");
    out_ += *bytes;
    return out_.size() <= bytes_max_;
  }

  /// Sets the value of each field that the object has.
  bool collect_fields(const layout_cursor& type, json_text object, std::vector<json_text>& given) {
    if (object.front() != '{')
      return fail("must be an object");
    std::optional<std::string> unknown;
    std::size_t expected = 0;
    json_parts parts{object, &index_};
    for (auto key = parts.next(); !key.empty(); key = parts.next()) {
      const auto value = parts.next();
      const auto index = is_key_of(*type, expected, key)
                           ? expected
                           : find_member(type, string_in(key), expected);
      expected = index.value_or(expected) + 1;
      if (!index && !unknown && (value != "null" || is_import_)
          && source_ != json_source::lenient_request)
        unknown = string_in(key);
      if (!index || (value == "null" && is_null_absent(type->members[*index])))
        continue;
      if (!given[*index].empty() && given[*index] != value)
        return fail("occurs twice, with different values") || problem_.within(string_in(key));
      given[*index] = value;
    }
    // Next to a missing field, an unknown field may be that field under another name.
    if (unknown && (!is_job_ || std::count(given.begin(), given.end(), json_text{}) != 0))
      return fail(given.empty() ? "doesn't exist"
                                : "doesn't exist; the fields are " + names_in(type))
             || problem_.within(*unknown);
    return true;
  }

  /// Returns the index of a field or an alternative, and searches from the index `first` on. A job
  /// or an export may also use a former name.
  std::optional<std::size_t> find_member(const layout_cursor& type, const std::string& name,
                                         std::size_t first = 0) const {
    for (std::size_t i = 0; i < type->members.size(); ++i)
      if (const auto index = (first + i) % type->members.size();
          durable::json_name_of(type, index) == name)
        return index;
    for (std::size_t i = 0; (is_job_ || is_import_) && i < type->members.size(); ++i)
      if (const auto aliases = durable::json_aliases_of(type, i);
          std::count(aliases.begin(), aliases.end(), name) != 0)
        return i;
    return std::nullopt;
  }

  /// JavaScript writes `null` for NaN, an infinity or an invalid date, which isn't the field's
  /// default.
  bool is_null_absent(const durable::layout& type) const {
    if (is_import_)
      return false;
    if (is_protobuf(type))
      return !durable::protobuf::has_null(type.members.front());
    const auto kind = type.kind;
    const bool is_number = kind == layout_kind::float32 || kind == layout_kind::float64
                           || (durable::is_integer(kind) && type.members.empty());
    return kind != layout_kind::optional && !is_raw_json(type) && !is_number;
  }

  bool write_default(const layout_cursor& type, std::size_t index) {
    if (type_ == nullptr)
      return true;
    const auto& field = type->members[index];
    if (writes_frames_ && field.is_absent) {
      out_ += field.default_value;
      return !field.default_value.empty() || fail("is missing");
    }
    const auto [known, is_new] = defaults_.try_emplace(type->detail);
    if (is_new)
      known->second = durable::default_fields(type, type_->defaults, form_);
    if (index >= known->second.size() || (!is_job_ && is_required_field(*type_, type, index)))
      return fail("is missing");
    // An export or a job may be older than the field, so the field has its first default.
    if (writes_frames_ && !field.default_value.empty())
      out_ += field.default_value;
    else if (const auto first = is_job_ ? durable::plain_default_of(type, index, type_->defaults)
                                        : std::nullopt)
      out_ += *first;
    else
      out_ += known->second[index];
    return out_.size() <= bytes_max_;
  }

  // -- output and errors

  template <class T>
  bool write(const T& value) {
    return fields::write(value, out_, bytes_max_);
  }

  static std::string names_in(const layout_cursor& type) {
    std::string out;
    for (std::size_t i = 0; i < type->members.size(); ++i)
      out += (i == 0 ? "" : ", ") + durable::json_name_of(type, i);
    return out;
  }

  bool fail(std::string problem) {
    return problem_.set(std::move(problem));
  }

  bool fail_time() {
    return fail(
      "must be a time in the range of its type, as RFC 3339 text with an offset, such as 2027-06-01T12:00:00Z");
  }

  const detail::type_description* const type_;
  const json_source source_;
  const bool is_job_;
  const bool is_import_;
  const durable::value_form form_;
  const bool writes_frames_;
  const std::size_t bytes_max_;
  std::map<std::string, std::vector<std::string>> defaults_; ///< By `layout::detail`.
  base::json_index index_;
  std::string out_;
  json_problem problem_; ///< Empty after a failure: the value is too large.
};

// NOLINTEND(misc-no-recursion)

} // namespace

result<std::string> from_json(const detail::json_type& type, const durable::layout& fields,
                              std::string_view text, json_source source) {
  auto encoded = json_encoder{type.description, source}.encode_all(fields, text);
  if (!encoded || type.normalize == nullptr)
    return encoded;
  auto normal = type.normalize(*encoded);
  if (!normal)
    return make_error(source == json_source::job ? errc::malformed : errc::invalid_argument,
                      normal.error().message);
  return normal;
}

result<std::string> from_exported_json(const detail::type_description& type,
                                       const durable::layout& recorded, std::string_view text) {
  return json_encoder{&type, json_source::import, durable::value_form::framed}.encode_all(recorded,
                                                                                          text);
}

bool fits_layout(const durable::layout& fields, std::string_view text) {
  return json_encoder{nullptr, json_source::request}.encode_all(fields, text).has_value();
}

bool is_field_error(const error& failure) {
  return failure.code == errc::invalid_argument
         && failure.message.rfind(base::field_error_start, 0) == 0;
}

detail::type_description::declaration declaration_of(const detail::type_description& root,
                                                     const durable::layout& type) {
  const auto index = parse_integer<std::size_t>(type.detail);
  return index && *index < root.structs.size() ? root.structs[*index]
                                               : detail::type_description::declaration{};
}

bool is_required_field(const detail::type_description& root, const durable::layout_cursor& type,
                       std::size_t index) {
  const auto& names = type->members[index].names;
  for (auto rest = declaration_of(root, *type).required; !rest.empty() && !names.empty();) {
    const auto end = std::min(rest.find_first_of(", "), rest.size());
    if (rest.substr(0, end) == names.back())
      return true;
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  return false;
}

} // namespace quorate::api
