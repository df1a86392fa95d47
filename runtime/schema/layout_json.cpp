#include "runtime/schema/layout_json.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/base/text/base64.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/schema/json_output.hpp"
#include "runtime/schema/protobuf_json.hpp"
#include "runtime/schema/stored_type.hpp"
#include "runtime/schema/text_forms.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>

namespace quorate::durable {

namespace {

std::string escape_start(std::string_view name) {
  return "{\"" + std::string{name} + "\":";
}

/// Returns whether an import would mistake the JSON for that escape.
bool resembles_escape(std::string_view name, std::string_view json) {
  return json.substr(0, 3) == "{\"@" && json.substr(0, name.size() + 4) == escape_start(name);
}

// NOLINTBEGIN(misc-no-recursion): up to `layout_depth_max`.

/// Prints a framed value.
class json_printer {
public:
  json_printer(std::string_view encoded, json_form form)
    : encoded_(encoded),
      in_(std::in_place, encoded),
      form_(form),
      is_for_api_(form == json_form::api || is_exact(form)),
      names_enumerators_(form != json_form::inspection),
      is_exact_(is_exact(form)) {
    // nop
  }

  std::optional<std::string> print_all(const layout& type) {
    return print(layout_cursor{type}) && in_->left() == 0 ? std::optional{std::move(out_)}
                                                          : std::nullopt;
  }

  /// Like `print_all`, but also prints the default of a field that the latest host lacks.
  std::optional<std::string> print_with_all_defaults(const layout& type) {
    prints_all_defaults_ = true;
    return print_all(type);
  }

  error failure() const {
    return make_error(errc::invalid_argument,
                      (path_.empty() ? "The value " : "The field '" + path_ + "' ")
                        + (problem_.empty() ? "has a type that JSON can't express." : problem_));
  }

private:
  /// Consumes at least one byte if it succeeds.
  bool print(const layout_cursor& type) {
    std::uint64_t number = 0;
    std::string text;
    if (out_.size() > json_bytes_max)
      return fail("is too large as JSON.");
    switch (type->kind) {
    case layout_kind::boolean:
      return in_->number(number) && append(number != 0 ? "true" : "false");
    case layout_kind::signed_byte:
      return print_integer<std::int8_t>(type);
    case layout_kind::unsigned_byte:
      return print_integer<std::uint8_t>(type);
    case layout_kind::signed_integer:
      return print_integer<std::int64_t>(type);
    case layout_kind::unsigned_integer:
      return print_integer<std::uint64_t>(type);
    case layout_kind::float32:
      return print_number<float>();
    case layout_kind::float64:
      return print_number<double>();
    case layout_kind::string:
      return in_->text(text) && print_text(*type, text);
    case layout_kind::optional:
      return in_->number(number) && (number == 0 ? append("null") : print_present(type.member(0)));
    case layout_kind::variant:
      return in_->number(number) && print_alternative(type, number);
    case layout_kind::container:
      if (is_for_api_ && is_json_object(type))
        return in_->number(number) && append("{") && print_entries(type.member(0), number)
               && append("}");
      return in_->number(number) && append("[") && print_elements(type.member(0), number)
             && append("]");
    case layout_kind::tuple:
      return append("[") && print_tuple(type) && append("]");
    case layout_kind::structure:
      return in_->number(number) && number <= in_->left() && append("{")
             && print_fields(type, position_in_value() + number) && append("}");
    case layout_kind::unknown:
    case layout_kind::recursion:
    case layout_kind::enumerator:
      break;
    }
    return false;
  }

  bool print_text(const layout& type, const std::string& text) {
    if (is_raw_json(type))
      return append_json_value(out_, text.empty() ? "null" : text) || fail("isn't valid JSON.");
    if (!is_protobuf(type))
      return append_quoted(is_blob(type) ? base::to_base64(text) : text);
    const auto json = protobuf::to_json(type, text, form_);
    return json ? append(json->c_str()) : fail(json.error().message);
  }

  bool print_present(const layout_cursor& type) {
    const auto start = out_.size();
    return print(type)
           && (!is_exact_ || out_.compare(start, out_.npos, "null") != 0
               || fail("has an empty optional within an optional, which JSON can't express."));
  }

