// The destination of a backup: a regular file or a stream.
#pragma once

#include "quorate/result.hpp"
#include "platform/descriptor.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace quorate::backup {

/// Follows symbolic links and writes to their target, leaving the links intact.
///
/// A regular file is written as `NAME.partial-XXXXXX`, and renamed over `NAME` once it is durable.
/// The destructor removes an unfinished partial file, and the next writer removes those of killed
/// processes.
///
/// Other destinations (pipes, terminals, devices, open descriptors such as `/dev/stdout`) are
/// written directly.
///
/// Thread safety: not thread-safe. Errors: `storage_unreadable`.
class output_file {
public:
  explicit output_file(std::string name);
  output_file(const output_file&) = delete;
  output_file& operator=(const output_file&) = delete;
  ~output_file();

  result<void> write(std::string_view bytes);
  /// Syncs the file and renames it into place, unless `may_replace` fails directly before that. A
  /// failure after the rename is not an error; it only sets `durability_warning`.
  result<void> finish(const std::function<result<void>()>& may_replace);

  /// Returns whether the written data can be discarded for a retry, which streams don't allow.
  bool can_discard_output() const noexcept {
    return !is_stream_;
  }
  /// Explains why the rename might not survive a machine crash. Empty if it is durable.
  const std::string& durability_warning() const noexcept {
    return durability_warning_;
  }

private:
  result<void> open();
  result<void> open_stream(int descriptor);
  result<void> create_partial_file();
  void copy_target_ownership() const;
  void sync_directory();
  error io_error(const std::string& action) const;

  const std::string requested_path_; ///< The path as given, for error messages.
  std::string target_path_;          ///< The path with symbolic links resolved.
  std::string partial_path_;         ///< The temporary file's path, if any.
  std::string durability_warning_;
  bool is_stream_ = false;
  platform::descriptor file_;
};

} // namespace quorate::backup
