// Text helpers that the repository checks share.
#pragma once

#include <cctype>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::repository {

inline bool is_identifier_char(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_';
}

inline bool starts_with(std::string_view text, std::string_view prefix) {
  return text.substr(0, prefix.size()) == prefix;
}

inline std::vector<std::string> lines_of(std::string_view text) {
  std::vector<std::string> all;
  std::istringstream in{std::string{text}};
  for (std::string line; std::getline(in, line);)
    all.push_back(line);
  return all;
}

} // namespace quorate::repository