  bool print_elements(const layout_cursor& element, std::uint64_t count) {
    for (std::uint64_t i = 0; i < count; ++i)
      if (!append(i == 0 ? "" : ",") || !print(element))
        return false;
    return true;
  }

  bool print_entries(const layout_cursor& pair, std::uint64_t count) {
    for (std::uint64_t i = 0; i < count; ++i) {
      append(i == 0 ? "" : ",");
      const auto key_start = out_.size();
      if (!print(pair.member(0)))
        return false;
      if (out_[key_start] != '"')
        out_.insert(key_start, 1, '"') += '"';
      if (!append(":") || !print(pair.member(1)))
        return false;
    }
    return true;
  }

  bool print_alternative(const layout_cursor& type, std::uint64_t index) {
    if (!is_for_api_ || index >= type->members.size())
      return print(type.member(index));
    return append("{") && append_quoted(json_name_of(type, index)) && append(":")
           && print(type.member(index)) && append("}");
  }

  bool print_tuple(const layout_cursor& type) {
    for (std::size_t i = 0; i < type->members.size(); ++i)
      if (!append(i == 0 ? "" : ",") || !print(type.member(i)))
        return false;
    char padding = 0;
    return !type->members.empty() || in_->raw(&padding, 1);
  }

  /// The forms for programs show a missing field with its default.
  bool print_fields(const layout_cursor& type, std::size_t end) {
    for (std::size_t i = 0; i < type->members.size(); ++i) {
      const auto& field = type->members[i];
      const bool is_missing = position_in_value() >= end;
      if (is_missing
          && (!is_for_api_ || (field.is_absent && !prints_all_defaults_)
              || field.default_value.empty() || mutated(mutant::types_query_omits_defaults)))
        continue;
      const auto start = out_.size();
      append(out_.back() == '{' ? "" : ",");
      append_quoted(is_for_api_           ? json_name_of(type, i)
                    : field.names.empty() ? '_' + std::to_string(i)
                                          : field.names.back());
      append(":");
      if (is_missing ? !print_default(type.member(i), field.default_value)
                     : !print_field(type.member(i))) {
        path_.insert(0, json_name_of(type, i) + (path_.empty() ? "" : "."));
        return false;
      }
      if (field.is_absent && form_ == json_form::api
          && !mutated(mutant::types_removed_field_printed))
        out_.resize(start);
    }
    return position_in_value() == end;
  }

  bool print_default(const layout_cursor& type, std::string_view value) {
    json_printer printer{value, form_};
    printer.out_ = std::move(out_);
    const bool is_printed = printer.print_field(type);
    out_ = std::move(printer.out_);
    return is_printed;
  }

  bool print_field(const layout_cursor& type) {
    if (form_ != json_form::exported)
      return print(type);
    const auto start = out_.size();
    const auto position = position_in_value();
    if (print(type) && !resembles_escape(escaped_field_name, std::string_view{out_}.substr(start)))
      return true;
    auto rest = encoded_.substr(position);
    if (out_.size() > json_bytes_max || !skip_framed(type, rest))
      return false;
    const auto bytes = encoded_.substr(position, encoded_.size() - rest.size() - position);
    in_.emplace(rest);
    out_.replace(start, out_.npos, escaped_json(escaped_field_name, bytes));
    return true;
  }

  template <class Integer>
  bool print_integer(const layout_cursor& type) {
    Integer value{};
    if (!fields::visit(*in_, value))
      return false;
    if (is_timestamp(*type))
      return append_quoted(format_rfc3339(static_cast<std::int64_t>(value)));
    for (std::size_t i = 0; names_enumerators_ && i < type->members.size(); ++i)
      if (static_cast<Integer>(type->members[i].number) == value
          && !(is_exact_ && type->members[i].is_absent))
        return append_quoted(json_name_of(type, i));
    const auto digits = std::to_string(value);
    // A set's record has the first width of an integer. Tools such as jq round large numbers.
    const bool is_wide = type->number >= 64 || (form_ == json_form::exported && digits.size() > 15);
    return is_for_api_ && is_wide ? append_quoted(digits) : append(digits.c_str());
  }

