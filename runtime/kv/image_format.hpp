// Definitions shared by the writers and readers of the store's snapshot format (store_image.cpp).
#pragma once

#include "runtime/base/encoder.hpp"
#include "runtime/kv/history.hpp"

#include <cstdint>

namespace quorate::kv::image_format {

inline constexpr std::uint16_t without_history = 1;
inline constexpr std::uint16_t with_history = 2;
inline constexpr std::uint16_t with_archive = 3;

/// In snapshot format 2 and later, this tag precedes each key and each event.
enum class record_tag : std::uint8_t { end = 0, value = 1, erased = 2 };

/// Encodes one version of a key for a snapshot. Archive chunks use the same encoding.
inline void write_key_version(base::encoder& out, const key_version& item) {
  out.value(item.mod_revision);
  if (!item)
    return;
  out.value(item.value.view());
  out.value(item.create_revision);
  out.value(item.version);
  out.value(item.lease);
}

} // namespace quorate::kv::image_format
