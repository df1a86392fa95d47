// What those who write and read a store's image have in common (store_image.cpp).
#pragma once

#include "runtime/base/encoder.hpp"
#include "runtime/kv/history.hpp"

#include <cstdint>

namespace quorate::kv::image_format {

inline constexpr std::uint16_t plain = 1;
inline constexpr std::uint16_t with_history = 2;
inline constexpr std::uint16_t with_archive = 3;

/// In front of each key and event from format 2 on.
enum class part : std::uint8_t { end = 0, value = 1, erased = 2 };

/// Chunks of the archive have it so, too.
inline void write_content(base::encoder& out, const content& x) {
  out.value(x.modified);
  if (!x)
    return;
  out.value(x.value.view());
  out.value(x.created);
  out.value(x.version);
  out.value(x.lease);
}

} // namespace quorate::kv::image_format
