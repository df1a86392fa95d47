// Replaces RocksDB's checksum function in programs that link RocksDB statically
// (docs/internals/adr/0019).
#include "apps/quorate/crc32c.hpp"

namespace quorate::app {

/// The original `rocksdb::crc32c::Extend`. Debian builds its portable, table-based version.
std::uint32_t rocksdb_portable_crc32c(
  std::uint32_t crc, const char* bytes,
  std::size_t size) __asm__("__real__ZN7rocksdb6crc32c6ExtendEjPKcm");

/// The linker redirects calls of `rocksdb::crc32c::Extend` to this function (`--wrap`).
std::uint32_t extend_crc32c(std::uint32_t crc, const char* bytes,
                            std::size_t size) __asm__("__wrap__ZN7rocksdb6crc32c6ExtendEjPKcm");

std::uint32_t extend_crc32c(std::uint32_t crc, const char* bytes, std::size_t size) {
  static const bool is_accelerated = has_crc32c();
  return is_accelerated ? crc32c(crc, bytes, size) : rocksdb_portable_crc32c(crc, bytes, size);
}

} // namespace quorate::app
