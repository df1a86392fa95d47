// Files of options, split into lines of `name = value`. What the names mean is known elsewhere.
//
// Thread safety: pure functions, but for reading the file.
#pragma once

#include "quorate/result.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::options {

struct file_line {
  std::string_view name;
  std::string_view value;
  std::size_t number = 0; ///< Counted from 1.
};

/// Walks over the lines of a text that say something. The text has to outlive it.
class file_lines {
public:
  /// Lines end with a line feed, a carriage return, or both.
  explicit file_lines(std::string_view text);

  /// Returns the next line; none at the end. Errors: `invalid_argument`, with what is wrong with
  /// line `number()`.
  result<std::optional<file_line>> next();

  /// The number of the line that was read last.
  std::size_t number() const noexcept {
    return number_;
  }

private:
  std::string_view remaining_;
  std::size_t number_ = 0;
};

/// Reads a file of options. Errors: `invalid_argument` if it can't be read, or is longer than 1
/// MiB; no more than that is read of it.
result<std::string> read_options_file(const std::string& path);

} // namespace quorate::options
