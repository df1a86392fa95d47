#include "runtime/base/text/base64.hpp"

#include "runtime/base/private_boost.hpp"

#include <boost/beast/core/detail/base64.hpp>

namespace quorate::base {

std::string from_base64(std::string_view text) {
  std::string out(text.size(), '\0');
  out.resize(boost::beast::detail::base64::decode(out.data(), text.data(), text.size()).first);
  return out;
}

std::optional<std::string> from_lenient_base64(std::string_view text) {
  std::string standard;
  for (const char c : text)
    if (c != ' ' && c != '\t' && c != '\r' && c != '\n')
      standard += c == '-' ? '+' : c == '_' ? '/' : c;
  standard.append((4 - standard.size() % 4) % 4, '=');
  auto bytes = from_base64(standard);
  return to_base64(bytes) == standard ? std::optional{std::move(bytes)} : std::nullopt;
}

std::string to_base64(std::string_view bytes) {
  std::string out(boost::beast::detail::base64::encoded_size(bytes.size()), '\0');
  boost::beast::detail::base64::encode(out.data(), bytes.data(), bytes.size());
  return out;
}

} // namespace quorate::base