  template <class Number>
  bool print_number() {
    Number value{};
    if (!fields::visit(*in_, value))
      return false;
    if (!std::isfinite(static_cast<double>(value)))
      return is_exact_ ? fail("is infinite or NaN, which JSON can't express.") : append("null");
    char digits[32];
    out_.append(digits, std::to_chars(digits, digits + sizeof digits, value).ptr);
    return true;
  }

  std::size_t position_in_value() const noexcept {
    return encoded_.size() - in_->left();
  }

  bool append_quoted(std::string_view text) {
    append_json_string(out_, text, !is_for_api_);
    return !is_exact_ || base::is_utf8(text)
           || fail("isn't UTF-8, which JSON requires. Use quorate::blob for binary data.");
  }

  bool append(const char* text) {
    out_ += text;
    return true;
  }

  bool fail(std::string_view problem) {
    problem_ = problem;
    return false;
  }

  const std::string_view encoded_;
  std::optional<fields::reader> in_; ///< Reads a suffix of `encoded_`. An escape replaces it.
  const json_form form_;
  const bool is_for_api_;
  const bool names_enumerators_;
  const bool is_exact_;
  bool prints_all_defaults_ = false;
  std::string out_;
  std::string problem_; ///< Empty after a failure: the layout doesn't describe the value.
  std::string path_;    ///< The field that has failed.
};

// NOLINTEND(misc-no-recursion)

} // namespace

std::string escaped_json(std::string_view name, std::string_view bytes) {
  return escape_start(name) + '"' + base::to_base64(bytes) + "\"}";
}

bool is_escaped_value(std::string_view json) {
  return resembles_escape(escaped_value_name, json);
}

std::optional<std::string> value_as_json(std::string_view recorded_layout, std::string_view stored,
                                         json_form form) {
  return json_converter{recorded_layout}.convert(stored, form);
}

std::optional<std::string> json_converter::framed(std::string_view stored) const {
  const auto value = split_tag(stored);
  return value.is_framed ? std::string{value.fields} : to_framed(original_, value.fields);
}

std::optional<std::string> json_converter::convert(std::string_view stored, json_form form) const {
  const auto fields = framed(stored);
  return fields ? json_printer{*fields, form}.print_all(type_) : std::nullopt;
}

std::string json_converter::to_exported(std::string_view stored) const {
  auto json = convert(stored, json_form::exported);
  return json && !is_escaped_value(*json) ? std::move(*json)
                                          : escaped_json(escaped_value_name, stored);
}

result<std::string> to_job_json(const layout& type, std::string_view tagged) {
  const auto framed = to_framed(type, split_tag(tagged).fields).value_or("");
  json_printer printer{framed, json_form::job};
  auto json = printer.print_all(type);
  return json ? result<std::string>{std::move(*json)} : printer.failure();
}

std::optional<std::string> to_comparable_json(const layout& type, std::string_view framed) {
  return json_printer{framed, json_form::exported}.print_with_all_defaults(type);
}

std::optional<std::string> to_api_json(const layout& type, std::string_view tagged) {
  const auto framed = to_framed(type, split_tag(tagged).fields);
  return framed ? json_printer{*framed, json_form::api}.print_all(type) : std::nullopt;
}

std::string json_name_of(const layout_cursor& type, std::size_t member) {
  const auto& all = type->members;
  const auto& names = all[member].names;
  const auto is_namesake = [&](const layout& x) { return x.names == names; };
  if (names.empty()
      || (type->kind == layout_kind::variant
          && std::count_if(all.begin(), all.end(), is_namesake) > 1))
    return std::to_string(member);
  return unescape_member_name(names.back());
}

std::vector<std::string> json_aliases_of(const layout_cursor& type, std::size_t member) {
  auto out = type->members[member].names;
  std::transform(out.begin(), out.end(), out.begin(), unescape_member_name);
  if (type->kind == layout_kind::variant)
    out.push_back(std::to_string(member));
  return out;
}

bool is_json_object(const layout_cursor& container) {
  const auto pair = container.member(0);
  const auto& key = *pair.member(0);
  return (container->number & layout::map_flag) != 0
         && (is_plain_string(key) || is_integer(key.kind));
}

} // namespace quorate::durable
