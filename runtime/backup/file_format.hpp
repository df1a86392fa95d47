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
struct head {
  std::uint16_t format = 1;
  std::uint64_t made_ms = 0; ///< When it was written: milliseconds since 1970, by the writer's
                             ///< clock.
  std::uint64_t image_bytes = 0;
  kv::image_facts facts;
  bool is_of_etcd = false; ///< In no file: this describes a snapshot of etcd.
};

/// A longer part is damage.
inline constexpr std::size_t part_bytes_max = std::size_t{16} << 20;

class part_writer {
public:
  std::string begin(const head& x);
  /// The next bytes of the image: at least one, `part_bytes_max` at most.
  std::string part(std::string_view image);
  std::string end();

private:
  std::string sealed(std::string_view content);

  std::uint64_t sum_ = 0;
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
  const std::optional<head>& about() const noexcept {
    return head_;
  }
  /// How many bytes of the image were read.
  std::uint64_t image_bytes() const noexcept {
    return image_bytes_;
  }

private:
  enum class place : std::uint8_t { line, parts, behind };

  result<void> take_line();
  result<bool> take_part();
  result<void> take_content(std::string_view content);
  error damaged(const std::string& what) const;

  std::function<void(std::string_view)> image_;
  place at_ = place::line;
  std::string waiting_;      ///< The beginning of a part or line whose rest hasn't come yet.
  std::size_t taken_ = 0;    ///< How many bytes of `waiting_` are read already.
  std::uint64_t offset_ = 0; ///< The position in the file of what comes next.
  std::uint64_t sum_ = 0;
  std::uint64_t image_bytes_ = 0;
  std::optional<head> head_;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, head> inspect(Inspector& f, head& x) {
  return f.object(x).fields(f.field("format", x.format), f.field("made_ms", x.made_ms),
                            f.field("image_bytes", x.image_bytes), f.field("facts", x.facts));
}

} // namespace quorate::backup
