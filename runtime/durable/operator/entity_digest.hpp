// The digest of an entity's stored state and rows. An export shows it as the entity's *stamp*. It
// is the sum of the digests of the values, so it is zero for an absent entity, and an import can
// extend it part by part.
//
// Thread safety: functions without shared state.
#pragma once

#include "runtime/base/hash.hpp"
#include "runtime/durable/row_set.hpp"
#include "runtime/kv/key_names.hpp"

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::durable {

struct entity_content {
  std::string key{};
  shared_bytes state{}; ///< Empty if the entity has only rows.
  row_map rows{};
};

/// O(size of the entity).
inline std::uint64_t entity_digest(std::string_view state, const row_map& rows) {
  const auto digest_of = [](std::string_view row_key, std::string_view value) {
    base::hasher hash;
    hash.add(row_key);
    hash.add(value);
    return hash.value();
  };
  auto sum = state.empty() ? 0 : digest_of({}, state);
  for (const auto& [key, value] : rows)
    sum += digest_of(key, value.view());
  return sum;
}

inline constexpr std::size_t stamp_digits = 16;

inline std::string write_stamp(std::uint64_t digest) {
  return kv::fixed_hex(digest, stamp_digits);
}

inline std::optional<std::uint64_t> read_stamp(std::string_view text) {
  std::uint64_t out = 0;
  const auto* const end = text.data() + text.size();
  return text.size() == stamp_digits && std::from_chars(text.data(), end, out, 16).ptr == end
           ? std::optional{out}
           : std::nullopt;
}

} // namespace quorate::durable
