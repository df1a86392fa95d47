// Pins the RocksDB file format, and distinguishes newer formats from corruption.
#pragma once

#include <cstdint>
#include <string_view>

namespace quorate::storage {

/// The SST format version to write. It is pinned because RocksDB's default rises with new releases,
/// and a data directory must stay readable after a downgrade. Version 5 is the newest that RocksDB
/// 7.8 reads.
inline constexpr std::uint32_t table_format_version = 5;

/// Whether a failure to read means that a newer RocksDB wrote the file. RocksDB reports most of
/// these failures as corruption, which only the message distinguishes from real damage.
/// `message` is the result of `rocksdb::Status::ToString`.
bool is_newer_format(std::string_view message);

} // namespace quorate::storage
