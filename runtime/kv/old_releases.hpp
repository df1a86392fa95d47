// Recognizes legal commands that would abort members of older releases.
#pragma once

#include "quorate/bytes.hpp"
#include "runtime/kv/store.hpp"

#include <cstdint>

namespace quorate::kv {

/// Below this feature level, a member may abort if a transaction's own writes make one of its
/// sorted ranges exceed the limit of keys or bytes.
inline constexpr std::uint16_t truncated_sort_feature_level = 5;

/// Returns true if `command` is a transaction whose sorted ranges could exceed their limits on
/// `source`. Visits at most `limits::keys_per_change_max` keys.
bool may_abort_old_releases(const store& source, const shared_bytes& command);

} // namespace quorate::kv
