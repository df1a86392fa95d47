// Where a backup is written to: a file, or whatever else a name stands for.
#pragma once

#include "quorate/result.hpp"
#include "platform/descriptor.hpp"

#include <string>
#include <string_view>

namespace quorate::backup {

/// Links are followed: what they name is written to, and they stay.
///
/// A file gets its name, in place of one that had it, when all of it is durable. Until then it is a
/// file of its own beside that, `NAME.partial-` and six letters, which goes with the object; those
/// of writers that were killed go with the next one. So several may write under one name, and the
/// last that is whole keeps it.
///
/// Everything else (a pipe, a terminal, a device, a descriptor of this process like `/dev/stdout`)
/// gets the bytes as they come.
///
/// Thread safety: none. Errors: `storage_unreadable`.
class output_file {
public:
  explicit output_file(std::string name);
  output_file(const output_file&) = delete;
  output_file& operator=(const output_file&) = delete;
  ~output_file();

  result<void> write(std::string_view bytes);
  /// All of it is there. What goes wrong after the file has its name is a `warning`.
  result<void> finish();

  /// Nothing was written that would stay if it is begun anew.
  bool can_restart() const noexcept {
    return !is_stream_;
  }
  /// Why it isn't sure that the file keeps its name if the machine fails now; empty: it is.
  const std::string& warning() const noexcept {
    return warning_;
  }

private:
  result<void> open();
  result<void> open_stream(int descriptor);
  result<void> create_partial_file();
  void copy_target_ownership() const;
  void sync_directory();
  error io_error(const std::string& action) const;

  const std::string name_;   ///< As it was given, for people.
  std::string target_;       ///< Where its links lead.
  std::string partial_path_; ///< Empty: there is none.
  std::string warning_;
  bool is_stream_ = false;
  platform::descriptor file_;
};

} // namespace quorate::backup
