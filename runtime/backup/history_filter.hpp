// Removes deleted and replaced values from a snapshot image, without building a store. They are in
// the history, and in the sessions' cached replies.
//
// A backup's header has the image's size and hash, so the image is read twice:
//
//   history_filter filter{header};
//   while (…) filter.scan(part);
//   header = *filter.finish_scan();
//   while (…) file << filter.rewrite(part);
//
// Thread safety: not thread-safe. Errors: `malformed`. Memory: one part, the leases, and the
// sections that follow the store.
#pragma once

#include "quorate/result.hpp"
#include "runtime/backup/file_format.hpp"
#include "runtime/base/decoder.hpp"
#include "runtime/kv/store.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::backup {

class history_filter {
public:
  explicit history_filter(file_header source) : source_(std::move(source)) {}

  /// Reads the next bytes of the image, which may be split anywhere.
  result<void> scan(std::string_view bytes);
  /// Returns the header of the filtered image.
  result<file_header> finish_scan();
  /// Reads the next bytes of the image again, and returns what replaces them, which may be nothing.
  std::string rewrite(std::string_view bytes);

private:
  enum class section : std::uint8_t { head, leases, keys, events, tail };

  void read_head(base::decoder& in);
  void read_lease(base::decoder& in);
  void read_record(base::decoder& in);

  const file_header source_;
  section section_ = section::head;
  std::string buffer_;              ///< Input that isn't decoded yet.
  std::uint64_t scanned_bytes_ = 0; ///< The offset of `buffer_` in the image.
  std::uint64_t remaining_leases_ = 0;
  kv::store::key_digest keys_;

  // The filtered image consists of `head_`, the image's range of keys, and `tail_`.
  std::string head_;
  std::uint64_t keys_begin_ = 0;
  std::uint64_t keys_end_ = 0;
  std::string tail_;
  std::uint64_t rewritten_bytes_ = 0;
};

} // namespace quorate::backup
