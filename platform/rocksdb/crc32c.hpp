// CRC-32C, the checksum of RocksDB's write-ahead log. engine.cpp makes RocksDB use these functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace quorate::storage {

/// Extends the checksum `crc` with `bytes`; pass 0 to start a new checksum. Takes about 3 CPU
/// cycles per 8 bytes with SSE4.2.
std::uint32_t extend_crc32c(std::uint32_t crc, std::string_view bytes) noexcept;

/// What `extend_crc32c` does on a processor without SSE4.2.
std::uint32_t extend_crc32c_by_table(std::uint32_t crc, std::string_view bytes) noexcept;

/// Returns the checksum of two concatenated strings, given the checksum of each.
std::uint32_t combine_crc32c(std::uint32_t first, std::uint32_t second,
                             std::size_t second_size) noexcept;

} // namespace quorate::storage
