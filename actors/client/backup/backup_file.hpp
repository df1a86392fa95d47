// Reads a backup file sequentially.
#pragma once

#include "quorate/backup.hpp"
#include "quorate/result.hpp"
#include "runtime/backup/file_format.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::backup {

/// Returns the error with the file name prepended to its message.
error prepend_file_name(const std::string& file, const error& failure);

/// Converts a backup's header to its public description.
contents describe_header(const file_header& x);

/// Returns the backup at `file` if it is intact, from the same cluster as `saved`, and newer.
std::optional<contents> find_newer_backup(const std::string& file, const contents& saved);

/// Fails with `storage_not_empty` unless `file` is missing, empty, or a backup of the same cluster
/// that isn't newer than `saved`.
result<void> check_replaceable(const std::string& file, const contents& saved);

/// Reads the whole file, or only its header. `image`, if set, receives the snapshot image in parts.
/// Errors: `storage_unreadable`, and `part_reader`'s errors with the file name prepended.
result<file_header> read_backup(
  const std::string& file, std::function<void(std::string_view)> image, bool header_only,
  const std::function<void(std::uint64_t done, std::uint64_t all)>& progress = {});

} // namespace quorate::backup
