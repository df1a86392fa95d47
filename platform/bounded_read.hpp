// Reads a whole stream or file that must not exceed a size limit.
#pragma once

#include <cstddef>
#include <fstream>
#include <istream>
#include <optional>
#include <string>

namespace quorate::platform {

/// Reads at most `bytes_max + 1` bytes, so a result above `bytes_max` means that the input exceeds
/// the limit. Returns nothing on an error, which is in `errno`.
inline std::optional<std::string> read_bounded(std::istream& in, std::size_t bytes_max) {
  std::string bytes(bytes_max + 1, '\0');
  in.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  if (in.bad())
    return std::nullopt;
  bytes.resize(static_cast<std::size_t>(in.gcount()));
  return bytes;
}

/// Like `read_bounded`. A file that can't be opened, and a directory, are errors.
inline std::optional<std::string> read_file_bounded(const std::string& path,
                                                    std::size_t bytes_max) {
  std::ifstream in{path, std::ios::binary};
  return in.is_open() ? read_bounded(in, bytes_max) : std::nullopt;
}

} // namespace quorate::platform
