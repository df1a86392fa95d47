#include "runtime/base/text/percent.hpp"

#include <charconv>
#include <format>
#include <utility>

namespace quorate::base {

bool is_uri_unreserved(char character) noexcept {
  return (character >= 'a' && character <= 'z') || (character >= 'A' && character <= 'Z')
         || (character >= '0' && character <= '9') || std::string_view{"-._~"}.contains(character);
}

std::string percent_encoded(std::string_view bytes, plain_characters is_plain) {
  std::string out;
  for (const char byte : bytes) {
    if (is_plain(byte))
      out += byte;
    else
      out += std::format("%{:02X}", static_cast<unsigned char>(byte));
  }
  return out;
}

std::string percent_decoded(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    unsigned char byte = 0;
    const bool is_escape = text.size() >= 3 && text.front() == '%'
                           && std::from_chars(text.data() + 1, text.data() + 3, byte, 16).ptr
                                == text.data() + 3;
    out += is_escape ? static_cast<char>(byte) : text.front();
    text.remove_prefix(is_escape ? 3 : 1);
  }
  return out;
}

std::optional<std::string> strictly_percent_decoded(std::string_view text,
                                                    plain_characters is_plain) {
  auto bytes = percent_decoded(text);
  return percent_encoded(bytes, is_plain) == text ? std::optional{std::move(bytes)} : std::nullopt;
}

std::string to_path_segment(std::string_view name) {
  auto out = percent_encoded(name, [](char x) { return x != '~' && is_uri_unreserved(x); });
  if (out.starts_with('.'))
    out.replace(0, 1, "%2E");
  return out;
}

} // namespace quorate::base
