// The file system for a node's data directory. It differs from RocksDB's default in five ways:
//
// - Locks apply to the file under any path, and last until released. RocksDB's locks compare paths
//   within a process, and are lost when the process closes any descriptor of the file.
// - Free space excludes blocks reserved for root. RocksDB includes them, although uid 0 in a
//   container can't use them.
// - A file counts as missing only if the OS reports that, and not if it is inaccessible.
// - Files are accessible only to their owner.
// - Files created by another user are given to the data's owner, so an operator working as root
//   leaves no files that the node can't use.
#pragma once

#include <rocksdb/file_system.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

struct statvfs; // NOLINT: the system's own name

namespace quorate::storage {

/// Returns the file system for the given data directory.
std::shared_ptr<rocksdb::FileSystem> make_host_file_system(const std::string& directory);

/// Returns the bytes available to unprivileged users, or nullopt if unknown.
std::optional<std::uint64_t> free_bytes_of(const struct statvfs& found);

} // namespace quorate::storage
