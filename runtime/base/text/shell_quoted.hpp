// Quotes the words of commands that messages suggest.
#pragma once

#include <string>
#include <string_view>

namespace quorate::base {

/// Returns text that a POSIX shell reads as the single word `word`; with quotes only if necessary.
inline std::string shell_quoted(std::string_view word) {
  constexpr std::string_view plain = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
                                     "0123456789_-.,:/=@%+";
  if (!word.empty() && word.find_first_not_of(plain) == std::string_view::npos)
    return std::string{word};
  std::string quoted = "'";
  for (const char c : word)
    quoted += c == '\'' ? std::string{"'\\''"} : std::string{c};
  return quoted + '\'';
}

} // namespace quorate::base
