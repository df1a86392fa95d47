// Splits an options file into `name = value` lines, without interpreting the names.
//
// Thread safety: pure functions, except for reading the file.
#pragma once

#include "quorate/option_list.hpp"
#include "quorate/result.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::options {

struct option_line {
  std::string_view name;
  std::string_view value;
  std::size_t line_number = 0; ///< Counted from 1.
};

/// Iterates over a text's lines, skipping blank lines and comments. The text must outlive this
/// object.
class file_lines {
public:
  /// Lines end with a line feed, a carriage return, or both.
  explicit file_lines(std::string_view text);

  /// Returns the next line, or nullopt at the end. Returns `invalid_argument` for a malformed line;
  /// `line_number()` then identifies that line.
  result<std::optional<option_line>> next();

  /// The number of the line that was read last.
  std::size_t line_number() const noexcept {
    return line_number_;
  }

private:
  std::string_view remaining_;
  std::size_t line_number_ = 0;
};

/// Separates the lines of a program's own options, as `read_configuration_file` describes.
configuration_file separate_own_options(std::string_view text,
                                        const std::vector<std::string>& own_names);

/// Reads an options file. Errors: `invalid_argument` if it is unreadable or exceeds 1 MiB, where
/// reading stops.
result<std::string> read_options_file(const std::string& path);

} // namespace quorate::options
