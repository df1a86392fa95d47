// The chat's optional logins. A real service would ask its session store, or verify a JWT.
#pragma once

#include <quorate/application.hpp>

#include <charconv>
#include <cstddef>
#include <fstream>
#include <map>
#include <sstream>
#include <string>
#include <string_view>

namespace chat {

/// The users' names, by their tokens.
using logins = std::map<std::string, std::string>;

/// Reads lines of the form `NAME TOKEN`.
inline quorate::result<logins> read_logins(const std::string& path) {
  const auto invalid = [](const std::string& cause) {
    return quorate::make_error(quorate::errc::invalid_argument, cause);
  };
  std::ifstream file{path};
  logins out;
  std::string text;
  for (int number = 1; std::getline(file, text); ++number) {
    std::istringstream words{text.substr(text.rfind("\xEF\xBB\xBF", 0) == 0 ? 3 : 0)};
    std::string name;
    std::string token;
    if (words >> name && (!(words >> token) || words >> text || !out.emplace(token, name).second))
      return invalid("line " + std::to_string(number) + " needs a name and a token of its own.");
  }
  if (out.empty())
    return invalid("the file can't be read, or has no user.");
  return out;
}

/// Takes the same time wherever the texts differ.
inline bool is_same_token(std::string_view a, std::string_view b) {
  int difference = a.size() == b.size() ? 0 : 1;
  for (std::size_t i = 0; i < a.size() && i < b.size(); ++i)
    difference |= a[i] ^ b[i];
  return difference == 0;
}

/// Reverses JavaScript's `encodeURIComponent`.
inline std::string percent_decoded(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    auto byte = static_cast<unsigned char>(text[i]);
    if (byte == '%' && i + 2 < text.size()) {
      const auto* digits = text.data() + i + 1;
      i += static_cast<std::size_t>(std::from_chars(digits, digits + 2, byte, 16).ptr - digits);
    }
    out += static_cast<char>(byte);
  }
  return out;
}

/// The token is a cookie, because an `EventSource` can't send a header, and proxies log URLs. All
/// windows share their cookies, so each window names its own in the query.
inline quorate::result<std::string> user_of(const logins& users,
                                            const quorate::service::entity_request& request) {
  if (request.set.empty()) // Everybody may load the page.
    return std::string{};
  const auto given = percent_decoded(request.cookie("chat_token" + request.parameter("window")));
  for (const auto& [token, name] : users)
    if (is_same_token(token, given))
      return name;
  return quorate::make_error(quorate::errc::invalid_token, "The token is missing or wrong.");
}

} // namespace chat
