#include "runtime/client/durable/layout.hpp"

#include "quorate/entities/fields.hpp"
#include "runtime/base/utf8.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <vector>

namespace quorate::durable {

namespace {

constexpr std::size_t json_bytes_max = std::size_t{64} << 20;

/// A parsed layout.
struct type_node { // NOLINT(misc-no-recursion)
  char kind = '?';
  std::string_view name; ///< Set for the field of a struct.
  std::vector<type_node> children;
};

// NOLINTBEGIN(misc-no-recursion): up to `fields::depth_max`.

/// Parses and consumes one `[name:]kind[(child,...)]`.
bool parse_type(std::string_view& text, type_node& node, std::size_t depth) {
  const auto consume = [&text](char expected) {
    const bool matches = !text.empty() && text.front() == expected;
    text.remove_prefix(matches ? 1 : 0);
    return matches;
  };
  if (const auto end = text.find_first_of(":(),"); end != text.npos && text[end] == ':') {
    node.name = text.substr(0, end);
    text.remove_prefix(end + 1);
  }
  if (text.empty() || depth > fields::depth_max)
    return false;
  node.kind = text.front();
  text.remove_prefix(1);
  if (!consume('(') || consume(')'))
    return true;
  do {
    if (!parse_type(text, node.children.emplace_back(), depth + 1))
      return false;
  } while (consume(','));
  return consume(')');
}

bool are_compatible(const type_node& stored, const type_node& current) {
  if (stored.kind == '?' || current.kind == '?')
    return true;
  const auto matches = [&stored](const type_node& before, const type_node& after) {
    const auto has_new_name = [&after](const type_node& x) { return x.name == after.name; };
    return are_compatible(before, after)
           && (before.name == after.name
               || std::none_of(stored.children.begin(), stored.children.end(), has_new_name));
  };
  if (stored.kind != current.kind || stored.children.size() != current.children.size())
    return false;
  for (std::size_t i = 0; i < stored.children.size(); ++i)
    if (!matches(stored.children[i], current.children[i]))
      return false;
  return true;
}

class json_printer {
public:
  explicit json_printer(std::string_view encoded) : in_(encoded) {
    // nop
  }

  std::optional<std::string> print_all(const type_node& type) {
    return print(type) && in_.left() == 0 ? std::optional{std::move(out_)} : std::nullopt;
  }

private:
  /// Consumes at least one byte if it succeeds.
  bool print(const type_node& type) {
    const auto& children = type.children;
    std::uint64_t number = 0;
    std::string text;
    if (out_.size() > json_bytes_max)
      return false;
    switch (type.kind) {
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
      return children.size() == 1 && in_.number(number)
             && (number == 0 ? append("null") : print(children[0]));
    case 'V':
      return in_.number(number) && number < children.size() && print(children[number]);
    case 'L':
      return children.size() == 1 && in_.number(number) && append("[")
             && print_elements(children[0], number) && append("]");
    case 'T':
      return append("[") && print_members(type) && append("]");
    case 'S':
      return append("{") && print_members(type) && append("}");
    default:
      return false;
    }
  }

  bool print_elements(const type_node& element, std::uint64_t count) {
    for (std::uint64_t i = 0; i < count; ++i)
      if (!append(i == 0 ? "" : ",") || !print(element))
        return false;
    return true;
  }

  bool print_members(const type_node& type) {
    for (const auto& member : type.children) {
      append(&member == &type.children.front() ? "" : ",");
      if (type.kind == 'S' && append_quoted(member.name))
        append(":");
      if (!print(member))
        return false;
    }
    char padding = 0;
    return !type.children.empty() || in_.raw(&padding, 1);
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

/// A malformed layout describes an unknown type.
type_node parse_layout(std::string_view text) {
  type_node out;
  if (!parse_type(text, out, 0) || !text.empty())
    out.kind = '?';
  return out;
}

} // namespace

bool are_compatible_layouts(std::string_view stored, std::string_view current) {
  return are_compatible(parse_layout(stored), parse_layout(current));
}

std::optional<std::string> fields_as_json(std::string_view layout, std::string_view encoded) {
  return json_printer{encoded}.print_all(parse_layout(layout));
}

} // namespace quorate::durable
