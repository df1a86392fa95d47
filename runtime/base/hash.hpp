// Hashes that replicas compare: equal on every machine and in every release.
//
// Thread safety: none; plain values.
#pragma once

#include "runtime/base/codec.hpp"

#include <cstdint>
#include <string_view>

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace quorate::base {

/// 64-bit XXH3, whose output is stable since xxHash 0.8.0. Each part's hash seeds the next part, so
/// ("ab", "c") and ("a", "bc") differ. Detects corruption and bugs, but isn't cryptographic.
class hasher {
public:
  /// Adds `bytes` to the hash, in linear time.
  void add(std::string_view bytes) {
    state_ = XXH3_64bits_withSeed(bytes.data(), bytes.size(), state_);
  }

  /// Hashes `x` as 8 little-endian bytes on every platform.
  void add(std::uint64_t x) {
    unsigned char bytes[8];
    for (int i = 0; i < 8; ++i)
      bytes[i] = static_cast<unsigned char>(x >> (8 * i));
    state_ = XXH3_64bits_withSeed(bytes, sizeof bytes, state_);
  }

  /// Returns the hash of the input so far. More input may follow.
  std::uint64_t value() const noexcept {
    return state_;
  }

private:
  std::uint64_t state_ = 0;
};

/// Hashes incrementally. The result equals one `hasher::add` of the concatenated pieces.
class stream_hasher {
public:
  stream_hasher() {
    XXH3_64bits_reset(&state_);
  }

  /// Adds `piece` to the hash, in linear time.
  void add(std::string_view piece) {
    XXH3_64bits_update(&state_, piece.data(), piece.size());
  }
  std::uint64_t value() const noexcept {
    return XXH3_64bits_digest(&state_);
  }

private:
  XXH3_state_t state_{};
};

/// Returns the hash of a message's encoding.
template <class T>
std::uint64_t hash_of(const T& x) {
  hasher sum;
  sum.add(encode(x));
  return sum.value();
}

} // namespace quorate::base
