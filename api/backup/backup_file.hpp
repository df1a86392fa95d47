// A backup's file, read from its beginning to its end.
#pragma once

#include "quorate/backup.hpp"
#include "quorate/result.hpp"
#include "runtime/backup/file_format.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace quorate::backup {

/// The same error, with the file's name in front.
error with_file_name(const std::string& file, const error& failure);

/// What it has in front, for users.
contents contents_of(const file_header& x);

/// Reads it to its end, or as far as its head only. `image` gets the image, in parts; it may be
/// empty. The errors of `part_reader`, with the file's name; `storage_unreadable`.
result<file_header> read_backup(const std::string& file,
                                std::function<void(std::string_view)> image, bool head_only);

} // namespace quorate::backup
