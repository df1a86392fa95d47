#include "api/durable/json_input.hpp"

#include "runtime/schema/conversion.hpp"
#include "runtime/schema/layout_json.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <map>
#include <vector>

namespace quorate::api {

namespace {

using json_value = nlohmann::json;
using durable::layout_cursor;
using durable::layout_kind;

constexpr std::size_t json_levels_max = 128;
constexpr std::size_t shown_name_bytes_max = 100;

/// Builds a document like `json_value::parse`, but bounds its nesting and its memory, and refuses a
/// key with two values.
class bounded_parser final : public nlohmann::json_sax<json_value> {
public:
  result<json_value> parse(std::string_view text) {
    if (!json_value::sax_parse(text, this))
      return make_error(errc::invalid_argument, "Invalid JSON: " + problem_ + '.');
    return std::move(root_);
  }

  bool null() override {
    return add(nullptr) != nullptr;
  }
  bool boolean(bool value) override {
    return add(value) != nullptr;
  }
  bool number_integer(number_integer_t value) override {
    return add(value) != nullptr;
  }
  bool number_unsigned(number_unsigned_t value) override {
    return add(value) != nullptr;
  }
  bool number_float(number_float_t value, const string_t&) override {
    return add(value) != nullptr;
  }
  bool string(string_t& value) override {
    return add(std::move(value)) != nullptr;
  }
  bool binary(binary_t&) override {
    return false;
  }
  bool start_object(std::size_t) override {
    return open(json_value::object());
  }
  bool key(string_t& name) override {
    if (open_.back()->contains(name))
      return fail("the field '" + name.substr(0, shown_name_bytes_max) + "' occurs twice");
    key_ = std::move(name);
    return true;
  }
  bool end_object() override {
    open_.pop_back();
    return true;
  }
  bool start_array(std::size_t) override {
    return open(json_value::array());
  }
  bool end_array() override {
    return end_object();
  }
  bool parse_error(std::size_t, const std::string&, const json_value::exception& cause) override {
    std::string_view text = cause.what(); // Without the exception's id and the quoted input.
    text = text.substr(0, std::min(text.find("; last read"), text.find(" parsing '")));
    return fail(std::string{text.substr(text.find("] ") + 2)});
  }

private:
  json_value* add(json_value value) {
    // Each value takes at least one byte of a message.
    if (++values_ > fields::durable_bytes_max)
      return fail("more than a million values"), nullptr;
    auto& place = open_.empty()               ? root_
                  : open_.back()->is_object() ? (*open_.back())[key_]
                                              : open_.back()->emplace_back();
    return &(place = std::move(value));
  }
  bool open(json_value container) {
    if (open_.size() == json_levels_max)
      return fail("more than 128 levels of nesting");
    return open_.emplace_back(add(std::move(container))) != nullptr;
  }
  bool fail(std::string problem) {
    problem_ = std::move(problem);
    return false;
  }

  json_value root_;
  std::vector<json_value*> open_;
  std::string key_;
  std::size_t values_ = 0;
  std::string problem_;
};

/// Accepts `5`, `5.0`, `5e0` and `"5"`, but no number that may have been rounded.
template <class Integer>
std::optional<Integer> integer_in(const json_value& value) {
  constexpr double exact_max = 9'007'199'254'740'991.0;
  std::string text;
  if (value.is_string())
    text = value.get<std::string>();
  else if (value.is_number_unsigned())
    text = std::to_string(value.get<std::uint64_t>());
  else if (value.is_number_integer())
    text = std::to_string(value.get<std::int64_t>());
  else if (const auto real = value.is_number_float() ? value.get<double>() : 0.5;
           real == std::floor(real) && std::abs(real) <= exact_max)
    text = std::to_string(static_cast<std::int64_t>(real));
  Integer out{};
  const auto [end, code] = std::from_chars(text.data(), text.data() + text.size(), out);
  return code == std::errc{} && end == text.data() + text.size() ? std::optional{out}
                                                                 : std::nullopt;
}

// NOLINTBEGIN(misc-no-recursion): up to `json_levels_max`, plus the optionals of a layout.

class json_encoder {
public:
  json_encoder(const detail::type_description& type, json_source source)
    : type_(type),
      is_job_(source == json_source::job),
      out_(type.tag) {
    // nop
  }

