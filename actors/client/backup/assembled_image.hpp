// Joins the downloaded parts of a snapshot, because etcd's format needs random access to it.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/result.hpp"
#include "platform/descriptor.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::backup {

/// A large image goes to a mapped temporary file, whose pages the kernel can reclaim. The image is
/// copied in memory only if it is small, or if there is no such file and the process has enough
/// memory. Parts that are adjacent in memory, as from an in-memory node in this process, aren't
/// copied at all.
///
/// Thread safety: not thread-safe. Errors: `storage_unreadable`.
class assembled_image {
public:
  explicit assembled_image(std::uint64_t total_bytes) : total_bytes_(total_bytes) {}
  assembled_image(const assembled_image&) = delete;
  assembled_image& operator=(const assembled_image&) = delete;
  ~assembled_image();

  result<void> add(const shared_bytes& part);
  /// Returns the whole image, which is valid as long as this object.
  result<std::string_view> finish();

private:
  result<void> begin_copy();
  result<void> append(std::string_view bytes);

  std::uint64_t total_bytes_;
  std::vector<shared_bytes> adjacent_parts_; ///< Empty once a part hasn't been adjacent.
  std::string_view adjacent_bytes_;
  bool is_copying_ = false;
  std::string copy_;
  platform::descriptor file_;
  void* mapping_ = nullptr;
};

} // namespace quorate::backup
