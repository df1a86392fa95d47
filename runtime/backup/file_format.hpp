// The backup file format: a line of text, a header, and one replica's snapshot image, split into
// parts with chained checksums (docs/internals/storage_format.md).
//
//   part_writer out;
//   file << out.encode_header(head) << out.encode_part(bytes) << out.encode_end_marker();
//
//   part_reader in{[&](std::string_view image) { … }};
//   while (…)
//     if (auto taken = in.parse_bytes(bytes); !taken) …
//   auto whole = in.finish();
//
// Thread safety: not thread-safe. Complexity: linear in the bytes. Memory: one part.
#pragma once

#include "quorate/result.hpp"
#include "messages/image.hpp"
#include "runtime/base/hash.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::backup {

/// The metadata that precedes the snapshot image.
struct file_header {
  std::uint16_t format = 1;
  std::uint64_t created_ms = 0; ///< Unix time, by the writer's clock.
  std::uint64_t image_bytes = 0;
  kv::snapshot_image_metadata source_metadata;
  /// True if the source is an etcd snapshot. This field isn't serialized.
  bool is_etcd_snapshot = false;
};

/// Maximum size of one part of a backup file. A larger length field means that the file is corrupt.
inline constexpr std::size_t file_part_bytes_max = std::size_t{16} << 20;

class part_writer {
public:
  std::string encode_header(const file_header& x);
  /// Encodes the next 1 to `file_part_bytes_max` bytes of the snapshot image.
  std::string encode_part(std::string_view image);
  std::string encode_end_marker();

private:
  std::string frame_with_checksum(std::string_view content);

  std::uint64_t checksum_ = 0;
};

/// Parses an untrusted backup file. Errors: `malformed`, with the file offset;
/// `storage_format_newer`.
class part_reader {
public:
  /// Calls `image` with each part of the snapshot image after verifying its checksum.
  explicit part_reader(std::function<void(std::string_view)> image);

  /// Parses the next bytes of the file, which may be split anywhere.
  result<void> parse_bytes(std::string_view bytes);
  /// Call at the end of the file. Fails if the backup is incomplete.
  result<void> finish() const;

  /// Returns the header, once the first part has been parsed.
  const std::optional<file_header>& header() const noexcept {
    return header_;
  }
  /// Returns the number of snapshot bytes read so far.
  std::uint64_t image_bytes() const noexcept {
    return image_bytes_;
  }

private:
  enum class parse_state : std::uint8_t { expect_signature, expect_parts, done };

  result<void> parse_signature();
  result<bool> parse_part();
  result<void> handle_part_content(std::string_view content);
  error corruption_error(const std::string& problem) const;

  std::function<void(std::string_view)> on_image_bytes_;
  parse_state state_ = parse_state::expect_signature;
  std::string buffer_;             ///< Holds input until a line or part is complete.
  std::size_t consumed_bytes_ = 0; ///< Bytes of `buffer_` already parsed.
  std::uint64_t offset_ = 0;       ///< File offset of the next byte to parse.
  std::uint64_t checksum_ = 0;
  std::uint64_t image_bytes_ = 0;
  std::optional<file_header> header_;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, file_header> inspect(Inspector& f, file_header& x) {
  return f.object(x).fields(f.field("format", x.format), f.field("made_ms", x.created_ms),
                            f.field("image_bytes", x.image_bytes),
                            f.field("facts", x.source_metadata));
}

} // namespace quorate::backup
