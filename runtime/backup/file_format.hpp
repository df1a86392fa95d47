// A backup as a file: a line of text, a head, and the image of one replica, in parts of which each
// has a checksum over all before it (docs/storage_format.md).
//
//   part_writer out;
//   file << out.begin(head) << out.part(bytes) << out.end();
//
//   part_reader in{[&](std::string_view image) { … }};
//   while (…)
//     if (auto taken = in.add(bytes); !taken) …
//   auto whole = in.finish();
//
// Thread safety: none. Complexity: linear in the bytes. Memory: one part.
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

/// What stands in front of the image.
struct file_header {
  std::uint16_t format = 1;
  std::uint64_t created_ms = 0; ///< When it was written: milliseconds since 1970, by the writer's
                                ///< clock.
  std::uint64_t image_bytes = 0;
  kv::image_metadata facts;
  bool is_etcd_snapshot = false; ///< In no file: this describes a snapshot of etcd.
};

/// A longer part is damage.
inline constexpr std::size_t part_bytes_max = std::size_t{16} << 20;

class part_writer {
public:
  std::string begin(const file_header& x);
  /// The next bytes of the image: at least one, `part_bytes_max` at most.
  std::string part(std::string_view image);
  std::string end();

private:
  std::string frame_with_checksum(std::string_view content);

  std::uint64_t checksum_ = 0;
};

/// Takes any bytes. Errors: `malformed`, with the place in the file; `storage_format_newer`.
class part_reader {
public:
  /// `image` is called with the image's bytes, once their checksum was compared.
  explicit part_reader(std::function<void(std::string_view)> image);

  /// The next bytes of the file, cut anywhere.
  result<void> add(std::string_view bytes);
  /// The file has ended.
  result<void> finish() const;

  /// Known once the first part is there.
  const std::optional<file_header>& header() const noexcept {
    return header_;
  }
  /// How many bytes of the image were read.
  std::uint64_t image_bytes() const noexcept {
    return image_bytes_;
  }

private:
  enum class parse_state : std::uint8_t { line, parts, done };

  result<void> parse_signature();
  result<bool> parse_part();
  result<void> handle_content(std::string_view content);
  error corruption_error(const std::string& problem) const;

  std::function<void(std::string_view)> on_image_bytes_;
  parse_state state_ = parse_state::line;
  std::string buffer_;       ///< The beginning of a part or line whose rest hasn't come yet.
  std::size_t consumed_ = 0; ///< How many bytes of `waiting_` are read already.
  std::uint64_t offset_ = 0; ///< The position in the file of what comes next.
  std::uint64_t checksum_ = 0;
  std::uint64_t image_bytes_ = 0;
  std::optional<file_header> header_;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, file_header> inspect(Inspector& f, file_header& x) {
  return f.object(x).fields(f.field("format", x.format), f.field("made_ms", x.created_ms),
                            f.field("image_bytes", x.image_bytes), f.field("facts", x.facts));
}

} // namespace quorate::backup
