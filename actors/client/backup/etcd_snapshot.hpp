// Reads and writes etcd snapshot files: a database (runtime/backup/etcd) followed by its SHA-256.
#pragma once

#include "quorate/backup.hpp"
#include "quorate/result.hpp"
#include "runtime/backup/file_format.hpp"
#include "runtime/machine/machine.hpp"

#include <string>
#include <string_view>

namespace quorate::backup {

/// Returns whether `file` is a regular file that starts like an etcd database.
bool is_etcd_snapshot(const std::string& file);

/// Returns the quorate cluster that saved the etcd snapshot, or zero if that is unknown.
fingerprint source_of_etcd_snapshot(const std::string& file);

struct etcd_snapshot {
  /// The backup header. Its cluster id and state hash are derived from the database's SHA-256.
  file_header header;
  machine::machine state_machine;
};

/// Imports an etcd snapshot file. Imports the key history too if `options.nothing_followed` is set.
/// Errors: `storage_unreadable`, and the errors of `etcd::import_snapshot` with the file name
/// prepended.
result<etcd_snapshot> read_etcd_snapshot(const std::string& file, const restore_options& options);

/// Converts a snapshot image to etcd's format, writes it to `output`, and returns the number of
/// bytes written. Errors: `malformed` for an invalid image, and any error from `output`.
result<std::uint64_t> write_etcd_snapshot(std::string_view image, const file_header& header,
                                          const sink& output, const save_options& options);

} // namespace quorate::backup
