// The engine's log files, longer than what has been written to them.
#pragma once

#include <rocksdb/file_system.h>

#include <cstddef>
#include <memory>

namespace quorate::storage {

/// `files`, but behind what is written to a log (`*.log`) there are zeros already, up to
/// `ahead_bytes` of them. A sync that makes a file longer has to wait for the file system's
/// journal, and with it for whatever others are writing; one that fills in what is there hasn't.
/// The engine reads zeros as the end of a log.
std::shared_ptr<rocksdb::FileSystem> with_long_logs(
  const std::shared_ptr<rocksdb::FileSystem>& files, std::size_t ahead_bytes);

} // namespace quorate::storage
