// Hardware-accelerated CRC-32C, the checksum of RocksDB's write-ahead log.
#pragma once

#include <cstddef>
#include <cstdint>

namespace quorate::app {

/// Returns whether the processor has the CRC-32C instruction.
bool has_crc32c() noexcept;

/// Extends the checksum `crc` with `bytes`; pass 0 to start a new checksum. Requires
/// `has_crc32c()`. Takes about 3 CPU cycles per 8 bytes.
std::uint32_t crc32c(std::uint32_t crc, const char* bytes, std::size_t size) noexcept;

} // namespace quorate::app
