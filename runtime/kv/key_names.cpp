#include "runtime/kv/key_names.hpp"

#include <utility>

namespace quorate::kv {

bool is_plain_name(std::string_view name) noexcept {
  return name.find('%') == std::string_view::npos && name.find('/') == std::string_view::npos;
}

std::string escape_name(std::string_view name) {
  if (is_plain_name(name))
    return std::string{name};
  std::string out;
  for (const char character : name) {
    if (character == '%')
      out += "%25";
    else if (character == '/')
      out += "%2F";
    else
      out += character;
  }
  return out;
}

std::optional<std::string> unescape_name(std::string_view part) {
  if (!part.empty() && is_plain_name(part))
    return std::string{part};
  std::string out;
  while (!part.empty()) {
    if (part.front() == '/')
      return std::nullopt;
    if (part.front() != '%') {
      out += part.front();
      part.remove_prefix(1);
      continue;
    }
    const auto code = part.substr(0, 3);
    if (code != "%25" && code != "%2F")
      return std::nullopt;
    out += code == "%25" ? '%' : '/';
    part.remove_prefix(code.size());
  }
  return out.empty() ? std::nullopt : std::optional{std::move(out)};
}

std::string fixed_hex(std::uint64_t number, std::size_t digits) {
  std::string out(digits, '0');
  for (; digits > 0; number >>= 4)
    out[--digits] = "0123456789abcdef"[number & 15];
  return out;
}

std::string message_id(revision clock, std::uint64_t writer, std::uint64_t sequence) {
  return fixed_hex(clock.value, 16) + fixed_hex(writer, 16) + fixed_hex(sequence, 16);
}

} // namespace quorate::kv
