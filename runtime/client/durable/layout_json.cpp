#include "runtime/client/durable/layout_json.hpp"

#include "runtime/base/utf8.hpp"
#include "runtime/client/durable/stored_type.hpp"

#include <charconv>
#include <cmath>

namespace quorate::durable {

namespace {

constexpr std::size_t json_bytes_max = std::size_t{64} << 20;

// NOLINTBEGIN(misc-no-recursion): up to `layout_depth_max`.

/// Prints a framed value.
class json_printer {
public:
  explicit json_printer(std::string_view encoded) : in_(encoded) {
    // nop
  }

  std::optional<std::string> print_all(const layout& type) {
    return print(layout_cursor{type}) && in_.left() == 0 ? std::optional{std::move(out_)}
                                                         : std::nullopt;
  }

private:
  /// Consumes at least one byte if it succeeds.
  bool print(const layout_cursor& type) {
    std::uint64_t number = 0;
    std::string text;
    if (out_.size() > json_bytes_max)
      return false;
    switch (type->kind) {
    case 'b':
      return in_.number(number) && append(number != 0 ? "true" : "false");
    case 'c':
      return print_number<std::int8_t>();
    case 'y':
      return print_number<std::uint8_t>();
    case 'i':
      return print_number<std::int64_t>();
    case 'u':
      return print_number<std::uint64_t>();
    case 'f':
      return print_number<float>();
    case 'd':
      return print_number<double>();
    case 's':
      return in_.text(text) && append_quoted(text);
    case 'O':
      return in_.number(number) && (number == 0 ? append("null") : print(type.member(0)));
    case 'V':
      return in_.number(number) && print(type.member(number));
    case 'L':
      return in_.number(number) && append("[") && print_elements(type.member(0), number)
             && append("]");
    case 'T':
      return append("[") && print_tuple(type) && append("]");
    case 'S':
      return in_.number(number) && number <= in_.left() && append("{")
             && print_fields(type, in_.position() + number) && append("}");
    default:
      return false;
    }
  }

  bool print_elements(const layout_cursor& element, std::uint64_t count) {
    for (std::uint64_t i = 0; i < count; ++i)
      if (!append(i == 0 ? "" : ",") || !print(element))
        return false;
    return true;
  }

  bool print_tuple(const layout_cursor& type) {
    for (std::size_t i = 0; i < type->members.size(); ++i)
      if (!append(i == 0 ? "" : ",") || !print(type.member(i)))
        return false;
    char padding = 0;
    return !type->members.empty() || in_.raw(&padding, 1);
  }

  bool print_fields(const layout_cursor& type, std::size_t end) {
    for (std::size_t i = 0; i < type->members.size() && in_.position() < end; ++i) {
      const auto& names = type->members[i].names;
      append(i == 0 ? "" : ",");
      append_quoted(names.empty() ? '_' + std::to_string(i) : names.back());
      if (!append(":") || !print(type.member(i)))
        return false;
    }
    return in_.position() == end;
  }

  template <class Number>
  bool print_number() {
    Number value{};
    if (!fields::visit(in_, value))
      return false;
    if (!std::isfinite(static_cast<double>(value)))
      return append("null");
    char digits[32];
    out_.append(digits, std::to_chars(digits, digits + sizeof digits, value).ptr);
    return true;
  }

  bool append_quoted(std::string_view text) {
    constexpr const char* hex = "0123456789abcdef";
    const bool is_text = base::is_utf8(text);
    out_ += '"';
    for (const char each : text) {
      const auto byte = static_cast<unsigned char>(each);
      if (byte < ' ' || each == '"' || each == '\\' || (byte > '~' && !is_text))
        out_ += {'\\', 'u', '0', '0', hex[byte >> 4], hex[byte & 15]};
      else
        out_ += each;
    }
    return append("\"");
  }

  bool append(const char* text) {
    out_ += text;
    return true;
  }

  fields::reader in_;
  std::string out_;
};

// NOLINTEND(misc-no-recursion)

} // namespace

std::optional<std::string> value_as_json(std::string_view recorded_layout,
                                         std::string_view stored) {
  const auto type = parse_layout(recorded_layout);
  const auto value = split_tag(stored);
  const auto framed = value.is_framed ? std::string{value.fields}
                                      : to_framed(original_layout(type), value.fields);
  return framed ? json_printer{*framed}.print_all(type) : std::nullopt;
}

} // namespace quorate::durable
