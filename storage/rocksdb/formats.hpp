// Pins the RocksDB file format, and distinguishes newer formats from corruption.
#pragma once

#include <cstdint>
#include <string_view>

namespace quorate::storage {

/// Pinned, because the default rises with RocksDB's version, and a data directory must stay
/// readable after a downgrade. RocksDB 7.8 reads no newer format.
inline constexpr std::uint32_t table_format_version = 5;

/// Whether a failure to read means that a newer RocksDB wrote the file. RocksDB reports most of
/// these failures as corruption, which only the message distinguishes from real damage.
/// `message` is the result of `rocksdb::Status::ToString`.
bool is_newer_format(std::string_view message);

} // namespace quorate::storage
