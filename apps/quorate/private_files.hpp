// Files that either aren't there or are there as a whole, and of which a key is read by its owner
// only.
#pragma once

#include "quorate/result.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace quorate::app {

/// Of a file with certificates or a key.
inline constexpr std::size_t pem_bytes_max = std::size_t{256} << 10;

struct new_file {
  std::string path;
  std::string content;
  bool secret = false; ///< Read and written by its owner only; else readable by all.
  /// If the superuser makes it: it belongs to whom its folder belongs, whose service reads it.
  bool for_owner_of_folder = false;
};

/// All of them, durably, in this order; or none that wasn't there before. An existing file is left
/// alone, unless `replace`: then it is replaced in one step, and keeps its owner; of a link, what
/// it names is replaced. Errors: `invalid_argument` if there is one, or in the system's words.
result<void> write_files(std::vector<new_file> files, bool replace);

/// At most `bytes_max` bytes. Errors: `invalid_argument`, with the path in the sentence.
result<std::string> read_small_file(const std::string& path, std::size_t bytes_max);

/// Made, for its owner only, if it isn't there; what it lies in has to be. If the superuser makes
/// it, its owner is that of what it lies in. Errors: `invalid_argument`.
result<void> make_directory(const std::string& path);

} // namespace quorate::app
