// The page layout of a little-endian bbolt database, version 2
// (docs/internals/storage_format.md#snapshots-of-etcd).
//
// Thread safety: pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::backup::bolt {

using page_id = std::uint64_t;

inline constexpr std::uint32_t magic = 0xED0CDAED;
inline constexpr std::uint32_t version = 2;

enum class page_kind : std::uint16_t { branch = 1, leaf = 2, meta = 4, free_list = 16 };

/// A page header holds the id, the kind, the element count and the number of overflow pages.
inline constexpr std::size_t page_header_bytes = 16;
/// Size of one entry in a page's element table. A branch element holds key offset, key length and
/// child page. A leaf element holds flags, key offset, key length and value length.
inline constexpr std::size_t page_element_bytes = 16;
/// Flags a leaf element whose value is a bucket. Such a value holds the bucket's root page id and a
/// counter. If the root page id is 0, the bucket's only leaf page follows inline.
inline constexpr std::uint32_t bucket_flag = 1;
inline constexpr std::size_t bucket_header_bytes = 16;
/// Size of the metadata in pages 0 and 1, between the page header and the checksum.
inline constexpr std::size_t meta_page_body_bytes = 56;

/// The file layout, as recorded in the meta pages.
struct layout {
  std::size_t page_bytes = 0;
  page_id root = 0; ///< Root of the tree of buckets.
  std::uint64_t page_count = 0;

  std::uint64_t file_bytes() const noexcept {
    return page_count * page_bytes;
  }
};

/// Reads a little-endian number, which must lie within `bytes`.
template <class Number>
Number read_little_endian(std::string_view bytes, std::size_t offset) noexcept {
  std::uint64_t out = 0;
  for (std::size_t i = 0; i < sizeof(Number); ++i)
    out |= std::uint64_t{static_cast<unsigned char>(bytes[offset + i])} << (8 * i);
  return static_cast<Number>(out);
}

template <class Number>
void append_little_endian(std::string& to, std::uint64_t x) {
  for (std::size_t i = 0; i < sizeof(Number); ++i)
    to += static_cast<char>(x >> (8 * i));
}

/// FNV-1a with 64 bits.
inline std::uint64_t checksum_of(std::string_view meta) noexcept {
  std::uint64_t out = 0xcbf29ce484222325;
  for (const auto each : meta)
    out = (out ^ static_cast<unsigned char>(each)) * 0x100000001b3;
  return out;
}

/// Returns true if `bytes` starts with a page that has bbolt's magic number.
inline bool has_bolt_magic(std::string_view bytes) noexcept {
  return bytes.size() >= page_header_bytes + sizeof magic
         && read_little_endian<std::uint32_t>(bytes, page_header_bytes) == magic;
}

} // namespace quorate::backup::bolt