  result<std::string> encode_all(const durable::layout& fields, const json_value& value) {
    if (encode(layout_cursor{fields}, value) && out_.size() <= fields::durable_bytes_max)
      return std::move(out_);
    if (problem_.empty())
      return make_error(errc::value_too_large, "A durable entity's message is limited to 1 MiB.");
    return make_error(is_job_ ? errc::malformed : errc::invalid_argument,
                      (path_.empty() ? "The JSON value " : "The field '" + path_ + "' ") + problem_
                        + '.');
  }

private:
  bool encode(const layout_cursor& type, const json_value& value) {
    switch (type->kind) {
    case layout_kind::boolean:
      return value.is_boolean() ? write(value.get<bool>()) : fail("must be true or false");
    case layout_kind::signed_byte:
    case layout_kind::signed_integer:
      return encode_integer<std::int8_t, std::int64_t>(type, value);
    case layout_kind::unsigned_byte:
    case layout_kind::unsigned_integer:
      return encode_integer<std::uint8_t, std::uint64_t>(type, value);
    case layout_kind::float32:
      return encode_real<float>(value);
    case layout_kind::float64:
      return encode_real<double>(value);
    case layout_kind::string:
      return value.is_string()           ? write(value.get_ref<const std::string&>())
             : value.is_number_integer() ? write(value.dump())
                                         : fail("must be a string");
    case layout_kind::optional:
      return write(!value.is_null()) && (value.is_null() || encode(type.member(0), value));
    case layout_kind::variant:
      return encode_variant(type, value);
    case layout_kind::container:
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

  template <class Byte, class Wide>
  bool encode_integer(const layout_cursor& type, const json_value& value) {
    const auto unused_bits = 64 - std::clamp<std::uint64_t>(type->number, 8, 64);
    const Wide highest = std::numeric_limits<Wide>::max() >> unused_bits;
    const Wide lowest = std::is_signed_v<Wide> ? ~highest : 0;
    auto number = integer_in<Wide>(value);
    if (!type->members.empty() && !(is_job_ && number)) {
      const auto& all = type->members;
      const auto* name = value.get_ptr<const std::string*>();
      const auto found = std::find_if(all.begin(), all.end(), [&](const durable::layout& x) {
        return number ? *number == static_cast<Wide>(x.number)
                      : name != nullptr && std::count(x.names.begin(), x.names.end(), *name) != 0;
      });
      if (found == all.end())
        return fail("must be one of " + names_in(type));
      number = static_cast<Wide>(found->number);
    }
    if (!number || *number < lowest || *number > highest)
      return fail("must be an integer from " + std::to_string(lowest) + " to "
                  + std::to_string(highest));
    return unused_bits == 56 ? write(static_cast<Byte>(*number)) : write(*number);
  }

  template <class Real>
  bool encode_real(const json_value& value) {
    const auto* text = value.get_ptr<const std::string*>();
    const auto parsed = text != nullptr && text->size() <= shown_name_bytes_max
                          ? json_value::parse(*text, nullptr, false)
                          : json_value{};
    const auto& number = parsed.is_number() ? parsed : value;
    if (!number.is_number())
      return fail("must be a number");
    const auto rounded = number.get<Real>();
    return std::isfinite(rounded) ? write(rounded) : fail("is too large for a 32-bit float");
  }

  bool encode_variant(const layout_cursor& type, const json_value& value) {
    for (std::size_t i = 0; i < type->members.size() && value.is_object() && value.size() == 1; ++i)
      if (const auto given = find_member(type, i, value); given != value.end())
        return write(std::uint64_t{i}) && (encode(type.member(i), *given) || within(given.key()));
    return fail("must be an object with one of the fields " + names_in(type));
  }

  bool encode_map(const layout_cursor& pair, const json_value& value) {
    if (!value.is_object())
      return fail("must be an object");
    if (!write(std::uint64_t{value.size()}))
      return false;
    for (auto next = value.begin(); next != value.end(); ++next)
      if (!encode(pair.member(0), next.key()) || !encode(pair.member(1), next.value()))
        return within(next.key());
    return true;
  }

  bool encode_array(const layout_cursor& type, const json_value& value) {
    const bool is_tuple = type->kind == layout_kind::tuple;
    if (!value.is_array() || (is_tuple && value.size() != type->members.size()))
      return fail(is_tuple
                    ? "must be an array of " + std::to_string(type->members.size()) + " elements"
                    : "must be an array");
    // An empty tuple is padded with a zero.
    if ((!is_tuple || value.empty()) && !write(std::uint64_t{value.size()}))
      return false;
    for (std::size_t i = 0; i < value.size(); ++i)
      if (!encode(type.member(is_tuple ? i : 0), value[i]))
        return within('[' + std::to_string(i) + ']');
    return true;
  }

  bool encode_struct(const layout_cursor& type, const json_value& value) {
    if (!value.is_object())
      return fail("must be an object");
    std::vector<const json_value*> given(type->members.size());
    for (std::size_t i = 0; i < given.size(); ++i)
      if (const auto found = find_member(type, i, value);
          found != value.end() && !(found->is_null() && is_null_absent(type->members[i].kind)))
        given[i] = &*found;
    // Next to a missing field, an unknown field may be that field under another name.
    if (!is_job_ || std::count(given.begin(), given.end(), nullptr) != 0)
      for (auto next = value.begin(); next != value.end(); ++next)
        if (!next->is_null() && std::count(given.begin(), given.end(), &*next) == 0)
          return fail(given.empty() ? "doesn't exist"
                                    : "doesn't exist; the fields are " + names_in(type))
                 || within(next.key());
    for (std::size_t i = 0; i < given.size(); ++i)
      if (given[i] == nullptr ? !write_default(type, i) : !encode(type.member(i), *given[i]))
        return within(durable::json_name_of(type, i));
    return !given.empty() || write(false); // The padding.
  }

  json_value::const_iterator find_member(const layout_cursor& type, std::size_t index,
                                         const json_value& object) const {
    auto found = object.find(durable::json_name_of(type, index));
    if (is_job_ && found == object.end())
      for (const auto& name : durable::json_aliases_of(type, index))
        if (found = object.find(name); found != object.end())
          break;
    return found;
  }

  /// JavaScript and release 0.5.0 write `null` for an infinity, which isn't the field's default.
  bool is_null_absent(layout_kind kind) const {
    return kind != layout_kind::optional
           && !(is_job_ && (kind == layout_kind::float32 || kind == layout_kind::float64));
  }

  bool write_default(const layout_cursor& type, std::size_t index) {
    const auto [known, is_new] = defaults_.try_emplace(type->detail);
    if (is_new)
      known->second = durable::default_fields(type, type_.defaults);
    if (index >= known->second.size())
      return fail("is missing");
    out_ += known->second[index];
    return out_.size() <= fields::durable_bytes_max;
  }

  template <class T>
  bool write(const T& value) {
    return fields::write(value, out_, fields::durable_bytes_max);
  }

  static std::string names_in(const layout_cursor& type) {
    std::string out;
    for (std::size_t i = 0; i < type->members.size(); ++i)
      out += (i == 0 ? "" : ", ") + durable::json_name_of(type, i);
    return out;
  }

  bool fail(std::string problem) {
    problem_ = std::move(problem);
    return false;
  }

  /// Prepends a step to the path of the field that has failed.
  bool within(const std::string& step) {
    path_.insert(0, step.substr(0, shown_name_bytes_max)
                      + (path_.empty() || path_.front() == '[' ? "" : "."));
    return false;
  }

  const detail::type_description& type_;
  const bool is_job_;
  std::map<std::string, std::vector<std::string>> defaults_; ///< By `layout::detail`.
  std::string out_;
  std::string problem_; ///< Empty after a failure: the value is too large.
  std::string path_;
};

// NOLINTEND(misc-no-recursion)

} // namespace

std::string_view trim_json(std::string_view text) {
  return text.substr(0, text.find_last_not_of(std::string_view{"\0 \t\r\n", 5}) + 1);
}

result<std::string> from_json(const detail::json_type& type, const durable::layout& fields,
                              std::string_view text, json_source source) {
  text = trim_json(text);
  if (text.find('\0') != text.npos) // The parser would ignore the rest.
    return make_error(errc::invalid_argument, "Invalid JSON: a zero byte; the text must be UTF-8.");
  const auto document = bounded_parser{}.parse(text.empty() ? "{}" : text);
  const auto encoded = document
                         ? json_encoder{*type.description, source}.encode_all(fields, *document)
                         : document.error();
  if (!encoded)
    return encoded.error();
  auto normal = type.normalize(*encoded);
  if (!normal)
    return make_error(source == json_source::job ? errc::malformed : errc::invalid_argument,
                      "A set or map has a duplicate element, or structs are nested too deeply.");
  return std::move(*normal);
}

} // namespace quorate::api
