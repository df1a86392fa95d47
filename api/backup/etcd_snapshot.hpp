// Snapshots of etcd as files: a database (runtime/backup/etcd), and its SHA-256 behind it.
#pragma once

#include "quorate/backup.hpp"
#include "quorate/result.hpp"
#include "runtime/backup/file_format.hpp"
#include "runtime/machine/machine.hpp"

#include <string>
#include <string_view>

namespace quorate::backup {

/// Whether it is a regular file that begins like one.
bool is_etcd_snapshot(const std::string& file);

struct etcd_snapshot {
  file_header header; ///< Its checksum stands for the cluster and for the hash of the state.
  machine::machine state;
};

/// With history if nothing followed. Errors: those of `etcd::import_snapshot`, with the file's
/// name; `storage_unreadable`.
result<etcd_snapshot> read_etcd_snapshot(const std::string& file, const restore_options& options);

/// Returns the bytes of the file. Errors: `malformed` for the image; the sink's.
result<std::uint64_t> write_etcd_snapshot(std::string_view image, const file_header& header,
                                          const sink& output, const save_options& options);

} // namespace quorate::backup
