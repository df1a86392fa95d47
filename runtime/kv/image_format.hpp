// What those who write and read a store's image have in common (store_image.cpp).
#pragma once

#include <cstdint>

namespace quorate::kv::image_format {

inline constexpr std::uint16_t plain = 1;
inline constexpr std::uint16_t with_history = 2;

/// In front of each key and event of format 2.
enum class part : std::uint8_t { end = 0, value = 1, erased = 2 };

} // namespace quorate::kv::image_format
